package simulation

import (
	"errors"
	"maps"
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// scenarioTiering has the settings of a scenario's tiered topics.
var scenarioTiering = map[string]string{catalog.RemoteStorageEnable: "true", localMillis: "1000", "segment.ms": "500"}

// tiering returns TieringAlways if a topic is tiered, and otherwise TieringNever.
func (s *Scenario) tiering() TieringMode {
	if slices.ContainsFunc(s.topics, func(t layout) bool { return t.tiered }) {
		return TieringAlways
	}
	return TieringNever
}

// checkTiered reports why a topic cannot be tiered, if it is.
func (s *Scenario) checkTiered(t *layout) error {
	switch {
	case t.tiered && t.compacted:
		return errors.New("a topic cannot be both compacted and tiered")
	case t.tiered && s.hosted:
		return errors.New("a tiered topic needs the built-in clients, which run only with `troupe-sim --scenario`")
	}
	return nil
}

// setBucket gives the cluster a bucket if a topic needs one, and reports whether that succeeded.
func (p *script) setBucket() bool {
	c := p.world.tiering
	c.scripted = map[string]bool{}
	for _, t := range p.Scenario.topics {
		c.scripted[t.name] = t.tiered
	}
	c.setBucket()
	return p.tiering() == TieringNever || p.world.reach("setup", c.hasBucket)
}

// lossy parses the word that allows a recovery to lose committed entries.
func (w *words) lossy(topic string) (bool, error) {
	if !w.word("lossy") {
		return false, nil
	}
	if !slices.ContainsFunc(w.scenario.topics, func(t layout) bool { return t.name == topic && t.tiered }) {
		return false, errors.New("a lossy recovery is simulated only for a tiered topic")
	}
	w.scenario.needsFiles = true // the twin has no gaps
	return true, nil
}

// inherited makes the history of a partition continue from the first checkpoint of a recovered
// replica, whose tier state may be older than the committed one.
func (c *tieringChecker) inherited(p id.Partition, initial *partitions.Checkpoint) {
	g, h := c.world.replicas.group(p), c.history(p)
	if h == nil || !g.inheriting || initial == nil {
		return
	}
	h.tier.commits = slices.DeleteFunc(h.tier.commits, func(commit tierCommit) bool {
		return commit.Name.Compare(initial.Tier.Name) > 0
	})
}

// loseTail drops the committed entries that the survivor of a lossy recovery lacks from all
// histories, with all that clients have seen of them. The invariants still apply to the rest, which
// includes all records in the bucket.
func (w *World) loseTail(survivor *recordedLog) {
	p, last := survivor.partition, survivor.first+id.Index(len(survivor.terms))-1
	g, h := w.replicas.group(p), w.tiering.history(p)
	for i := min(last, id.Index(len(g.committed))); i >= survivor.first && g.term(i) != survivor.term(i); i-- {
		last = i - 1
	}
	if h == nil || last >= id.Index(len(g.committed)) {
		return
	}
	h.tier.rescued = h.tiered().End
	g.committed, g.applied, g.next, g.time = g.committed[:last], last, -1, 0
	g.written = slices.DeleteFunc(g.written, func(b written) bool { return b.index > last })
	maps.DeleteFunc(g.sequences, func(_ sequence, i id.Index) bool { return i > last })
	h.index = min(h.index, last)
	if i := slices.IndexFunc(h.origins, func(o origin) bool { return o.entry.Index > last }); i >= 0 &&
		h.below(h.tier.rescued) < len(h.Records) {
		i = max(i, h.below(h.tier.rescued))
		h.next, h.Records, h.origins = h.Records[i].Offset, h.Records[:i], h.origins[:i]
	}
	lost := func(of id.Partition, end id.Offset) bool { return of == p && end > h.next }
	all := &w.history
	all.Sends = slices.DeleteFunc(all.Sends, func(s *oracle.Send) bool { return lost(s.Partition, s.Base+1) })
	all.Polls = slices.DeleteFunc(all.Polls, func(r *oracle.Poll) bool { return lost(r.Partition, r.HighWatermark) })
	all.Lists = slices.DeleteFunc(all.Lists, func(l *oracle.List) bool { return lost(l.Partition, l.Latest) })
	w.trace.Event("tiering", "lost", "%v loses the entries after %d, and the records from offset %d on", p, last, h.next)
}
