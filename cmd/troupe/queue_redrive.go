package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

func queueRedriveCommand(s *session) *cobra.Command {
	var copies, discards bool
	command := &cobra.Command{
		Use:   "redrive QUEUE",
		Short: "Retry the records that a queue sent to its dead-letter topic",
		Long: `Retry the records that a queue sent to its dead-letter topic. The queue delivers each original record
again, and its delivery count restarts at 0. Nothing is written to the original topic, so other consumers are not
affected. Workers can keep running. The dead letters stay in the dead-letter topic, but a later redrive skips them.

If retention or compaction has removed some original records, the command redrives the others and then fails. Run it
again with --discard-missing to skip the missing records, or with --copy to recreate them from their dead letters.
--copy produces the records to the original topic, so all consumers of that topic see them. It never writes to a
compacted topic, where a copy could replace a newer value or restore a deleted key.`,
		Example: `  troupe consume jobs.dead --until end --format json   # see why the records failed
  troupe queue redrive mail`,
		Args:              oneQueue,
		ValidArgsFunction: s.queueNames,
		RunE: func(c *cobra.Command, arguments []string) error {
			missing := client.MissingKeep
			switch {
			case copies && discards:
				return terminal.Usagef("--copy and --discard-missing cannot be used together")
			case copies:
				missing = client.MissingCopy
			case discards:
				missing = client.MissingDiscard
			}
			return s.with(c.Context(), func(broker *client.Client) error {
				return s.redriveQueue(c.Context(), broker, arguments[0], missing)
			})
		},
	}
	command.Flags().BoolVar(&copies, "copy", false,
		"if an original record has been deleted, produce it again from its dead letter (not in compacted topics)")
	command.Flags().BoolVar(&discards, "discard-missing", false,
		"permanently skip dead letters whose original record has been deleted")
	return command
}

func (s *session) redriveQueue(ctx context.Context, broker *client.Client, name string, missing client.Missing) error {
	r, failure := broker.RedriveQueue(ctx, name, missing)
	if failure != nil && r.DeadLetterTopic == "" {
		return failure
	}
	switch {
	case errors.Is(failure, client.CodeQueueLimit):
		failure = fmt.Errorf("%w; run the command again when workers have finished some records", failure)
	case failure == nil && missing != client.MissingDiscard:
		failure = missingOriginalsError(r, missing)
	}
	if s.Output == "json" {
		return errors.Join(failure, s.JSON(map[string]any{"queue": name, "dead_letter_topic": r.DeadLetterTopic,
			"redriven": r.Redriven, "copied": r.Copied, "missing": r.Missing, "skipped": r.Skipped,
			"compacted": r.Compacted}))
	}
	line := fmt.Sprintf("redrove %s of queue %s from %s", terminal.Plural(r.Redriven, "record"), printable(name),
		r.DeadLetterTopic)
	if r.Copied > 0 {
		line += "; produced " + terminal.Plural(r.Copied, "record") + " again"
	}
	if r.Skipped > 0 {
		line += "; skipped " + terminal.Plural(r.Skipped, "record") + " that the queue already holds"
	}
	if r.Missing > 0 && missing == client.MissingDiscard {
		line += "; discarded " + terminal.Plural(r.Missing, "missing record")
	}
	_, err := fmt.Fprintln(s.Out, line)
	return errors.Join(failure, err)
}

// missingOriginalsError describes the dead letters that a redrive has kept, or returns nil if there
// are none.
func missingOriginalsError(r client.RedriveResult, missing client.Missing) error {
	var problems []string
	switch n := r.Missing - r.Compacted; {
	case n == 0:
	case missing == client.MissingCopy:
		problems = append(problems, fmt.Sprintf("cannot redrive %s: the original is gone, and the dead letter has "+
			"no usable copy; use --discard-missing to skip such records", terminal.Plural(n, "record")))
	default:
		problems = append(problems, fmt.Sprintf("cannot redrive %s: the original is gone from the log; use --copy "+
			"to recreate such records from their dead letters, or --discard-missing to skip them",
			terminal.Plural(n, "record")))
	}
	if r.Compacted > 0 {
		problems = append(problems, fmt.Sprintf("cannot redrive %s of a compacted topic: the original is gone, and "+
			"writing it again could replace a newer value or restore a deleted key; use --discard-missing to skip "+
			"such records", terminal.Plural(r.Compacted, "record")))
	}
	if len(problems) == 0 {
		return nil
	}
	return errors.New(strings.Join(problems, "; also "))
}
