package group

import (
	"context"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
)

// Command returns `troupe group`.
func Command(s *cli.Session) *cobra.Command {
	return cli.Group("group", "List, describe, reset and delete consumer groups",
		groupListCommand(s), groupDescribeCommand(s), groupMembersCommand(s), groupResetCommand(s), groupDeleteCommand(s))
}

var oneGroup = cli.OneArgument("group name")

// groupNames completes the name of a group.
func groupNames(s *cli.Session) cobra.CompletionFunc {
	list := func(ctx context.Context, broker *client.Client) (names []string, err error) {
		listed, err := broker.ListGroups(ctx)
		for _, g := range listed {
			names = append(names, g.Group)
		}
		return names, err
	}
	return s.Complete(list, cobra.ShellCompDirectiveNoFileComp)
}
