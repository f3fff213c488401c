package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/loss"
	"troupe/partitions/catalog"
)

// deleteFlags holds the flags of topic delete.
type deleteFlags struct{ ifExists, dryRun, purge bool }

func topicDeleteCommand(s *cli.Session) *cobra.Command {
	var f deleteFlags
	command := &cobra.Command{
		Use:     "delete TOPIC",
		Aliases: []string{"rm"},
		Short:   "Delete a topic and all its records",
		Long: `Delete a topic and all its records. Its name is free at once.

Without --purge, the cluster keeps the topic for "troupe topic undelete" until the cluster setting
deleted.topic.retention.ms has passed, or until it needs the room.

--purge erases only the live topic. It lists earlier deleted topics of that name, for "troupe topic purge".`,
		Example:           "  troupe topic delete hello --dry-run   # preview the deletion",
		Args:              cli.OneTopic,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: s.Connected(func(c *cobra.Command, arguments []string, broker *client.Client) error {
			return deleteTopic(c.Context(), s, broker, arguments[0], f)
		}),
	}
	command.Flags().BoolVar(&f.ifExists, "if-exists", false, "succeed if the topic does not exist")
	command.Flags().BoolVar(&f.dryRun, "dry-run", false, "show what would be deleted without deleting it")
	command.Flags().BoolVar(&f.purge, "purge", false, "erase the topic now, so that it cannot be undeleted")
	s.YesFlag(command)
	return command
}

func deleteTopic(ctx context.Context, s *cli.Session, broker *client.Client, name string, f deleteFlags) error {
	topic, err := broker.DescribeTopic(ctx, name)
	if err == nil {
		err = deleteDescribed(ctx, s, broker, topic, f)
	}
	if !errors.Is(err, protocol.CodeUnknownTopic) {
		return err
	}
	if f.purge {
		if kept, err := deletedIDs(ctx, broker, name); err != nil {
			return err
		} else if len(kept) > 0 {
			return cli.Exitf(cli.ExitFailed, "topic %[1]s is deleted already, but not erased; run `troupe topic purge %[1]s`", name)
		}
	}
	if f.ifExists {
		return s.Resultf(map[string]any{"topic": name, "deleted": false}, "topic %s does not exist; nothing changed\n", name)
	}
	return err
}

func deleteDescribed(ctx context.Context, s *cli.Session, broker *client.Client, topic *protocol.DescribeTopicResponse,
	f deleteFlags) error {
	if err := checkDeletable(ctx, s, broker, topic, f.dryRun); err != nil {
		return err
	}
	remove, lost := broker.DeleteTopic, loss.OfTopic(topic)
	earlier := []string{}
	if f.purge {
		remove = broker.PurgeTopic
		var err error
		if earlier, err = deletedIDs(ctx, broker, topic.Topic); err != nil {
			return err
		}
	}
	kept := !f.purge && topic.UndeleteMillis > 0 && !lost.None()
	preview := &view.Preview{Losses: []loss.Loss{lost}, Recoverable: kept, DryRun: f.dryRun}
	err := preview.Run(ctx, s, broker, func() error {
		done := "would delete"
		if !f.dryRun {
			if err := remove(ctx, topic.Topic); err != nil {
				return err
			}
			done = "deleted"
		}
		result := map[string]any{"topic": topic.Topic, "deleted": !f.dryRun, "kept": kept, "losses": preview.Losses}
		if f.purge {
			result["still_kept"] = earlier
		}
		return s.Resultf(result, "%s topic %s with %s\n", done, topic.Topic, recordsText(topic))
	})
	if err == nil && (f.purge || topic.UndeleteMillis == 0) {
		hintReplaced(ctx, s, broker, topic.Topic)
		for _, id := range earlier {
			s.Statusf("an earlier deleted topic named %[1]s still has its records; to erase it too, run "+
				"`troupe topic purge %[1]s --id %[2]s`", topic.Topic, id)
		}
	}
	if err == nil && kept && s.Output != "json" {
		fmt.Fprintf(s.Hints(s.Problems),
			"`troupe topic undelete %s` can bring it back for %s, unless the cluster needs the room\n",
			topic.Topic, view.ShortDuration(time.Duration(topic.UndeleteMillis)*time.Millisecond))
	}
	return err
}

// deletedIDs returns the IDs of the deleted topics that are kept under a name.
func deletedIDs(ctx context.Context, broker *client.Client, name string) ([]string, error) {
	ids := []string{}
	listed, err := broker.ListDeletedTopics(ctx, name)
	if err != nil {
		return nil, err
	}
	for _, t := range listed.Topics {
		ids = append(ids, t.TopicID.String())
	}
	return ids, nil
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
