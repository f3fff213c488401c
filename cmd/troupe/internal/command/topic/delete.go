package topic

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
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
	return command
}

func deleteTopic(ctx context.Context, s *cli.Session, broker *client.Client, name string, ifExists, dryRun bool) error {
	topic, err := broker.DescribeTopic(ctx, name)
	if err == nil && !dryRun {
		err = broker.DeleteTopic(ctx, name)
	}
	absent := errors.Is(err, protocol.CodeUnknownTopic)
	if err != nil && !(absent && ifExists) {
		return err
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"topic": name, "deleted": !absent && !dryRun})
	}
	if absent {
		return s.Printf("topic %s does not exist; nothing changed\n", name)
	}
	done := "deleted"
	if dryRun {
		done = "would delete"
	}
	return s.Printf("%s topic %s with %s\n", done, name, recordsText(topic))
}
