package main

import (
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/terminal"
)

func versionCommand(s *session) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version and build commit",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return s.PrintVersion(terminal.ThisBuild())
		},
	}
}
