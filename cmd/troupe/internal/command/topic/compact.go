package topic

import (
	"context"
	"fmt"
	"io"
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
)

func topicCompactCommand(s *cli.Session) *cobra.Command {
	var partition int32
	command := &cobra.Command{
		Use:   "compact TOPIC",
		Short: "Compact a topic now and wait for the result",
		Long: `Compact a topic now, keeping only the newest record of each key. Brokers also compact automatically, but this
command does not wait for min.cleanable.dirty.ratio or segment.ms. Records younger than min.compaction.lag.ms are
kept, and tombstones stay for delete.retention.ms.

The topic's cleanup.policy must include compact. The command waits until every reachable replica has finished,
and shows its progress on standard error. Unreachable replicas catch up when they return. If you interrupt the
command, the brokers continue compacting.

The reported sizes count only the records in the leader's replica. Unlike the size in "troupe topic describe", they
exclude the replica's metadata files. The size after compaction is an estimate if this run left some records
uncompacted. That size excludes the old log files, which are deleted shortly after compaction, or up to 10 minutes
later if a replica is unreachable or lagging.`,
		Example: `  troupe topic compact accounts
  troupe topic compact accounts --partition 3 --output json`,
		Args:              cli.OneTopic,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			chosen, err := chosenPartition(partition)
			if err != nil {
				return err
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				return compactTopic(c.Context(), s, broker, arguments[0], chosen)
			})
		},
	}
	command.Flags().Int32VarP(&partition, "partition", "p", -1, "partition to compact; -1 compacts all partitions")
	s.AllFlag(command)
	return command
}

func compactTopic(ctx context.Context, s *cli.Session, broker *client.Client, topic string, chosen []int32) error {
	began := time.Now()
	meter := &compactionMeter{out: s.Problems, live: terminal.IsTerminal(s.Problems), topic: topic, began: began}
	var last []client.CompactionProgress
	err := broker.CompactAndWait(ctx, topic, func(all []client.CompactionProgress) {
		last = all
		meter.show(all, time.Now())
	}, chosen...)
	meter.clear()
	switch {
	case err != nil && ctx.Err() != nil && last != nil:
		return fmt.Errorf("interrupted; compaction continues, and `troupe topic describe %s` shows its progress", topic)
	case err != nil:
		return err
	}
	return printCompaction(s, compactionResultOf(topic, last, time.Since(began)))
}

// compactionMeter shows the progress of topic compact. On a terminal it rewrites one line. Elsewhere
// it prints a line every PlainInterval, and whenever the reason for waiting changes.
type compactionMeter struct {
	out     io.Writer
	live    bool
	topic   string
	began   time.Time
	shown   time.Duration // since began
	waiting string
}

func (m *compactionMeter) show(all []client.CompactionProgress, now time.Time) {
	var done int
	var work, total float64 // weighted by size
	waiting := ""
	for i := range all {
		p := &all[i]
		size := float64(max(p.Before.Bytes, 1))
		work, total = work+size*float64(p.Percent), total+size
		if p.Done {
			done++
		} else if waiting == "" && p.Waiting != "" {
			waiting = fmt.Sprintf("partition %d is waiting: %s", p.Partition, view.Printable(p.Waiting))
		}
	}
	if done == len(all) {
		return
	}
	elapsed := now.Sub(m.began)
	line := fmt.Sprintf("compacting %s: %d%%, %d of %s done, %v", m.topic, min(int(work/total), 99), done,
		display.Plural(int64(len(all)), "partition"), elapsed.Round(time.Second))
	if waiting != "" && waiting != m.waiting { // on a line of its own: a wrapped line cannot be rewritten
		m.clear()
		fmt.Fprintln(m.out, waiting)
	}
	m.waiting = waiting
	switch {
	case m.live:
		fmt.Fprintf(m.out, "\r\x1b[K%s", line)
	case elapsed-m.shown >= cli.PlainInterval:
		m.shown = elapsed
		fmt.Fprintln(m.out, line)
	}
}

func (m *compactionMeter) clear() {
	if m.live {
		fmt.Fprint(m.out, "\r\x1b[K")
	}
}

// CompactionResult is the result of topic compact.
type CompactionResult struct {
	Topic string `json:"topic"`
	CompactionSizes
	Seconds    float64              `json:"seconds"`
	Partitions []compactedPartition `json:"partitions"`

	elapsed time.Duration
}

