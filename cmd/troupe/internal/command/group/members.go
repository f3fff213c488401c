package group

import (
	"cmp"
	"errors"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
)

func groupMembersCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:               "members GROUP",
		Short:             "List a consumer group's members and their assigned partitions",
		Args:              oneGroup,
		ValidArgsFunction: groupNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				described, err := broker.DescribeGroup(c.Context(), arguments[0])
				if errors.Is(err, client.CodeUnknownGroup) {
					err = cmp.Or(view.RejectQueue(c.Context(), broker, arguments[0], "describe"), err)
				}
				if err != nil {
					return err
				}
				return view.GroupMembers(s, arguments[0], described)
			})
		},
	}
}
