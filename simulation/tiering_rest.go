package simulation

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/tier"
	"troupe/simulation/internal/engine"
)

// finishTiering runs after the last write. It requires every tiered partition to upload what has left
// its local retention, every replica to free its disk, and the bucket to hold only what is listed.
func (w *World) finishTiering() bool {
	c := w.tiering
	if !w.options.Tiering.enabled() {
		return true
	}
	w.trace.Event("run", "tier", "all tiered partitions")
	w.awaitPurgeBacklog()
	var check func()
	check = func() {
		if c.unfinished = c.whyUnfinished(); c.unfinished != "" {
			w.scheduler.At(w.store.scope, restCheckEvery, check)
		}
	}
	check()
	return w.reach("tiering", func() bool { return c.unfinished == "" })
}

// maxPurgeBacklog is how many deleted topics a broker must purge within settleTimeout. Each takes about
// four listings, one at a time.
const maxPurgeBacklog = 100

// awaitPurgeBacklog waits while a larger backlog shrinks at that rate. It builds up in a long run whose
// faults leave no catalog leader enough time for a purge.
func (w *World) awaitPurgeBacklog() {
	backlog := func() int { return len(w.tiering.catalog.Purging) }
	for goal := backlog() - maxPurgeBacklog; goal > 0; goal -= maxPurgeBacklog {
		w.scheduler.Run(w.scheduler.Now()+settleTimeout, func() bool { return w.over() || backlog() <= goal })
		if backlog() > goal {
			return
		}
	}
}

// describe says why tiered storage is not at rest, for a violation report.
func (c *tieringChecker) describe() string {
	if c.unfinished == "" {
		return ""
	}
	return "; tiered storage is not at rest: " + c.unfinished
}

// whyUnfinished returns why tiered storage is not at rest, or "".
func (c *tieringChecker) whyUnfinished() string {
	w := c.world
	if w.store.unsettled > 0 {
		return "an upload is in progress"
	}
	switch o := c.catalog.Ownership; {
	case o.Last().Owner <= 1 && o.Outdated && c.mayBeBehindBucket():
		return "" // all uploads and deletes wait for an operator
	case o.Last().Owner > 1 || o.Outdated:
		return fmt.Sprintf("the cluster has mistaken itself for a copy: %+v", o)
	}
	orphans := slices.DeleteFunc(slices.DeleteFunc(w.store.keys(""), tier.IsOwnerKey), c.outlivedPurge)
	for t := range c.catalog.StoredTopics() {
		for n := 0; t.Tiered && n < len(t.Partitions); n++ {
			p := id.Partition{Topic: t.ID, Number: int32(n)}
			h := c.history(p)
			if h == nil || w.damageMap.sole(p) != nil {
				orphans = slices.DeleteFunc(orphans, func(key string) bool { return strings.HasPrefix(key, tierLocation(p).Prefix()) })
				continue
			}
			if why := c.unfinishedPartition(h, t); why != "" {
				return fmt.Sprintf("%v %s (log start %d, %+v, settings %v)", p, why, h.start, h.tiered().State, t.Settings)
			}
			listed := h.tiered().keys(p)
			orphans = slices.DeleteFunc(orphans, func(key string) bool { return slices.Contains(listed, key) })
		}
	}
	if len(orphans) > 0 {
		return fmt.Sprintf("no manifest lists %s (orphans: %d)", orphans[0], len(orphans))
	}
	for _, purge := range c.catalog.Purging {
		if !c.awaitsLostBroker(purge.Topic) {
			return fmt.Sprintf("the catalog still lists the deleted topic %v", purge.Topic)
		}
	}
	return ""
}

// mayBeBehindBucket reports whether undetectable damage has shortened the only log of a tiered partition.
// The bucket can then really be newer than the data directory.
func (c *tieringChecker) mayBeBehindBucket() bool {
	for _, h := range c.world.damageMap.byReplica { // any order: one is enough
		t := c.catalog.StoredTopic(h.partition.Topic)
		purging := func(p catalog.Purge) bool { return p.Topic == h.partition.Topic }
		if h.undetectable && (t != nil && t.Tiered || slices.ContainsFunc(c.catalog.Purging, purging)) {
			return true
		}
	}
	return false
}

