package main

import "github.com/spf13/cobra"

// subcommands returns the commands below troupe-sim. Help, man pages and shell completions are
// generated from their Use, Short, Long, Example and flags.
func subcommands() []*cobra.Command {
	return []*cobra.Command{testCommand(), initCommand(), serveCommand()}
}
