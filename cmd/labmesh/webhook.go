package main

import "github.com/spf13/cobra"

func webhookCommands(*app) []*cobra.Command { return nil }
