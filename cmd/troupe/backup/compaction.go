package backup

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/task"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Compaction changes a partition while it is copied, and between backups. Two rules keep the latest
// value of each key correct. Both are checked after the records are read, against offsets that
// never decrease (see protocol.CompactionState):
//
//  1. The backup reaches the last committed record below the compaction point. Otherwise a value
//     could have been removed in favor of a newer one that the backup lacks.
//  2. No tombstone was purged before it was copied, unless the backup also lacks the values that it
//     deleted. Otherwise a restore would bring the key back.
//
// Retention and DeleteRecords can remove tombstones too. If they leave a gap in the copy, the
// partition starts at the gap's end, as it does in the cluster.
//
// A copy that breaks rule 2 cannot be continued, so the partition is copied again as a new
// generation, in a folder of its own. Generations never share segments, and earlier backups keep
// theirs. A generation is named after the Settled offset that was seen before its first read, so it
// holds no value that a tombstone below that offset deleted. Generation 0 is the partition's folder.

const (
	// maxRestarts limits how often one backup starts a partition again under rule 2.
	maxRestarts = 2
	// maxExtensions limits how often one backup moves a partition's end under rule 1.
	maxExtensions = 50
	// A partition's leader is polled every leaderRetry, for up to leaderTimeout.
	leaderRetry, leaderTimeout = 200 * time.Millisecond, time.Minute
)

// describeForPlan returns a topic's partitions that are or were compacted or tiered, or have gaps. The
// result only guides the plan, so it may be stale or incomplete.
func (b *creation) describeForPlan(ctx context.Context, t *Topic) (all []protocol.DescribedPartition, err error) {
	resp, err := b.client.DescribeTopic(ctx, t.Name)
	if err != nil {
		return nil, err
	}
	if resp.TopicID != t.ID {
		return nil, protocol.CodeTopicRecreated
	}
	for _, p := range resp.Partitions {
		if p.Compaction != nil || p.Tier != nil || len(p.Gaps) > 0 {
			all = append(all, p)
		}
	}
	return all, nil
}

// parseGeneration returns the generation of a folder, or 0 for any other name.
func parseGeneration(name string) id.Offset {
	g, err := strconv.ParseInt(name, 10, 64)
	if err != nil || g < 0 {
		return 0
	}
	return id.Offset(g)
}

// chooseGeneration plans to continue the partition's newest generation. It starts a new one if that
// would break rule 2, or if most of its records have been superseded.
func (p *partitionCopy) chooseGeneration(ctx context.Context, described protocol.DescribedPartition) error {
	var newest id.Offset
	for _, f := range p.dir.files.partition(p.partitionRef) {
		if dir, name := path.Split(path.Dir(f.key)); path.Clean(dir) == p.topic.partitionDir(p.number) {
			newest = max(newest, parseGeneration(name))
		}
	}
	c := described.Compaction
	if err := p.plan(ctx, newest); err != nil || c == nil || c.Settled <= newest {
		return err
	}
	var size int64
	for _, s := range p.existing {
		size += s.Bytes
	}
	if size == 0 || p.missedTombstones(c) || size > max(2*described.Bytes, p.segmentBytes) {
		return p.plan(ctx, c.Settled)
	}
	return nil
}

// missedTombstones reports whether the generation may break rule 2.
func (p *partitionCopy) missedTombstones(c *protocol.CompactionState) bool {
	return c.Purged > max(p.partition().Start, p.partition().Generation, p.verified)
}

// outrunCompaction copies more of the partition, or all of it again, until both rules hold.
func (p *partitionCopy) outrunCompaction(ctx context.Context) error {
	bounds := p.partition()
	for restarts, extensions := 0, 0; len(bounds.Segments) > 0; {
		described, err := p.describeLeader(ctx)
		if err != nil || described.Compaction == nil {
			return err
		}
		p.startAfterGap()
		c, end := described.Compaction, bounds.End
		if p.missedTombstones(c) || max(c.Point, c.End) > end {
			if end, err = p.readEnd(ctx); err != nil {
				return err
			}
		}
		switch {
		case p.missedTombstones(c):
			restarts++
			if restarts > maxRestarts {
				return fmt.Errorf("%v: compaction keeps removing tombstones before they are copied; "+
					"raise the topic's delete.retention.ms, or the backup's --rate", p.partitionRef)
			}
			p.Observer.Warn(fmt.Sprintf("copying %v again, because compaction removed tombstones during the backup",
				p.partitionRef))
			if err := p.plan(ctx, c.Settled); err != nil {
				return err
			}
		case end > bounds.End: // otherwise only markers and aborted records lie below the point
			extensions++
			if extensions > maxExtensions {
				return fmt.Errorf("%v: records are written and compacted faster than they are copied; "+
					"raise the topic's min.compaction.lag.ms, or the backup's --rate", p.partitionRef)
			}
			p.verified = bounds.End
		default:
			return nil
		}
		bounds.End = max(bounds.End, end)
		if err := p.extend(ctx); err != nil {
			return err
		}
	}
	return nil
}

