package simulation

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// retentionOf returns the requested retention of a partition's topic. It returns false for an
// internal topic or one that no broker knows.
func (w *World) retentionOf(p id.Partition) (requestedRetention, bool) {
	for _, b := range w.cluster.brokers {
		if b.node == nil || p.Topic < catalog.FirstUserTopic {
			continue
		}
		if t := b.node.Router().Catalog().StoredTopic(p.Topic); t != nil {
			return w.requestedRetention(string(t.Name)), true
		}
	}
	return requestedRetention{}, false
}

// latestClock returns the highest time that a broker may trust.
func (w *World) latestClock() id.Timestamp {
	_, ahead := w.believedError(w.scheduler.Now())
	return w.scheduler.Time() + id.Timestamp(ahead/time.Millisecond)
}

// startProposed checks a new log start offset that no client requested. Retention by size must
// leave at least retention.bytes. Retention by age must keep batches that were appended too
// recently, or that have not expired by the most advanced credible clock. From then on, readers need not
// find the records below it.
func (c *ReplicaChecker) startProposed(g *group, e *partitions.Entry) {
	w, before := c.world, id.Offset(binary.LittleEndian.Uint64(e.Payload))
	gone := id.Offset(0) // the highest start offset so far
	for _, t := range w.history.Trims {
		if t.Partition == g.partition {
			gone = max(gone, t.Before)
		}
	}
	if before <= gone {
		return
	}
	kept, known := w.retentionOf(g.partition)
	if !known || w.host != nil { // outside clients set retention and delete records themselves
		return // the oracle reports records that are missing
	}
	w.marks.count(MarkRetained)
	switch left := w.tiering.bytesFrom(g, before, e); {
	case w.tiering.mayDiscard(g.partition, before):
		w.marks.count(MarkTierDiscarded)
	case kept.bySize() && left >= kept.bytes:
	case kept.byAge():
		c.checkAges(g, kept, gone, before)
		if kept.inherited {
			w.queues.expiries.proposed[expiry{g.partition, entryKey{e.Index, e.Term}, before}] = true
		}
	case kept.bySize():
		w.violate(oracle.NewViolation("deleted-too-much",
			"%v has retention.bytes=%d, but was trimmed to offset %d, which leaves only %d bytes",
			g.partition, kept.bytes, before, left))
	default:
		w.violate(oracle.NewViolation("deleted-unasked",
			"%v has no retention limit (%+v), but was trimmed to offset %d", g.partition, kept, before))
	}
	w.history.Trims = append(w.history.Trims, &oracle.Trim{Partition: g.partition, Before: before, Invoked: w.scheduler.Now(), Completed: oracle.Never})
}

// checkAges checks that retention by age may delete the batches from gone to before.
func (c *ReplicaChecker) checkAges(g *group, kept requestedRetention, gone, before id.Offset) {
	w, latest := c.world, c.world.latestClock()
	grace := min(5*time.Minute, time.Duration(kept.millis)*time.Millisecond)
	for i := g.agesChecked; i < id.Index(len(g.committed)); i++ {
		batch := g.entries[entryKey{i + 1, g.committed[i]}]
		if !batch.batch {
			continue
		}
		if batch.header.BaseOffset >= before {
			break
		}
		newest, remains := w.compaction.newestRemaining(g.partition, &batch.header, before)
		switch age := w.scheduler.Now() - batch.appended; {
		case batch.header.NextOffset() <= gone || !remains:
		case latest-newest <= id.Timestamp(kept.millis):
			w.violate(oracle.NewViolation("deleted-young",
				"%v has retention.ms=%d and was trimmed to offset %d, but the batch at offset %d had not expired: "+
					"its timestamp is %v and the most advanced credible clock had reached only %v "+
					"(both measured from the start of the run)",
				g.partition, kept.millis, before, batch.header.BaseOffset, sinceEpoch(newest), sinceEpoch(latest)))
		case age < grace:
			w.violate(oracle.NewViolation("deleted-unread",
				"%v has retention.ms=%d and was trimmed to offset %d, but the batch at offset %d was appended only %v ago",
				g.partition, kept.millis, before, batch.header.BaseOffset, age))
		}
		g.agesChecked = i
	}
}

