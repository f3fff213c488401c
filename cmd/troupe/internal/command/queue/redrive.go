package queue

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/partitions/queues"
)

func queueRedriveCommand(s *cli.Session) *cobra.Command {
	var copies, discards, dryRun bool
	var filter letterFilter
	command := &cobra.Command{
		Use:   "redrive QUEUE",
		Short: "Retry a queue's dead records",
		Long: `Retry the records that "troupe queue dead" lists. The queue delivers each original record
again, and its delivery count restarts at 0. Nothing is written to the original topic, so other consumers are not
affected. Workers can keep running. Dead letters stay in the dead-letter topic, but a later redrive skips them.

With --record, --reason or --key, only the matching records are redriven. The others stay in "troupe queue dead".

If retention or compaction has removed some original records, the command redrives the others and then fails. Run it
again with --discard-missing to skip the missing records, or with --copy to recreate them from their dead letters.
--copy produces the records to the original topic, so all consumers of that topic see them. It never writes to a
compacted topic, where a copy could replace a newer value or restore a deleted key.`,
		Example: `  troupe queue dead mail   # see why the records failed
  troupe queue redrive mail --reason timeout --dry-run
  troupe queue redrive mail --record jobs/0@17
  troupe queue redrive mail`,
		Args:              oneQueue,
		ValidArgsFunction: queueNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			if err := filter.parse(s, c); err != nil {
				return err
			}
			missing := client.MissingKeep
			switch {
			case copies && discards:
				return terminal.Usagef("--copy and --discard-missing cannot be used together")
			case copies:
				missing = client.MissingCopy
			case discards:
				missing = client.MissingDiscard
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				if dryRun {
					return previewRedrive(c.Context(), s, broker, arguments[0], missing, &filter)
				}
				return redriveQueue(c.Context(), s, broker, arguments[0], missing, &filter)
			})
		},
	}
	command.Flags().BoolVar(&copies, "copy", false,
		"if an original record has been deleted, produce it again from its dead letter (not in compacted topics)")
	command.Flags().BoolVar(&discards, "discard-missing", false,
		"permanently skip dead letters whose original record has been deleted")
	command.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be redriven, and change nothing")
	filter.register(command)
	s.AllFlag(command)
	return command
}

func redriveQueue(ctx context.Context, s *cli.Session, broker *client.Client, name string, missing client.Missing,
	filter *letterFilter) error {
	r, failure := redriveMatching(ctx, broker, name, missing, filter)
	if failure != nil && r == (client.RedriveResult{}) {
		return failure
	}
	switch {
	case errors.Is(failure, client.CodeQueueLimit) && strings.Contains(failure.Error(), queues.RedriveRefused):
		failure = fmt.Errorf("%w; run the command again when workers have finished some records", failure)
	case failure == nil && missing != client.MissingDiscard:
		failure = missingOriginalsError(r, missing)
	}
	if s.Output == "json" {
		return errors.Join(failure, s.JSON(map[string]any{"queue": name, "dead_letter_topic": r.DeadLetterTopic,
			"redriven": r.Redriven, "copied": r.Copied, "missing": r.Missing, "skipped": r.Skipped,
			"compacted": r.Compacted}))
	}
	line := fmt.Sprintf("redrove %s of queue %s", display.Plural(r.Redriven, "record"), view.Printable(name))
	if r.DeadLetterTopic != "" {
		line += " from " + r.DeadLetterTopic
	}
	if r.Copied > 0 {
		line += "; produced " + display.Plural(r.Copied, "record") + " again"
	}
	if r.Skipped > 0 {
		line += "; skipped " + display.Plural(r.Skipped, "record") + " that the queue already holds"
	}
	if r.Missing > 0 && missing == client.MissingDiscard {
		line += "; discarded " + display.Plural(r.Missing, "missing record")
	}
	_, err := fmt.Fprintln(s.Out, line)
	return errors.Join(failure, err)
}

func redriveMatching(ctx context.Context, broker *client.Client, name string, missing client.Missing,
	filter *letterFilter) (client.RedriveResult, error) {
	if !filter.given {
		return broker.RedriveQueue(ctx, name, missing)
	}
	letters, err := filter.choose(ctx, broker, name)
	if err == nil && len(letters) == 0 {
		err = fmt.Errorf("no dead record of queue %s matches; list them with `troupe queue dead`", view.Printable(name))
	}
	if err != nil {
		return client.RedriveResult{}, err
	}
	return broker.RedriveLetters(ctx, name, letters, missing)
}