// startAfterGap drops the records below a gap, because the gap may have held their tombstones.
func (p *partitionCopy) startAfterGap() {
	bounds := p.partition()
	if p.gapEnd <= bounds.Start {
		return
	}
	bounds.Start = p.gapEnd
	bounds.Segments = slices.DeleteFunc(bounds.Segments, func(s Segment) bool { return s.Next <= bounds.Start })
	p.Observer.Warn(fmt.Sprintf("%v: records before offset %d were left out of this backup, because their "+
		"tombstones may be missing and restoring them could bring back deleted keys", p.partitionRef, bounds.Start))
}

// describeLeader returns the partition as described by a leader that has all the copied records.
func (p *partitionCopy) describeLeader(ctx context.Context) (*protocol.DescribedPartition, error) {
	for deadline := time.Now().Add(leaderTimeout); time.Now().Before(deadline); {
		resp, err := p.client.DescribePartitions(ctx, p.topic.Name, int32(p.number))
		if err != nil {
			return nil, err
		}
		if resp.TopicID != p.topic.ID {
			return nil, protocol.CodeTopicRecreated
		}
		// A broker with a stale catalog omits a partition that was just added.
		if d := resp.Partitions; len(d) == 1 && d[0].Ready && d[0].HighWatermark >= p.partition().End {
			return &d[0], nil
		}
		if err := awaitRetry(ctx); err != nil {
			return nil, err
		}
	}
	return nil, fmt.Errorf("cannot back up %v: it has had no leader for %v; repair it, or use --exclude-topic",
		p.partitionRef, leaderTimeout)
}

// awaitRetry waits for leaderRetry, or until ctx is done.
func awaitRetry(ctx context.Context) error {
	return task.Sleep(ctx, leaderRetry)
}

// trimBatch returns the part of a batch from the given offset on, which must lie inside it.
func trimBatch(h batch.Header, b []byte, from id.Offset) (batch.Header, []byte, error) {
	var packer batch.Packer
	packer.Begin(from, &h)
	err := new(batch.Scanner).Scan(b, func(r batch.RawRecord) bool {
		if r.Offset >= from {
			packer.Add(&r)
		}
		return true
	})
	if err != nil {
		return h, nil, err
	}
	if packer.Empty() {
		b = batch.Hole(from, h.NextOffset())
	} else if b, err = packer.Finish(); err != nil {
		return h, nil, err
	}
	h, err = batch.ParseHeader(b)
	return h, b, err
}

// sameRecords reports whether a segment's batch at base and the cluster's batch agree at the offsets
// that both have. Either can lack superseded records: a new leader may not have finished the pass.
func (p *partitionCopy) sameRecords(ctx context.Context, s Segment, base id.Offset, fetched []byte) (bool, error) {
	var scanner batch.Scanner
	copied := map[id.Offset]batch.RawRecord{}
	_, err := p.dir.readSegment(ctx, p.segmentKey(s), s, func(h batch.Header, b []byte) error {
		if h.BaseOffset != base {
			return nil
		}
		return scanner.Scan(b, func(r batch.RawRecord) bool {
			copied[r.Offset] = batch.RawRecord{Timestamp: r.Timestamp, Fields: bytes.Clone(r.Fields)}
			return true
		})
	})
	if err != nil {
		return false, err
	}
	same := true
	err = scanner.Scan(fetched, func(r batch.RawRecord) bool {
		if c, ok := copied[r.Offset]; ok {
			same = c.Timestamp == r.Timestamp && bytes.Equal(c.Fields, r.Fields)
		}
		return same
	})
	return same, err
}