// CompactionSizes are figures of the leaders. Those after compaction include newly produced records.
type CompactionSizes struct {
	RecordsBefore int64 `json:"records_before"`
	RecordsAfter  int64 `json:"records_after"`
	BytesBefore   int64 `json:"bytes_before"`
	BytesAfter    int64 `json:"bytes_after"`
}

type compactedPartition struct {
	Partition    int32 `json:"partition"`
	CompactedEnd int64 `json:"compacted_end"`
	CompactionSizes
	// Deferred is the number of offsets from before the request that were too new to compact.
	Deferred    int64    `json:"deferred"`
	Unreachable []string `json:"unreachable"` // brokers whose replicas were not waited for
}

func compactionResultOf(topic string, all []client.CompactionProgress, elapsed time.Duration) CompactionResult {
	r := CompactionResult{Topic: topic, Seconds: elapsed.Seconds(), elapsed: elapsed}
	for i := range all {
		p := &all[i]
		end := p.Now.Compaction.End
		one := compactedPartition{
			Partition: p.Partition, CompactedEnd: int64(end), Unreachable: []string{},
			CompactionSizes: CompactionSizes{p.Before.Records(), p.Now.Records(), dataSize(&p.Before), sizeAfter(p)},
			Deferred:        p.Before.Gaps.Count(max(end, p.Now.LogStart), p.Before.HighWatermark),
		}
		for _, node := range p.Unreachable {
			one.Unreachable = append(one.Unreachable, node.String())
		}
		r.Partitions = append(r.Partitions, one)
		r.RecordsBefore, r.RecordsAfter = r.RecordsBefore+one.RecordsBefore, r.RecordsAfter+one.RecordsAfter
		r.BytesBefore, r.BytesAfter = r.BytesBefore+one.BytesBefore, r.BytesAfter+one.BytesAfter
	}
	return r
}

// uncompacted returns the number of offsets above the compacted end. p.Compaction must not be nil.
func uncompacted(p *protocol.DescribedPartition) int64 {
	return p.Gaps.Count(max(p.Compaction.End, p.LogStart), p.HighWatermark)
}

// dataSize returns the size of the files that a partition's records are read from.
func dataSize(p *protocol.DescribedPartition) int64 {
	switch c := p.Compaction; {
	case c == nil:
		return p.Bytes
	case uncompacted(p) == 0:
		return c.Bytes
	default:
		return c.Bytes + c.LogBytes
	}
}

// sizeAfter is dataSize without the log files that the compacted segments replace, which the broker
// deletes later. The size of newer records is estimated from older ones.
func sizeAfter(p *client.CompactionProgress) int64 {
	size := dataSize(&p.Now)
	if p.Before.Compaction == nil || uncompacted(&p.Before) == 0 {
		return size
	}
	share := float64(uncompacted(&p.Now)) / float64(uncompacted(&p.Before))
	return min(size, p.Now.Compaction.Bytes+int64(share*float64(p.Before.Compaction.LogBytes)))
}

func printCompaction(s *cli.Session, r CompactionResult) error {
	if s.Output == "json" {
		return s.JSON(r)
	}
	fmt.Fprintf(s.Out, "compacted topic %s in %s: %s to %s records, %s to %s\n\n", r.Topic,
		cli.DurationText(r.elapsed), humanize.Comma(r.RecordsBefore), humanize.Comma(r.RecordsAfter),
		display.BytesText(r.BytesBefore), display.BytesText(r.BytesAfter))
	var rows [][]string
	var deferred int64
	var unreachable []string
	for _, p := range r.Partitions {
		deferred, unreachable = deferred+p.Deferred, append(unreachable, p.Unreachable...)
		rows = append(rows, []string{strconv.Itoa(int(p.Partition)), strconv.FormatInt(p.CompactedEnd, 10),
			humanize.Comma(p.RecordsBefore), humanize.Comma(p.RecordsAfter),
			display.BytesText(p.BytesBefore), display.BytesText(p.BytesAfter)})
	}
	titles := []string{"PARTITION", "COMPACTED END", "RECORDS BEFORE", "RECORDS AFTER", "SIZE BEFORE", "SIZE AFTER"}
	if err := display.WriteList(s.Out, titles, rows, s.Rows(), "partition"); err != nil {
		return err
	}
	if deferred > 0 {
		fmt.Fprintf(s.Problems, "%s not compacted yet because of min.compaction.lag.ms or an open transaction\n",
			display.Plural(deferred, "record"))
	}
	slices.Sort(unreachable)
	for _, node := range slices.Compact(unreachable) {
		fmt.Fprintf(s.Problems, "broker %s is unreachable; its replicas will catch up when it returns\n", node)
	}
	return nil
}
