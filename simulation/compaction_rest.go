package simulation

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/simulation/internal/disk"
)

// restCheckEvery is how often finishCompaction checks the replicas and their files.
const restCheckEvery = 500 * time.Millisecond

// ampleCompactionBytes is a rate limit under which the last passes finish within settleTimeout.
const ampleCompactionBytes = 64 << 10

// finishCompaction runs after the last write. It turns compaction on for every topic that may have
// it, and requires every replica to compact everything, purge its tombstones and free its disk.
func (w *World) finishCompaction() bool {
	if !w.options.Compaction {
		return true
	}
	w.trace.Event("run", "compact", "all partitions with a compact policy")
	admin, finished := w.compactionAdmin(), false
	enabled := map[*Topic]bool{}
	for _, t := range w.allTopics() {
		if w.requestedCompaction(t.Name).policy == "" {
			admin.force(t, 0) // must be rejected
		}
	}
	var check func()
	check = func() {
		finished = true
		for _, t := range w.allTopics() {
			if t.Deleted || w.requestedCompaction(t.Name).policy == "" {
				continue
			}
			// A request from the time of faults may still turn compaction off.
			if stored := w.compaction.topic(t.ID); !enabled[t] || stored == nil || !hasCompactPolicy(stored.Settings) {
				admin.setPolicy(t, true, func(ok bool) { enabled[t] = ok })
			}
			for n := range t.Partitions {
				finished = w.compaction.finish(admin, t, n) && finished
			}
		}
		if !finished {
			w.scheduler.At(admin.client.instance, restCheckEvery, check)
		}
	}
	check()
	// Internal writes keep the rate limit in force, and the lowest limits allow only a megabyte or two in settleTimeout.
	if rate := w.options.CompactionBytes; rate < ampleCompactionBytes {
		extra := settleTimeout * time.Duration(ampleCompactionBytes/rate-1)
		w.scheduler.Run(w.scheduler.Now()+extra, func() bool { return w.over() || finished })
	}
	return w.reach("compaction", func() bool { return finished })
}

// finish reports whether a partition is fully compacted. It forces a pass unless the settings
// guarantee one.
func (c *compactionChecker) finish(admin *compactionAdmin, t *Topic, number int32) bool {
	w, p := c.world, id.Partition{Topic: t.ID, Number: number}
	h := c.histories[p]
	if h == nil || h.Unknown || w.mayBeOffline(p) || w.damageMap.sole(p).Excuses() {
		return true
	}
	if _, leader := w.cluster.leads(p); leader != nil && w.damageMap.unrepaired(leader.replica) {
		return true
	}
	aging := w.aging(p)
	if !aging && h.requested.minLag > 0 {
		return true
	}
	if h.requested.maxLag == 0 || !aging {
		if h.point().Through < c.restEnd(h) {
			admin.force(t, number)
		}
	}
	was := h.unfinished
	h.unfinished = c.unfinished(h, aging)
	if h.unfinished == "" && was != "" && aging {
		w.marks.count(MarkCompactedAtRest)
	}
	return h.unfinished == ""
}

// restEnd returns the offset up to which a partition must be compacted or uploaded in the end.
func (c *compactionChecker) restEnd(h *keyedHistory) id.Offset {
	if open := c.world.transactions.stuck(h); open != nil {
		return min(h.next, max(h.start, open.first))
	}
	return h.next
}

// heldSegment reports whether a segment of the log begins after a transaction that need not end.
func (c *compactionChecker) heldSegment(h *keyedHistory, name string) bool {
	open := c.world.transactions.stuck(h)
	first, err := strconv.ParseUint(name, 10, 64)
	return open != nil && err == nil && id.Index(first) > open.index
}