// bytesFrom returns the total payload size from offset start up to entry e, or math.MaxInt64 if not
// all of those entries are known. Queue entries do not count.
func (g *group) bytesFrom(start id.Offset, e *partitions.Entry) (bytes int64) {
	for key := (entryKey{e.Index, e.Term}); ; {
		sum, known := g.entries[key]
		switch {
		case !known:
			return math.MaxInt64
		case sum.batch && sum.header.BaseOffset < start:
			return bytes
		}
		key = (entryKey{key.index - 1, sum.before})
		if sum.kind != partitions.EntryQueue {
			bytes += int64(sum.size)
		}
	}
}

// withinRetention reports whether every partition is within its retention limits: its first batch has not
// expired, and its leader's files fit the size limit, allowing for a segment and the checkpoints.
func (w *World) withinRetention() bool { return w.beyondRetention() == "" }

// beyondRetention describes the first partition for which withinRetention does not hold, or returns "".
func (w *World) beyondRetention() string {
	for _, p := range w.livePartitions() {
		kept, known := w.retentionOf(p)
		if !known || !kept.byAge() && !kept.bySize() || w.mayBeOffline(p) {
			continue
		}
		_, newest := w.cluster.leads(p)
		if newest == nil {
			return fmt.Sprintf("%v has no leader", p)
		}
		if w.damageMap.unrepaired(newest.replica) {
			continue
		}
		s := newest.owner.Status()
		segment := int64(w.options.SegmentBytes + w.options.CompactionLimits.SegmentBytes)
		checkpoints := maxCheckpointBytes + 2*int64(s.Producers)*maxProducerBytes
		// Frames can double the size of small batches, and the oldest segment stays whole.
		if kept.bySize() && s.Log.Bytes > 2*(kept.bytes+segment)+checkpoints+newest.queueBytes() {
			return fmt.Sprintf("%v has %d bytes, with retention.bytes=%d", p, s.Log.Bytes, kept.bytes)
		}
		first, found := w.replicas.group(p).first(s.LogStart)
		if s.LogStart < s.Compaction.End {
			first, found = newest.firstCompacted(s.LogStart)
		}
		if tiered := w.tiering.history(p).tiered(); s.LogStart < s.Tier.End {
			first, found = tiered.firstSegment(s.LogStart)
			if kept.bySize() && tiered.bytesAfterFirst(s.LogStart) > kept.bytes {
				return fmt.Sprintf("%v has more than retention.bytes=%d in the bucket", p, kept.bytes)
			}
		}
		if kept.inherited {
			found = found && !w.queues.holdsStart(newest, s.LogStart)
			if len(w.wrongClocks) > 0 { // it also counts from the append, by the leader's clock
				first = max(first, w.replicas.group(p).time)
			}
		}
		overdue := int64(w.scheduler.Time()-first) - kept.millis - retentionSlackMillis
		if found && kept.byAge() && overdue > 0 && overdue > w.leaderTime(p).lag.Milliseconds() {
			return fmt.Sprintf("%v starts with a batch that is %d ms old, with retention.ms=%d",
				p, w.scheduler.Time()-first, kept.millis)
		}
	}
	return ""
}

// queueBytes returns an upper bound of what the queue entries in the log take in its files.
func (l *recordedLog) queueBytes() (bytes int64) {
	const frameBytes = 64
	entries := l.checker.group(l.partition).entries
	for i, term := range l.terms {
		if e := entries[entryKey{l.first + id.Index(i), term}]; e.kind == partitions.EntryQueue {
			bytes += int64(e.size) + frameBytes
		}
	}
	return bytes
}

const (
	// maxCheckpointBytes is an upper bound of a log's two checkpoints plus the last batch of a segment,
	// without the producers, of which a long run has hundreds.
	maxCheckpointBytes = 64 << 10
	maxProducerBytes   = 99
	// retentionSlackMillis is longer than an expired record stays.
	retentionSlackMillis = 3000
)

// first returns the highest timestamp in the first batch of a log that begins at start.
func (g *group) first(start id.Offset) (newest id.Timestamp, found bool) {
	for i := g.forgotten; i <= id.Index(len(g.committed)); i++ {
		if e := g.entries[entryKey{i, g.term(i)}]; e.batch && e.header.NextOffset() > start {
			return e.header.MaxTimestamp, true
		}
	}
	return 0, false
}
