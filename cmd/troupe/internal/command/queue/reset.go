package queue

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/position"
	"troupe/partitions/id"
)

func queueResetCommand(s *cli.Session) *cobra.Command {
	var (
		req       client.ResetQueueRequest
		to        string
		partition int32
	)
	command := &cobra.Command{
		Use:   "reset QUEUE",
		Short: "Rewind a queue or skip ahead",
		Long: `Move a queue to another position in its topics. Records before that position count as finished. Records
from that position on are delivered again, even if they were accepted, and their delivery counts start over. Other
consumers of the topics are not affected.

Stop the workers first: a reset is refused while records are in flight or the queue has Kafka members.
An offset outside a partition's range is replaced by the partition's start or end offset. One beyond the end that
looks like a Unix time is refused.`,
		Example: `  troupe queue reset mail --to end --dry-run   # preview skipping the backlog
  troupe queue reset mail --to -1h             # deliver the last hour, and no older job
  troupe queue reset mail --to 42 --topic jobs --partition 0`,
		Args:              oneQueue,
		ValidArgsFunction: queueNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			switch {
			case to == "":
				return terminal.Usagef("specify the position with --to (start, end, an offset, a time such as " +
					"2015-05-17, or a relative time such as -1h)")
			case partition < -1:
				return terminal.Usagef("invalid value %d for --partition: must not be negative", partition)
			case partition >= 0 && req.Topic == "":
				return terminal.Usagef("--partition %d requires --topic", partition)
			case partition >= 0:
				req.Partitions = []int32{partition}
			}
			req.Queue = arguments[0]
			if err := parseResetPosition(&req, to, time.Now()); err != nil {
				return err
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error { return resetQueue(c.Context(), s, broker, req) })
		},
	}
	f := command.Flags()
	f.StringVar(&to, "to", "", "new position: start, end, an offset, a time, or a relative time such as -1h or -7d")
	f.StringVar(&req.Topic, "topic", "", "topic to reset (default: all topics of the queue)")
	f.Int32VarP(&partition, "partition", "p", -1, "partition to reset (requires --topic); -1 resets all partitions")
	f.BoolVar(&req.DryRun, "dry-run", false, "show the new positions without applying them")
	s.CompleteTopicFlag(command, "topic")
	cli.CompleteWords(command, "to", "start", "end")
	return command
}

// parseResetPosition sets the position of a request from the value of --to.
func parseResetPosition(req *client.ResetQueueRequest, text string, now time.Time) error {
	at, err := cli.ParsePastPosition("--to", text, now)
	if err != nil {
		return err
	}
	at.SetQueueTarget(req)
	return nil
}

// checkResetOffset fails if the request has an offset by mistake, or if that cannot be checked.
func checkResetOffset(ctx context.Context, broker *client.Client, req client.ResetQueueRequest) error {
	if req.To != protocol.ResetOffset {
		return nil
	}
	req.DryRun = true
	planned, err := broker.ResetQueue(ctx, req)
	if err != nil {
		return err
	}
	var resolved []id.Offset
	for _, p := range planned {
		if p.Err != nil {
			return fmt.Errorf("nothing was reset: %s/%d: %w", p.Topic, p.Partition, p.Err)
		}
		resolved = append(resolved, p.Offset)
	}
	return position.Position{Kind: position.Offset, Offset: req.Offset}.CheckClamped(resolved, time.Now())
}

func resetQueue(ctx context.Context, s *cli.Session, broker *client.Client, req client.ResetQueueRequest) error {
	if err := checkResetOffset(ctx, broker, req); err != nil {
		return err
	}
	results, err := broker.ResetQueue(ctx, req)
	if err != nil {
		return err
	}
	rows, table := []view.ResetRow{}, [][]string{}
	var (
		failure error
		skipped int64 // offsets, of which some may be finished or have no record
	)
	for _, p := range results {
		if p.Err != nil {
			failure = fmt.Errorf("%s/%d: %w", p.Topic, p.Partition, p.Err)
			continue
		}
		before := "-"
		if p.Before != cli.NoOffset {
			before, skipped = view.Decimal(p.Before), skipped+int64(max(p.Offset-p.Before, 0))
		}
		rows = append(rows, view.ResetRow{Topic: p.Topic, Partition: p.Partition, Was: p.Before, Is: p.Offset})
		table = append(table, []string{p.Topic, view.Decimal(p.Partition), before, view.Decimal(p.Offset)})
	}
	if skipped > 0 && req.To != protocol.ResetLatest {
		fmt.Fprintf(s.Problems, "warning: this position skips up to %s; a reset to the old start delivers them\n",
			display.Plural(skipped, "unfinished record"))
	}
	if s.Output == "json" {
		err = s.JSON(map[string]any{"queue": req.Queue, "reset": !req.DryRun && failure == nil, "partitions": rows})
	} else if len(rows) > 0 || failure == nil {
		done := "reset"
		if req.DryRun {
			done = "would reset"
		}
		fmt.Fprintf(s.Out, "%s queue %s in %s\n\n", done, view.Printable(req.Queue), display.Plural(int64(len(rows)), "partition"))
		err = s.Table([]string{"TOPIC", "PARTITION", "OLD START", "NEW START"}, table)
	}
	if failure != nil {
		return fmt.Errorf("cannot reset %s, including %w",
			display.Plural(int64(len(results)-len(rows)), "partition"), failure)
	}
	return err
}
