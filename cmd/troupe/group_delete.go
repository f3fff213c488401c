package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

func groupDeleteCommand(s *session) *cobra.Command {
	return &cobra.Command{
		Use:   "delete GROUP",
		Short: "Delete a consumer group and its committed offsets",
		Long: `Delete a consumer group and its committed offsets. The group must have no members.
Consumers that join it later start from their configured start position.`,
		Args:              oneGroup,
		ValidArgsFunction: s.groupNames,
		RunE: func(c *cobra.Command, arguments []string) error {
			return s.with(c.Context(), func(broker *client.Client) error {
				if err := rejectQueue(c.Context(), broker, arguments[0], "delete"); err != nil {
					return err
				}
				if err := broker.DeleteGroup(c.Context(), arguments[0]); err != nil {
					return explainGroupInUse(err)
				}
				if s.Output == "json" {
					return s.JSON(map[string]any{"group": arguments[0], "deleted": true})
				}
				fmt.Fprintf(s.Out, "deleted group %s\n", printable(arguments[0]))
				return nil
			})
		},
	}
}

// explainGroupInUse adds the next step to the error for a group that has members.
func explainGroupInUse(err error) error {
	if errors.Is(err, protocol.CodeGroupInUse) {
		return fmt.Errorf("%w; list its members with `troupe group members`", err)
	}
	return err
}
