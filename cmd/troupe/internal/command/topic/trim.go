package topic

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/loss"
	"troupe/gateway/tools/position"
	"troupe/partitions/id"
)

// trimFlags holds the flags of topic trim.
type trimFlags struct {
	before    string
	partition int32 // -1: all
	dryRun    bool
	durations []string // how before is read
}

func topicTrimCommand(s *cli.Session) *cobra.Command {
	var t trimFlags
	command := &cobra.Command{
		Use:   "trim TOPIC",
		Short: "Delete a topic's oldest records",
		Long: `Permanently delete the records before an offset or a time by advancing the log start offset.

Disk space is freed shortly afterwards, in whole segment files. Trimming works on a full disk, so you can use it
to free space. If you typed the command in a terminal, it asks first.`,
		Example: `  troupe topic trim events --before -7d --dry-run     # preview deleting records older than 7 days
  troupe topic trim events --before 2015-05-18
  troupe topic trim events --before 1000 --partition 3`,
		Args:              cli.OneTopic,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			if t.before == "" {
				return terminal.Usagef("--before is required: give an offset (42), a time (2015-05-17), " +
					"a relative time (-7d) or end")
			}
			now := time.Now()
			at, err := cli.ParsePastPosition("--before", t.before, now)
			if err != nil {
				return err
			}
			if at.Kind == position.Time {
				t.durations = []string{"--before " + t.before + " means " + timeAndAge(at.Time, now)}
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				err := trimTopic(c.Context(), s, broker, arguments[0], at, t)
				if err == nil {
					hintReplaced(c.Context(), s, broker, arguments[0])
				}
				return err
			})
		},
	}
	command.Flags().StringVar(&t.before, "before", "",
		"delete records before this offset, time or relative time (such as -7d); use 'end' to delete all records")
	command.Flags().Int32VarP(&t.partition, "partition", "p", -1, "partition to trim; -1 trims all partitions")
	command.Flags().BoolVar(&t.dryRun, "dry-run", false, "show what would be deleted without deleting it")
	s.YesFlag(command)
	return command
}

func timeAndAge(at, now time.Time) string {
	text := at.Format(time.RFC3339)
	if ago := now.Sub(at).Truncate(time.Second); ago > 0 {
		text += ", " + loss.Spell(ago.Milliseconds()) + " ago"
	}
	return text
}

// trimmedPartition is the result for one partition.
type trimmedPartition struct {
	Partition int32     `json:"partition"`
	Before    id.Offset `json:"log_start_before"`
	Start     id.Offset `json:"log_start"`
	End       id.Offset `json:"high_watermark"`
	Deleted   id.Offset `json:"deleted"`
	tail      id.Offset // markers and aborted records just below Start, which Deleted omits
}

// trimTopic resolves each partition's new log start offset, and deletes the records before it.
func trimTopic(ctx context.Context, s *cli.Session, broker *client.Client, topic string, at position.Position, t trimFlags) error {
	var chosen []int32
	if t.partition >= 0 {
		chosen = []int32{t.partition}
	}
	found, err := broker.ListOffsets(ctx, topic, at.Client(), chosen...)
	if err != nil {
		return err
	}
	described, err := broker.DescribeTopic(ctx, topic)
	if err != nil {
		return err
	}
	if err := loss.Settings(described).CheckUnprotected(); err != nil {
		return view.Refusal(err)
	}
	var tails map[int32]id.Offset
	if at.Kind == position.End {
		tails = trimmableTails(ctx, s, broker, topic, found)
	}
	report, starts := []trimmedPartition{}, map[int32]id.Offset{}
	for _, p := range found {
		tail := tails[p.Partition]
		start := p.Offset + tail
		if at.Kind == position.Offset {
			start = at.Offset
		}
		if start > p.LogEnd { // before anything is deleted
			outOfRange := protocol.NewError(protocol.CodeOffsetOutOfRange, "topic %q partition %d ends at offset %d, "+
				"so --before %d is out of range; use a lower offset, another --partition or a time",
				topic, p.Partition, p.LogEnd, start)
			outOfRange.Details = protocol.Details{Asked: start, LogStart: p.LogStart, LogEnd: p.LogEnd}
			return outOfRange
		}
		start = max(start, p.LogStart)
		starts[p.Partition] = start
		report = append(report, trimmedPartition{p.Partition, p.LogStart, start, p.LogEnd, start - p.LogStart, tail})
	}
	sparse := slices.ContainsFunc(described.Partitions, func(p protocol.DescribedPartition) bool {
		return p.Compaction != nil && p.Compaction.End > p.LogStart
	})
	lost := loss.OfOffsets(described, countTrimmed(described, report), sparse)
	preview := &view.Preview{Durations: t.durations, Losses: []loss.Loss{lost}, DryRun: t.dryRun}
	return preview.Run(ctx, s, broker, func() error {
		if !t.dryRun {
			deleted, err := broker.DeleteRecords(ctx, topic, starts)
			if err != nil {
				return err
			}
			for i, d := range deleted { // both are ordered by number
				report[i].Start, report[i].End = d.LogStart, d.HighWatermark
			}
			countTrimmed(described, report)
		}
		if s.Output == "json" {
			return s.JSON(map[string]any{"topic": topic, "trimmed": !t.dryRun, "partitions": report, "losses": preview.Losses})
		}
		return printTrimmed(s, topic, report, t.dryRun, sparse)
	})
}

// countTrimmed sets each partition's Deleted, and returns their sum.
func countTrimmed(described *protocol.DescribeTopicResponse, report []trimmedPartition) (sum int64) {
	for i := range report {
		r := &report[i]
		if int(r.Partition) < len(described.Partitions) {
			r.Deleted = id.Offset(described.Partitions[r.Partition].Gaps.Count(r.Before, r.Start-r.tail))
		}
		sum += int64(r.Deleted)
	}
	return sum
}

// printTrimmed prints what was deleted, or would be. In a sparse topic, compaction has left offsets
// without records.
func printTrimmed(s *cli.Session, topic string, report []trimmedPartition, dryRun, sparse bool) error {
	var records id.Offset
	var rows [][]string
	for _, p := range report {
		records += p.Deleted
		rows = append(rows, []string{strconv.Itoa(int(p.Partition)), strconv.FormatInt(int64(p.Before), 10),
			strconv.FormatInt(int64(p.Start), 10), humanize.Comma(int64(p.Deleted))})
	}
	done := "deleted"
	if dryRun {
		done = "would delete"
	}
	counted := "RECORDS"
	if sparse {
		done, counted = done+" up to", "OFFSETS"
	}
	fmt.Fprintf(s.Out, "%s %s from topic %s\n\n", done, display.Plural(int64(records), "record"), topic)
	return s.Table([]string{"PARTITION", "OLD LOG START", "NEW LOG START", counted}, rows)
}
