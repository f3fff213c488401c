package simulation

import (
	"maps"
	"slices"
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/tier"
	"troupe/simulation/internal/engine"
)

// This file has what each checker forgets in a long run. See longRun.review.

// fronts returns the lowest first entry of each partition's logs that were used since a time.
func (l *ReplicaChecker) fronts(since time.Duration) map[id.Partition]id.Index {
	fronts := map[id.Partition]id.Index{}
	for _, c := range l.replicas { // any order: the lowest counts
		if front, known := fronts[c.partition]; c.used >= since && (!known || c.first < front) {
			fronts[c.partition] = c.first
		}
	}
	return fronts
}

// forgetBelow drops the entries that precede both the front of all logs and the log start offset,
// except for the last such batch. It returns that batch's offset, or 0. The terms of all entries stay.
func (g *group) forgetBelow(front id.Index, start id.Offset) (horizon id.Offset) {
	internal := g.partition.Topic < catalog.FirstUserTopic // its logs drop only deleted records
	for i := g.forgotten; i < front && i <= id.Index(len(g.committed)); i++ {
		if e := g.entries[entryKey{i, g.term(i)}]; e.batch {
			if e.header.NextOffset() > start && !internal {
				break
			}
			g.forgotten, horizon = i, e.header.BaseOffset
		}
	}
	g.entries = without(g.entries, func(k entryKey, _ entrySum) bool { return k.index < g.forgotten })
	g.appending = without(g.appending, func(a attempt, _ time.Duration) bool { return a.index < g.forgotten })
	for len(g.starts) > 0 && g.starts[0].Index < g.forgotten {
		g.starts = g.starts[1:]
	}
	g.sequences = without(g.sequences, func(s sequence, i id.Index) bool {
		if i >= g.forgotten {
			return false
		}
		writer := sequence{producer: s.producer, epoch: s.epoch}
		g.passed[writer] = max(g.passed[writer], s.first+1)
		return true
	})
	for len(g.written) > 0 && g.written[0].index < g.forgotten {
		g.producers.apply(&g.written[0])
		g.written = g.written[1:]
	}
	return horizon
}

// forgetEntries drops all entries of a deleted partition.
func (g *group) forgetEntries() {
	g.entries, g.sequences = map[entryKey]entrySum{}, map[sequence]id.Index{}
	g.appending, g.starts, g.written, g.gaps = nil, nil, nil, true
}

// without is like maps.DeleteFunc, but returns a new map, because a map never shrinks.
func without[K comparable, V any](m map[K]V, drop func(K, V) bool) map[K]V {
	before := len(m)
	if maps.DeleteFunc(m, drop); len(m) == before {
		return m
	}
	kept := make(map[K]V, len(m))
	maps.Copy(kept, m)
	return kept
}

// forgetBelow drops the records below an offset, and what concerns the entries before front.
func (h *keyedHistory) forgetBelow(front id.Index, horizon id.Offset) {
	if h == nil || h.Unknown {
		return
	}
	clear(h.verified)
	maps.DeleteFunc(h.pending, func(k entryKey, _ *proposal) bool { return k.index <= h.index })
	h.tier.commits = slices.Delete(h.tier.commits, 0, max(0, len(h.tier.commits)-2))
	if t := h.transactions; t != nil {
		t.stable = without(t.stable, func(i id.Index, _ id.Offset) bool { return i+1 < front })
	}
	n := h.below(horizon)
	h.forgotten, h.Records, h.origins = horizon, slices.Clone(h.Records[n:]), slices.Clone(h.origins[n:])
	h.newest = without(h.newest, func(_ string, i int) bool { return i < n })
	for key := range h.newest { // any order: the keys are independent
		h.newest[key] -= n
	}
}

// forgetAll drops the history of a deleted partition.
func (h *keyedHistory) forgetAll() {
	if h == nil {
		return
	}
	h.Unknown, h.Records, h.origins, h.newest, h.verified = true, nil, nil, nil, nil
	h.pending = map[entryKey]*proposal{}
	h.tier.commits = slices.Delete(h.tier.commits, 0, max(0, len(h.tier.commits)-1))
	if h.transactions != nil {
		h.transactions = &transactionLog{}
	}
}

// forgetStates drops the states after entries that no replica can apply again.
func (x *queueWorkload) forgetStates(fronts map[id.Partition]id.Index) {
	x.states = without(x.states, func(e appliedEntry, _ queueTableCopy) bool {
		return e.index+1 < fronts[e.partition] || x.world.long.forgot(e.partition)
	})
}

// forgetDeleted drops the bytes of the objects that were put before a time and do not exist. Their
// keys stay, so that they cannot be used again. It also drops the listers that have ended.
func (s *objectStore) forgetDeleted(old time.Duration) {
	for prefix, listers := range s.listers { // any order: the prefixes are independent
		if slices.ContainsFunc(listers, func(l *engine.Life) bool { return l.Over() }) {
			s.listers[prefix] = []*engine.Life{engine.Ended()} // the real one may hold its broker's steps
		}
	}
	for key, at := range s.putAt { // any order: the objects are independent
		if _, exists := s.objects[key]; !exists && at < old && !tier.IsOwnerKey(key) {
			s.written[key] = nil
			delete(s.putAt, key)
			delete(s.created, key)
			delete(s.world.tiering.listed, key)
		}
	}
}

// forget checks the queues' histories, and drops the records below their partitions' horizons.
func (x *queueWorkload) forget(horizons map[id.Partition]id.Offset) {
	for _, log := range x.logs {
		if len(log.Deliveries)+len(log.Acks)+len(log.Letters) > 0 {
			x.world.violate(x.checkLog(log))
		}
		log.Forget(horizons[log.partition])
	}
}

// forget checks the acknowledged batches below their partitions' horizons, and drops them. A batch
// that is written again then counts as invented.
func (x *transactionWorkload) forget(horizons map[id.Partition]id.Offset) {
	x.sent = slices.DeleteFunc(x.sent, func(b *sentBatch) bool {
		below := b.loggedAt >= 0 && b.loggedAt < horizons[b.partition] && (b.ackedAt < 0 || b.ackedAt == b.loggedAt)
		if !below && !x.world.long.forgot(b.partition) {
			return false
		}
		delete(x.batches, string(b.bytes[batch.HeaderSize:]))
		for _, v := range b.values {
			delete(x.copies, v)
		}
		return true
	})
}