// unfinished returns why a partition is not fully compacted, or "".
func (c *compactionChecker) unfinished(h *keyedHistory, purge bool) string {
	cluster := c.world.cluster
	voters := cluster.voters(h.partition)
	if voters == nil {
		return "it has no stable leader"
	}
	end, purged := c.restEnd(h), h.point().Purged
	if purge {
		purged = end
	}
	live := liveSet{}
	for i := h.below(h.start); i < h.below(end); i++ {
		if h.survives(i, end, purged) {
			live.records, live.bytes = live.records+1, live.bytes+int64(h.origins[i].size)
		}
	}
	for _, b := range cluster.brokers {
		i := slices.IndexFunc(voters, func(v partitions.Placed) bool { return v.Node == b.identity })
		if i < 0 || b.dark || c.world.damageMap.unrepaired(voters[i].Replica) {
			continue
		}
		if !b.Up() || b.logs.logs[voters[i].Replica] == nil {
			return b.name + " has not opened its replica"
		}
		if why := c.unfinishedReplica(h, b.logs.logs[voters[i].Replica], purged, live); why != "" {
			return fmt.Sprintf("replica %d on %s %s (%+v)", voters[i].Replica, b.name, why,
				b.logs.logs[voters[i].Replica].owner.Status().Compaction)
		}
	}
	return ""
}

// liveSet counts the records that survive a complete compaction, and their keys' and values' bytes.
type liveSet struct{ records, bytes int64 }

// maxRecordOverhead is what a record may take in a compacted segment besides its key and value, if
// it is alone in its batch, block and segment.
const maxRecordOverhead = batch.HeaderSize + 200

func (c *compactionChecker) unfinishedReplica(h *keyedHistory, l *recordedLog, purged id.Offset, live liveSet) string {
	o, m, end := &c.world.options, l.manifest(), c.restEnd(h)
	if m.Through < end && h.start < end {
		return fmt.Sprintf("has compacted only up to offset %d, but the log ends at offset %d", m.Through, end)
	}
	for i := h.below(h.start); i < h.below(end); i++ {
		if h.survives(i, end, m.Purged) && !h.survives(i, end, purged) {
			return fmt.Sprintf("still has the tombstone at offset %d", h.Records[i].Offset)
		}
	}
	entries, err := os.ReadDir(l.directory())
	panicOnError(err)
	var logBytes, compactedBytes, compactedFiles int64
	for _, e := range entries {
		info, err := e.Info()
		panicOnError(err)
		switch name := e.Name(); {
		case disk.IsSegment(name) && c.heldSegment(h, name):
		case disk.IsSegment(name):
			logBytes += info.Size()
		case strings.HasPrefix(name, compaction.SegmentPrefix) || strings.HasSuffix(name, disk.TempSuffix):
			if !slices.ContainsFunc(m.Segments, func(s compaction.Segment) bool { return s.Name() == name }) {
				return "still has the unused file " + name
			}
			compactedBytes, compactedFiles = compactedBytes+info.Size(), compactedFiles+1
		}
	}
	// The first segment may begin below the log start offset. A segment is at least half full
	// unless it is the last one or a kept segment follows it.
	segment := int64(o.CompactionLimits.SegmentBytes)
	switch maxBytes := live.bytes + live.records*maxRecordOverhead + 2*segment + maxAppendBytes; {
	case compactedBytes > maxBytes:
		return fmt.Sprintf("has %d bytes of compacted segments for the live data %+v, expected at most %d bytes",
			compactedBytes, live, maxBytes)
	case compactedFiles > 2+4*compactedBytes/segment:
		return fmt.Sprintf("has too many compacted segments (%d) for %d bytes of data", compactedFiles, compactedBytes)
	case logBytes > 2*int64(o.SegmentBytes)+maxAppendBytes:
		return fmt.Sprintf("still has too much data in its uncompacted log (%d bytes)", logBytes)
	}
	return ""
}

// maxAppendBytes is more than the largest batch of a run, by which a segment can exceed its limit.
const maxAppendBytes = 16 << 10

// describe lists the partitions that are not fully compacted, for a violation report.
func (c *compactionChecker) describe() (s string) {
	for _, p := range slices.SortedFunc(maps.Keys(c.histories), id.Partition.Compare) {
		if why := c.histories[p].unfinished; why != "" {
			s += fmt.Sprintf("; %v is not fully compacted: %s", p, why)
		}
	}
	return s
}