// outlivedPurge reports whether an object appeared after its deleted topic's prefix was empty, and the
// broker that would have listed it again has stopped. Such an object stays.
func (c *tieringChecker) outlivedPurge(key string) bool {
	s, prefix := c.world.store, strings.Join(strings.SplitAfter(key, "/")[:2], "")
	empty, was := s.listedAt[prefix]
	return was && s.created[key] > empty && slices.ContainsFunc(s.listers[prefix], func(l *engine.Life) bool { return l.Over() })
}

// awaitsLostBroker reports whether a deleted topic has a replica on a broker that never returns. The
// purge of its objects cannot end then, because that replica might still upload.
func (c *tieringChecker) awaitsLostBroker(topic id.TopicID) bool {
	for _, d := range c.catalog.Doomed {
		holds := func(b *Broker) bool { return b.identity == d.Node && !b.dark }
		if d.Partition.Topic == topic && !slices.ContainsFunc(c.world.cluster.present(), holds) {
			return true
		}
	}
	return false
}

// unfinishedPartition returns why a partition of a tiered topic is not at rest, or "".
func (c *tieringChecker) unfinishedPartition(h *keyedHistory, t *catalog.Topic) string {
	w, state := c.world, h.tiered()
	local, end := max(h.start, state.End), w.compaction.restEnd(h)
	limit := func(name string) (int64, bool) {
		n, err := strconv.ParseInt(t.Settings[name], 10, 64)
		return n, err == nil && n >= 0 && uploads(t)
	}
	segment := int64(w.options.SegmentBytes) + maxAppendBytes
	maxAge, byAge := limit(localMillis)
	if kept, _ := w.retentionOf(h.partition); kept.byAge() && maxAge >= kept.millis {
		byAge = false // the records are deleted instead, which beyondRetention checks
	}
	maxBytes, bySize := limit(localBytes)
	switch {
	case state.HasExpired(h.start):
		return "still lists a deleted segment"
	case discards(t) && state.End > h.start:
		return "still has tiered records"
	case byAge && w.aging(h.partition) && !w.isMirrorTopic(h.topic) && local < end && len(h.Range(local, end)) > 0:
		return fmt.Sprintf("has not uploaded the records below offset %d", end)
	}
	voters := w.cluster.voters(h.partition)
	if voters == nil {
		return "has no stable leader"
	}
	for _, b := range w.cluster.brokers {
		i := slices.IndexFunc(voters, func(v partitions.Placed) bool { return v.Node == b.identity })
		if i < 0 || b.dark || w.damageMap.unrepaired(voters[i].Replica) {
			continue
		}
		l := b.logs.logs[voters[i].Replica]
		if !b.Up() || l == nil {
			return "is not open on " + b.name
		}
		switch obsolete, kept := l.batchBytes(h, local); {
		case obsolete > segment:
			return fmt.Sprintf("still has %d bytes below offset %d on %s", obsolete, local, b.name)
		case bySize && kept > maxBytes+segment:
			return fmt.Sprintf("still has %d bytes that are not uploaded on %s", kept, b.name)
		}
	}
	return ""
}

// batchBytes returns the size of a log's batches below an offset, and that of the committed records'
// batches from there on.
func (l *recordedLog) batchBytes(h *keyedHistory, offset id.Offset) (below, above int64) {
	entries := l.checker.group(l.partition).entries
	for i, term := range l.terms {
		switch e := entries[entryKey{l.first + id.Index(i), term}]; {
		case !e.batch:
		case e.header.NextOffset() <= offset:
			below += int64(e.size)
		case !h.hidden(e.header.BaseOffset):
			above += int64(e.size)
		}
	}
	return below, above
}

// firstSegment returns the time by which the tiered segment that holds an offset expires.
func (c tierCommit) firstSegment(start id.Offset) (newest id.Timestamp, found bool) {
	for _, s := range c.segments {
		if s.Next > start {
			return s.Newest, true
		}
	}
	return 0, false
}

// bytesAfterFirst returns the size of the segments after the one that holds an offset.
func (c tierCommit) bytesAfterFirst(start id.Offset) (bytes int64) {
	for _, s := range c.segments {
		if s.First > start {
			bytes += s.Size
		}
	}
	return bytes
}
