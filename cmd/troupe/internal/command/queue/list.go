package queue

import (
	"fmt"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
)

func queueListCommand(s *cli.Session) *cobra.Command {
	command := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List queues and their backlogs",
		Long: "List all queues, including the share groups of Kafka clients.\n\n" + view.QueueCountsHelp + `

STATE is "ok" or the problem that needs attention. Run "troupe queue describe" for details.`,
		Example: "  troupe queue list --output json",
		Args:    cli.OnlySubcommands,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				rows, err := view.ListQueues(c.Context(), broker, "")
				switch {
				case err != nil:
					return err
				case s.Output == "json":
					return s.JSON(map[string]any{"queues": rows})
				case len(rows) == 0:
					_, err = fmt.Fprintln(s.Out, "no queues found; create one with `troupe queue create NAME --topic TOPIC`")
					return err
				}
				return view.QueueTable(s, rows)
			})
		},
	}
	s.AllFlag(command)
	return command
}
