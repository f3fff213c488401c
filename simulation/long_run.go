package simulation

import (
	"math"
	"slices"
	"time"

	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

const (
	// maxShortRun is the longest run that keeps all its records and its whole history.
	maxShortRun = 2 * time.Minute
	// reviewEvery is the time between two checks of a long run's history.
	reviewEvery = 30 * time.Second
	// maxInFlight is longer than any request or response can be delayed.
	maxInFlight = 30 * time.Second
)

// longRun bounds a run's memory, and its work per simulated second. While the load and the faults go
// on, it has old data deleted, checks the history, and makes the checkers forget what has passed the
// checks and can no longer be read. A short run has a nil longRun.
type longRun struct {
	world  *World
	length time.Duration // of the load
	// gone is when each deleted partition was first missing from the catalog. It is oracle.Never once
	// the partition is forgotten.
	gone map[id.Partition]time.Duration
	// horizons has the offset below which each partition's records are forgotten.
	horizons map[id.Partition]id.Offset
}

// newLongRun returns nil for a short run.
func newLongRun(w *World, length time.Duration) *longRun {
	if length <= maxShortRun {
		return nil
	}
	return &longRun{
		world: w, length: length, gone: map[id.Partition]time.Duration{}, horizons: map[id.Partition]id.Offset{},
	}
}

// start is called when the load starts.
func (l *longRun) start() {
	if l != nil {
		l.every(archiveEvery, newArchiver(l.world).turn)
		l.every(archiveEvery, l.world.schemas.retire)
		l.every(archiveEvery, l.world.operator.rebuild)
		l.every(reviewEvery, l.review)
	}
}

// internalLogBytes returns the retention of the internal topics, or 0 for the default. No run reaches
// that, so each restart would read longer logs than the one before.
func (l *longRun) internalLogBytes() int64 {
	if l == nil {
		return 0
	}
	return 8 << 10
}

// every calls f periodically until the load ends.
func (l *longRun) every(interval time.Duration, f func()) {
	l.world.scheduler.At(l.world.cluster.scope, interval, func() {
		if l.world.load {
			f()
			l.every(interval, f)
		}
	})
}

// review checks the history, and then shortens it.
func (l *longRun) review() {
	w := l.world
	if w.violate(w.checkHistory(false)); w.over() {
		return
	}
	old := w.scheduler.Now() - maxInFlight
	starts, fronts := w.history.StartsAt(old), w.replicas.fronts(old)
	for p, g := range w.replicas.groups { // any order: the partitions are independent
		if w.deleted[p] {
			l.forgetDeleted(g, old)
		} else if front, known := fronts[p]; known {
			l.horizons[p] = max(l.horizons[p], g.forgetBelow(front, starts[p]))
		}
	}
	w.queues.forget(l.horizons)
	w.transactions.forget(l.horizons)
	for p, front := range fronts { // any order: the partitions are independent
		w.compaction.histories[p].forgetBelow(front, l.horizons[p])
	}
	w.queues.forgetStates(fronts)
	w.store.forgetDeleted(old)
	w.history.Forget(l.horizons, w.scheduler.Now(), maxInFlight)
}

// forgetDeleted forgets a partition whose topic left the catalog before a time.
func (l *longRun) forgetDeleted(g *group, old time.Duration) {
	w, p := l.world, g.partition
	since, known := l.gone[p]
	switch {
	case !known && w.compaction.topic(p.Topic) == nil:
		l.gone[p] = w.scheduler.Now()
	case known && since <= old:
		l.gone[p], l.horizons[p] = oracle.Never, math.MaxInt64
		g.forgetEntries()
		w.compaction.histories[p].forgetAll()
		for _, producer := range w.producers {
			producer.streams = slices.DeleteFunc(producer.streams, func(s *stream) bool {
				return s.topic.ID == p.Topic && len(s.window) == 0
			})
		}
	}
}

// inUse returns the topics from which a client draws. A long run leaves out deleted ones, except for
// the newest: they would soon take nearly all turns, and the load would fade.
func (l *longRun) inUse(topics []*Topic) []*Topic {
	if l == nil {
		return topics
	}
	used := make([]*Topic, 0, 4)
	for i, t := range topics {
		if !t.Deleted || i == len(topics)-1 {
			used = append(used, t)
		}
	}
	return used
}

// spares reports whether the only replica of a partition must not be corrupted yet. Nothing repairs
// it, so a topic that lasts for the whole run would take no more load.
func (l *longRun) spares(p id.Partition) bool {
	if l == nil || l.world.scheduler.Now() > l.world.loaded+l.length-DefaultLength {
		return false
	}
	return !l.world.load ||
		slices.ContainsFunc(l.world.lastingTopics(), func(t *Topic) bool { return t.ID == p.Topic })
}

// lastingTopics returns the topics that are never deleted.
func (w *World) lastingTopics() []*Topic {
	all := append(slices.Clone(w.topics[:w.options.Topics]), w.transactions.input, w.transactions.output, w.queues.jobs)
	return slices.DeleteFunc(all, func(t *Topic) bool { return t == nil })
}

// forgot reports whether a partition was deleted and is forgotten.
func (l *longRun) forgot(p id.Partition) bool { return l.gone[p] == oracle.Never }