// previewRedrive prints what a redrive would do.
func previewRedrive(ctx context.Context, s *cli.Session, broker *client.Client, name string, missing client.Missing,
	filter *letterFilter) error {
	var rows [][]string
	var unknown error
	counts, total := map[protocol.RedriveOutcome]int64{}, 0
	options := client.DeadLetterOptions{Missing: missing, ValueBytes: letterCellBytes}
	err := filter.each(ctx, broker, name, options, func(l *letter) bool {
		counts[l.Outcome]++
		total++
		if s.Output != "json" && len(rows) < min(s.Rows(), maxChosenLetters) {
			rows = append(rows, letterRow(l))
		}
		if l.Err != nil {
			unknown = l.Err
		}
		return true
	})
	if err != nil {
		return err
	}
	gone := counts[protocol.RedriveMissing] + counts[protocol.RedriveCompacted]
	if s.Output == "json" {
		return errors.Join(unknown, s.JSON(map[string]any{"queue": name, "dry_run": true,
			"redriven": counts[protocol.RedriveOriginal], "copied": counts[protocol.RedriveCopy], "missing": gone,
			"skipped": counts[protocol.RedriveSkip], "compacted": counts[protocol.RedriveCompacted]}))
	}
	if len(rows) > 0 {
		err = errors.Join(s.Table(letterTitles, rows), display.WriteRest(s.Out, total, len(rows), "record"))
	}
	line := fmt.Sprintf("would redrive %s of queue %s", display.Plural(counts[protocol.RedriveOriginal], "record"),
		view.Printable(name))
	if n := counts[protocol.RedriveCopy]; n > 0 {
		line += "; would produce " + display.Plural(n, "record") + " again"
	}
	if n := counts[protocol.RedriveSkip]; n > 0 {
		line += "; would skip " + display.Plural(n, "record")
	}
	if gone > 0 && missing == client.MissingDiscard {
		line += "; would discard " + display.Plural(gone, "missing record")
	} else if gone > 0 {
		line += "; could not redrive " + display.Plural(gone, "missing record")
	}
	fmt.Fprintln(s.Out, line)
	return errors.Join(unknown, err)
}

// missingOriginalsError describes the dead letters that a redrive has kept, or returns nil if there
// are none.
func missingOriginalsError(r client.RedriveResult, missing client.Missing) error {
	var problems []string
	switch n := r.Missing - r.Compacted; {
	case n == 0:
	case r.DeadLetterTopic == "":
		problems = append(problems, fmt.Sprintf("cannot redrive %s: the original is gone from the log; use "+
			"--discard-missing to skip such records", display.Plural(n, "record")))
	case missing == client.MissingCopy:
		problems = append(problems, fmt.Sprintf("cannot redrive %s: the original is gone, and the dead letter has "+
			"no usable copy, or the queue does not read its topic; if the topic was created again, add it with "+
			"`troupe queue alter --add-topic` and repeat this, or else use --discard-missing to skip such records",
			display.Plural(n, "record")))
	default:
		problems = append(problems, fmt.Sprintf("cannot redrive %s: the original is gone from the log; use --copy "+
			"to recreate such records from their dead letters, or --discard-missing to skip them",
			display.Plural(n, "record")))
	}
	if r.Compacted > 0 {
		problems = append(problems, fmt.Sprintf("cannot redrive %s of a compacted topic: the original is gone, and "+
			"writing it again could replace a newer value or restore a deleted key; use --discard-missing to skip "+
			"such records", display.Plural(r.Compacted, "record")))
	}
	if len(problems) == 0 {
		return nil
	}
	return errors.New(strings.Join(problems, "; also ") +
		"; but if their topic was deleted, undeleting it brings the originals back: see `troupe topic list --deleted`")
}

func queueDiscardCommand(s *cli.Session) *cobra.Command {
	var filter letterFilter
	var all, dryRun bool
	command := &cobra.Command{
		Use:   "discard QUEUE",
		Short: "Give up on dead records, so that no redrive retries them",
		Long: `Give up on some of a queue's dead records. "troupe queue dead" no longer lists them, and no redrive retries them.
This cannot be undone, but dead letters stay in the dead-letter topic. Records that the queue itself has kept can
then expire.`,
		Example: `  troupe queue discard mail --record jobs/0@17
  troupe queue discard mail --reason 'no address' --dry-run`,
		Args:              oneQueue,
		ValidArgsFunction: queueNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			if err := filter.parse(s, c); err != nil {
				return err
			}
			if all == filter.given {
				return terminal.Usagef("choose records with --record, --reason or --key, or else use --all")
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				letters, err := filter.choose(c.Context(), broker, arguments[0])
				if err != nil {
					return err
				}
				n, verb := int64(len(letters)), "would discard"
				if !dryRun {
					verb = "discarded"
					n, err = broker.DiscardLetters(c.Context(), arguments[0], letters)
				}
				if s.Output == "json" {
					return errors.Join(err, s.JSON(map[string]any{"queue": arguments[0], "discarded": n, "dry_run": dryRun}))
				}
				fmt.Fprintf(s.Out, "%s %s of queue %s\n", verb, display.Plural(n, "dead record"), view.Printable(arguments[0]))
				return err
			})
		},
	}
	filter.register(command)
	command.Flags().BoolVar(&all, "all", false, "discard all dead records")
	command.Flags().BoolVar(&dryRun, "dry-run", false, "count the records, and change nothing")
	return command
}
