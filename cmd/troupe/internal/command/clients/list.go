package clients

import (
	"errors"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

// Command returns `troupe client`.
func Command(s *cli.Session) *cobra.Command {
	return cli.Group("client", "Show who uses the cluster", listCommand(s))
}

func listCommand(s *cli.Session) *cobra.Command {
	var filter client.ClientFilter
	command := &cobra.Command{
		Use:   "list",
		Short: "List clients with their topics, rates and last error",
		Long: `Lists the Kafka and native clients of all brokers, busiest first. A row combines the connections with the
same client ID, user, address and software. Brokers remember closed connections, topics and errors for 15
minutes, or until they restart.

  WRITES, READS  the busiest topics, and the rate of all topics over the last 10 to 20 seconds; without
                 traffic, the time of the last write or fetch. --output json has every topic
  LAST ERROR     the last error that a broker sent to the client, which may have retried successfully

You need the permission to describe the cluster. Topics that you may not describe are omitted.`,
		Example: `  troupe client list
  troupe client list --topic hello`,
		Args: cobra.NoArgs,
		RunE: s.Connected(func(c *cobra.Command, _ []string, broker *client.Client) error {
			list, err := broker.ListClients(c.Context(), filter)
			if err != nil {
				return err
			}
			if filter.Topic != "" && len(list.Clients) == 0 { // a misspelled topic must not look unused
				if _, err := broker.DescribeTopic(c.Context(), filter.Topic); errors.Is(err, protocol.CodeUnknownTopic) {
					return err
				}
			}
			if s.Output != "json" {
				return view.ClientsTable(s, list, filter.Topic)
			}
			missing := []string{}
			for _, n := range list.Missing {
				missing = append(missing, n.String())
			}
			return s.JSON(map[string]any{
				"clients": view.JSONClients(list), "missing_brokers": missing, "truncated": list.Truncated,
				"history_ms": list.HistoryMillis,
			})
		}),
	}
	flags := command.Flags()
	flags.StringVar(&filter.Topic, "topic", "", "list only the clients of this `topic`")
	flags.StringVar(&filter.User, "client-user", "", "list only the clients of this `user`")
	flags.StringVar(&filter.ClientID, "client-id", "", "list only the clients with this client `ID`")
	s.CompleteTopicFlag(command, "topic")
	s.AllFlag(command)
	return command
}
