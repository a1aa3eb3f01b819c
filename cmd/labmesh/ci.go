package main

import "github.com/spf13/cobra"

func ciCommands(*app) []*cobra.Command { return nil }
