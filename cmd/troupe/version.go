package main

import (
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
)

func versionCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version and build commit",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return s.PrintVersion(terminal.ThisBuild())
		},
	}
}

// addVersionFlag makes `troupe --version` the same as `troupe version`. Cobra's own flag would
// ignore --output.
func addVersionFlag(root *cobra.Command, s *cli.Session) {
	version := root.Flags().Bool("version", false, "print the version and build commit")
	root.RunE = func(c *cobra.Command, _ []string) error {
		if *version {
			return s.PrintVersion(terminal.ThisBuild())
		}
		return c.Help()
	}
}
