package real

import (
	"context"
	"errors"
	"fmt"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

const (
	expiringPartitions = 2
	// expiringRate, in records per second, fills a segment of each partition in about half a minute.
	expiringRate = 16.0
	// expiringPadding is the same for all values, so offsets measure bytes.
	expiringPadding = 8000
	// maxExpiringBatch bounds what one record counts toward retention.bytes.
	maxExpiringBatch = expiringPadding + 256
	// retainedTime is shorter than the longest faults, so replicas fall behind the log start.
	retainedTime  = 10 * time.Second
	retainedBytes = 1 << 20
	// clockTolerance covers the drift between the wall clock and the history's monotonic one.
	clockTolerance = 100 * time.Millisecond
)

// errNotDeleted means that retention has deleted too little.
var errNotDeleted = errors.New("not applying retention")

// Retention is the part of a report that covers a topic with a short retention.
type Retention struct {
	Topic              string
	Acknowledged, Read int   // records; Read is the total of all readers
	Deleted            int64 // records below the log starts
	Written, Stored    int64 // bytes of all values, and of the leaders' logs at the end
	Starts             int   // responses whose log start offset was checked
}

func (t *Retention) print(line func(name, format string, arguments ...any)) {
	line("retention", "%s: %d records acknowledged, %d consumed, %d deleted; %.1f of %.1f MiB remain on disk; "+
		"%d log start offsets checked",
		t.Topic, t.Acknowledged, t.Read, t.Deleted, float64(t.Stored)/(1<<20), float64(t.Written)/(1<<20), t.Starts)
}

// retentionTopic is a topic whose records are deleted during the run, either by size or by time.
type retentionTopic struct {
	bySize   bool
	load     *workload
	report   Retention
	complete bool // a reader has read every partition to its end
}

// createExpiring creates a topic for each kind of retention.
func (r *run) createExpiring(ctx context.Context, c *client.Client) error {
	for i, bySize := range []bool{false, true} {
		name, settings := "by-time", map[string]string{"retention.ms": fmt.Sprint(retainedTime.Milliseconds())}
		if bySize {
			name, settings = "by-size", map[string]string{"retention.bytes": fmt.Sprint(retainedBytes)}
		}
		made, err := c.CreateTopic(ctx, name, expiringPartitions, r.topicSettings(settings))
		if err != nil {
			return err
		}
		t := &retentionTopic{bySize: bySize, report: Retention{Topic: name}, load: &workload{
			topic: name, chronicle: r.chronicle.forTopic(name, made.TopicID), gateways: r.gateways(),
			seed: r.config.Seed + 2 + uint64(i), padding: expiringPadding, expiring: true,
			shape: shape{partitions: expiringPartitions, rate: min(expiringRate, r.shape.rate/4), filling: 1},
		}}
		r.expiring, r.report.Retention = append(r.expiring, t), append(r.report.Retention, &t.report)
	}
	return nil
}

// checkExpiring reads the records that remain, and waits until the segments of the others are deleted.
func (r *run) checkExpiring(ctx context.Context) error {
	for _, t := range r.expiring {
		err := t.load.writable(ctx)
		if err == nil {
			_, err = r.readAll(ctx, t.load)
		}
		if t.complete = err == nil; t.complete {
			err = r.until(ctx, settleTimeout, errNotDeleted, t.notDeleted)
		}
		if err != nil {
			return fmt.Errorf("topic %s: %w", t.load.topic, err)
		}
	}
	return nil
}

// notDeleted describes a partition that has deleted too little, or returns "".
func (t *retentionTopic) notDeleted(ctx context.Context, c *client.Client) string {
	topic, err := c.DescribeTopic(ctx, t.load.topic)
	if err != nil {
		return err.Error()
	}
	t.report.Written, t.report.Stored = 0, 0
	for _, p := range topic.Partitions {
		if !deletesSegments(&p) {
			return fmt.Sprintf("partition %d has offsets %d to %d, and %d bytes on disk",
				p.Partition, p.LogStart, p.HighWatermark, p.Bytes)
		}
		t.report.Written += int64(p.HighWatermark) * expiringPadding
		t.report.Stored += p.Bytes
	}
	return ""
}

// deletesSegments reports whether a log is smaller than its values were, and at most two segments
// above its retention.
func deletesSegments(p *protocol.DescribedPartition) bool {
	return p.LogStart > 0 && p.Bytes < min(int64(p.HighWatermark)*expiringPadding, retainedBytes+maxLocalBytes)
}

// finish stops the topic's clients, and checks their history.
func (t *retentionTopic) finish() {
	t.load.finish()
	c := t.load.chronicle
	t.report.Acknowledged, t.report.Read = c.acknowledged, c.records
	if v := t.check(c.history); v != nil {
		c.violate(v.Invariant, v.Evidence)
	}
}

// check verifies that retention allowed each log start offset at the time that a client saw it. The
// oracle then checks the history as if the records below the highest ones had been trimmed.
func (t *retentionTopic) check(h oracle.History) *oracle.Violation {
	var seen []oracle.List
	for _, l := range h.Lists {
		seen = append(seen, *l)
	}
	for _, p := range h.Polls {
		seen = append(seen,
			oracle.List{Partition: p.Partition, Completed: p.Completed, Earliest: p.LogStart, Latest: p.HighWatermark})
	}
	sent, starts := latestSends(h.Sends), map[id.Partition]id.Offset{}
	for _, l := range seen {
		if why := t.tooEarly(l, sent[l.Partition]); why != "" {
			return oracle.NewViolation("deleted-early", "%v started at offset %d at %s, %s",
				l.Partition, l.Earliest, oracle.Moment(l.Completed), why)
		}
		starts[l.Partition] = max(starts[l.Partition], l.Earliest)
		t.report.Starts++
	}
	for p, start := range starts {
		h.Trims = append(h.Trims, &oracle.Trim{Partition: p, Before: start, Completed: oracle.Never})
		t.report.Deleted += int64(start)
	}
	return checkHistory(&h, t.complete)
}

// tooEarly returns why retention does not allow a log start offset, or "". sent is from latestSends.
func (t *retentionTopic) tooEarly(l oracle.List, sent []time.Duration) string {
	if kept := int64(l.Latest-l.Earliest) * maxExpiringBatch; t.bySize && l.Earliest > 0 && kept < retainedBytes {
		return fmt.Sprintf("which left at most %d bytes; retention.bytes is %d", kept, retainedBytes)
	}
	if deleted := min(int(l.Earliest), len(sent)); !t.bySize && deleted > 0 {
		if age := l.Completed - sent[deleted-1]; age < retainedTime-clockTolerance {
			return fmt.Sprintf("when a deleted record was at most %v old; the retention is %v", age, retainedTime)
		}
	}
	return ""
}

// latestSends returns, for each offset, when the newest acknowledged record at or below it was sent.
func latestSends(sends []*oracle.Send) map[id.Partition][]time.Duration {
	all := map[id.Partition][]time.Duration{}
	for _, s := range sends {
		if s.Outcome == oracle.OutcomeAcknowledged && s.Base >= 0 {
			for len(all[s.Partition]) <= int(s.Base) {
				all[s.Partition] = append(all[s.Partition], 0)
			}
			all[s.Partition][s.Base] = s.Invoked
		}
	}
	for _, times := range all {
		for i := 1; i < len(times); i++ {
			times[i] = max(times[i], times[i-1])
		}
	}
	return all
}
