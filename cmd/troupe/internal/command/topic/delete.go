package topic

import (
	"cmp"
	"context"
	"errors"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/internal/loss"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

func topicDeleteCommand(s *cli.Session) *cobra.Command {
	var ifExists, dryRun bool
	command := &cobra.Command{
		Use:               "delete TOPIC",
		Aliases:           []string{"rm"},
		Short:             "Delete a topic and all its records",
		Example:           "  troupe topic delete hello --dry-run   # preview the deletion",
		Args:              cli.OneTopic,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: s.Connected(func(c *cobra.Command, arguments []string, broker *client.Client) error {
			return deleteTopic(c.Context(), s, broker, arguments[0], ifExists, dryRun)
		}),
	}
	command.Flags().BoolVar(&ifExists, "if-exists", false, "succeed if the topic does not exist")
	command.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be deleted without deleting it")
	s.YesFlag(command)
	return command
}

func deleteTopic(ctx context.Context, s *cli.Session, broker *client.Client, name string, ifExists, dryRun bool) error {
	topic, err := broker.DescribeTopic(ctx, name)
	if err == nil {
		err = checkDeletable(ctx, s, broker, topic, dryRun)
	}
	if err == nil {
		preview := &view.Preview{Losses: []loss.Loss{loss.OfTopic(topic)}, DryRun: dryRun}
		err = preview.Run(ctx, s, broker, func() error {
			done := "would delete"
			if !dryRun {
				if err := broker.DeleteTopic(ctx, name); err != nil {
					return err
				}
				done = "deleted"
			}
			return s.Resultf(map[string]any{"topic": name, "deleted": !dryRun, "losses": preview.Losses},
				"%s topic %s with %s\n", done, name, recordsText(topic))
		})
	}
	if errors.Is(err, protocol.CodeUnknownTopic) && ifExists {
		return s.Resultf(map[string]any{"topic": name, "deleted": false}, "topic %s does not exist; nothing changed\n", name)
	}
	return err
}

// checkDeletable fails a dry run, and avoids a question, if the broker is known to reject the deletion.
func checkDeletable(ctx context.Context, s *cli.Session, broker *client.Client, topic *protocol.DescribeTopicResponse,
	dryRun bool) error {
	var cluster catalog.State
	if dryRun || s.Asks() {
		cluster.ClusterSettings, _ = broker.ClusterSettings(ctx, nil, nil) // the user may lack the permission
	}
	return view.Refusal(cmp.Or(cluster.CheckDeletionEnabled(), loss.Settings(topic).CheckUnprotected()))
}
