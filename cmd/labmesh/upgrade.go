package main

import "github.com/spf13/cobra"

func upgradeCommands(*app) []*cobra.Command { return nil }
