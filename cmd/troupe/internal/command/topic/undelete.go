package topic

import (
	"errors"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

func topicUndeleteCommand(s *cli.Session) *cobra.Command {
	var req client.UndeleteTopicRequest
	command := &cobra.Command{
		Use:   "undelete TOPIC",
		Short: "Bring back a deleted topic",
		Long: `Bring back a deleted topic with its records, offsets, settings, tiered data, and the positions of its
groups and queues. This needs the permission to alter the cluster.

"troupe topic list --deleted" shows what can be undeleted. The cluster setting deleted.topic.retention.ms
says for how long.

ACLs and schema subjects go by name, so they do not follow the topic to a new one. The command stops if
users could read the new name who cannot read the old one.`,
		Example: `  troupe topic undelete orders
  troupe topic undelete orders --as orders-old   # if the name is taken`,
		Args: cli.OneTopic,
		RunE: s.Connected(func(c *cobra.Command, arguments []string, broker *client.Client) error {
			req.Topic = arguments[0]
			done, err := broker.UndeleteTopic(c.Context(), req)
			if err != nil {
				return explainDeleted(err)
			}
			as := ""
			if done.Topic != req.Topic {
				as = " as " + done.Topic
			}
			return s.Resultf(map[string]any{"topic": done.Topic, "id": done.TopicID.String(), "undeleted": true},
				"undeleted topic %s%s\n", req.Topic, as)
		}),
	}
	idFlag(command, &req.TopicID)
	command.Flags().StringVar(&req.NewName, "as", "", "give the topic another name")
	command.Flags().BoolVar(&req.AllowNewReaders, "accept-new-readers", false,
		"proceed even if users could read the topic who could not before")
	return command
}

// explainDeleted replaces the usual advice for a broker's error, which is about live topics.
func explainDeleted(err error) error {
	if e, ok := errors.AsType[*protocol.Error](err); ok {
		switch e.Code {
		case protocol.CodeTopicExists:
			return cli.Exitf(cli.ExitFailed, "%v; choose another name with --as", err)
		case protocol.CodeTopicGainsReaders:
			return cli.Exitf(cli.ExitFailed, "%v; change the ACLs, choose another name, or add --accept-new-readers", err)
		case protocol.CodeUnknownTopic:
			return cli.Exitf(cli.ExitFailed, "%v", err)
		case protocol.CodeUnknownAPI:
			return cli.Exitf(cli.ExitFailed, "the broker runs an older release, which erases deleted topics at once")
		}
	}
	return err
}
