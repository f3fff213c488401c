package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

func topicDeleteCommand(s *session) *cobra.Command {
	var ifExists, dryRun bool
	command := &cobra.Command{
		Use:               "delete TOPIC",
		Aliases:           []string{"rm"},
		Short:             "Delete a topic and all its records",
		Example:           "  troupe topic delete hello --dry-run   # preview the deletion",
		Args:              oneTopic,
		ValidArgsFunction: topicNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			return s.with(c.Context(), func(broker *client.Client) error {
				return s.deleteTopic(c.Context(), broker, arguments[0], ifExists, dryRun)
			})
		},
	}
	command.Flags().BoolVar(&ifExists, "if-exists", false, "succeed if the topic does not exist")
	command.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be deleted without deleting it")
	return command
}

func (s *session) deleteTopic(ctx context.Context, broker *client.Client, name string, ifExists, dryRun bool) error {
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
		_, err = fmt.Fprintf(s.Out, "topic %s does not exist; nothing changed\n", name)
		return err
	}
	done := "deleted"
	if dryRun {
		done = "would delete"
	}
	_, err = fmt.Fprintf(s.Out, "%s topic %s with %s\n", done, name, recordsText(topic))
	return err
}
