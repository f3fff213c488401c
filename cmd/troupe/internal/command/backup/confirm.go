package backup

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/backup"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/loss"
)

func restoreConfirmCommand(s *cli.Session) *cobra.Command {
	var dryRun bool
	command := &cobra.Command{
		Use:   "confirm [TOPIC...]",
		Short: "Resume retention and compaction for restored topics",
		Long: `Resume retention and compaction for the named topics, or for all restored topics.

Once retention resumes, records that are older than the topic's own retention.ms are deleted within
minutes. To keep them, first raise retention.ms with "troupe topic alter". An inherited retention.ms counts
from the restore. The command says how many records are affected. If you typed it in a terminal, it asks first.`,
		Example: `  troupe restore confirm --dry-run
  troupe restore confirm orders`,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: s.Connected(func(c *cobra.Command, topics []string, broker *client.Client) error {
			return confirmRestore(c.Context(), s, broker, topics, dryRun)
		}),
	}
	command.Flags().BoolVar(&dryRun, "dry-run", false, "show what retention would delete, but change nothing")
	s.YesFlag(command)
	return command
}

func confirmRestore(ctx context.Context, s *cli.Session, broker *client.Client, topics []string, dryRun bool) error {
	waiting, err := backup.Unconfirmed(ctx, broker, topics)
	if err != nil {
		return explainBackup(ctx, err)
	}
	var names []string
	for _, t := range waiting {
		names = append(names, t.Topic)
	}
	preview := &view.Preview{DryRun: dryRun}
	if err := preview.CountTopics(ctx, broker, names, func(t *protocol.DescribeTopicResponse) (loss.Loss, error) {
		return view.LossCounter(ctx, broker).OfResuming(t), nil
	}); err != nil {
		return err
	}
	return preview.Run(ctx, s, broker, func() error {
		confirmed, done := []string{}, "would resume"
		if !dryRun && len(names) > 0 {
			if confirmed, err = backup.Confirm(ctx, broker, names); err != nil {
				return explainBackup(ctx, err)
			}
			done = "resumed"
		}
		result := map[string]any{"confirmed": confirmed, "losses": preview.Losses}
		if len(names) == 0 {
			return s.Resultf(result, "no restored topic is waiting for confirmation\n")
		}
		return s.Resultf(result, "%s retention for %s\n", done, strings.Join(names, ", "))
	})
}
