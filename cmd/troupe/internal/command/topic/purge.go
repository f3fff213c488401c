package topic

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/tools/loss"
)

func topicPurgeCommand(s *cli.Session) *cobra.Command {
	var topic client.TopicID
	var dryRun bool
	command := &cobra.Command{
		Use:   "purge TOPIC",
		Short: "Erase a deleted topic, so that it cannot be undeleted",
		Long: `Erase a topic that is deleted already, and free its space. A live topic of the same name is not affected;
to erase that, use "troupe topic delete --purge".`,
		Example: "  troupe topic purge orders --dry-run",
		Args:    cli.OneTopic,
		RunE: s.Connected(func(c *cobra.Command, arguments []string, broker *client.Client) error {
			return explainDeleted(purgeDeleted(c.Context(), s, broker, arguments[0], topic, dryRun))
		}),
	}
	idFlag(command, &topic)
	command.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be erased without erasing it")
	s.YesFlag(command)
	return command
}

func purgeDeleted(ctx context.Context, s *cli.Session, broker *client.Client, name string, topic client.TopicID,
	dryRun bool) error {
	listed, err := broker.ListDeletedTopics(ctx, name)
	if err != nil {
		return err
	}
	found := slices.DeleteFunc(listed.Topics, func(t client.DeletedTopic) bool {
		return t.Topic != name || topic != 0 && t.TopicID != topic
	})
	if len(found) == 0 {
		return cli.Exitf(cli.ExitFailed, "no deleted topic matches; list them with `troupe topic list --deleted`")
	} else if len(found) > 1 {
		return cli.Exitf(cli.ExitFailed, "%d deleted topics are named %q; find the right one with "+
			"`troupe topic list --deleted`, and select it with --id", len(found), name)
	}
	t := found[0]
	preview := &view.Preview{Losses: []loss.Loss{loss.OfDeleted(t)}, DryRun: dryRun}
	return preview.Run(ctx, s, broker, func() error {
		done := "would purge"
		if !dryRun {
			if err := broker.PurgeDeletedTopic(ctx, name, t.TopicID); err != nil {
				return err
			}
			done = "purged"
		}
		hintReplaced(ctx, s, broker, name)
		result := map[string]any{"topic": name, "id": t.TopicID.String(), "purged": !dryRun, "losses": preview.Losses}
		return s.Resultf(result, "%s deleted topic %s (%v)\n", done, name, t.TopicID)
	})
}
