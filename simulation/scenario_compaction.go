package simulation

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// scenarioCompaction is the compaction of a scenario's compacted topics.
var scenarioCompaction = requestedCompaction{
	keys: 32, policy: policyCompact, deleteRetention: 3 * time.Second, segmentAge: 500 * time.Millisecond,
	maxLag: 2 * time.Second, dirtyRatio: 0.2,
}

// compaction returns CompactionAlways if a topic is compacted, and otherwise CompactionNever.
func (s *Scenario) compaction() CompactionMode {
	if slices.ContainsFunc(s.topics, func(t layout) bool { return t.compacted }) {
		return CompactionAlways
	}
	return CompactionNever
}

// compactedTopic reads the name of a compacted topic.
func (w *words) compactedTopic() (string, error) {
	name := w.next()
	if !slices.ContainsFunc(w.scenario.topics, func(t layout) bool { return t.name == name && t.compacted }) {
		return "", fmt.Errorf("no compacted topic is named %q", name)
	}
	return name, nil
}

// restoring parses a line that starts a client that repeatedly reads a topic into a table.
func (w *words) restoring() (action, error) {
	name, err := w.compactedTopic()
	err = cmp.Or(w.builtInClients(), err)
	w.outline.consumed = append(w.outline.consumed, partition{name, -1})
	return func(p *script) error {
		c := newConsumer(p.world, len(p.world.consumers))
		p.world.consumers = append(p.world.consumers, c)
		(&tableReader{Consumer: c, topics: []*Topic{p.topics[name]}}).next()
		return nil
	}, err
}

// switching parses a line that turns compaction on or off, and waits until a broker has
// acknowledged that.
func (w *words) switching() (action, error) {
	name, err := w.compactedTopic()
	on := w.word(policyCompact)
	if err == nil && !on && !w.word(policyDelete) {
		err = errors.New(`expected "compact" or "delete"`)
	}
	return func(p *script) error {
		admin := p.world.compactionAdmin()
		return p.retry("set the policy", func(done func(bool)) { admin.setPolicy(p.topics[name], on, done) })
	}, err
}

// retry repeats an attempt until it succeeds. An attempt may never complete.
func (p *script) retry(what string, attempt func(done func(ok bool))) error {
	succeeded := false
	for range scenarioTimeout / time.Second {
		attempt(func(ok bool) { succeeded = succeeded || ok })
		if p.wait(time.Second, func() bool { return succeeded }) || p.world.over() {
			return nil
		}
	}
	return p.stuck(what)
}

// recovering parses a line that recovers a partition that has lost its majority, from the replica
// on one broker. Unless the line says "lossy", that replica must have every committed entry.
func (w *words) recovering() (action, error) {
	where, err := w.one()
	if err != nil {
		return nil, err
	}
	if !w.word("from") {
		return nil, errors.New(`missing "from BROKER"`)
	}
	selector, err := w.broker()
	if err != nil {
		return nil, err
	}
	lossy, err := w.lossy(where.topic)
	return func(p *script) error {
		found, err := selector(p)
		if err != nil {
			return err
		}
		b, at := found[0], where.in(p)[0]
		if !b.Up() || b.logs.of(at) == nil {
			return fmt.Errorf("%s is not running a replica of %s", b.name, p.called(at))
		}
		if lossy {
			p.world.loseTail(b.logs.of(at))
		}
		if !p.world.replicas.recovering(b.logs.of(at)) {
			return fmt.Errorf("%s does not have all committed entries of %s", b.name, p.called(at))
		}
		return p.retry("recover "+p.called(at), func(done func(bool)) {
			b.node.Router().Recover(at, b.identity, func(_ *catalog.Topic, err error) { done(err == nil) })
		})
	}, err
}

// recovering prepares for a new replica that copies the survivor's log and then adds entries of its
// own. It reports whether the survivor has all committed entries.
func (l *ReplicaChecker) recovering(survivor *recordedLog) bool {
	g, last := l.group(survivor.partition), survivor.first+id.Index(len(survivor.terms))-1
	if last < id.Index(len(g.committed)) {
		return false
	}
	g.inheriting = true
	// The new replica replaces configuration and tier entries with empty ones.
	maps.DeleteFunc(g.entries, func(key entryKey, e entrySum) bool {
		return key.index > last || e.kind == partitions.EntryConfiguration || e.kind == partitions.EntryTier
	})
	return true
}

// compacted expects a broker to have compacted everything that is committed by now.
func (w *words) compacted() (condition, error) {
	selector, err := w.broker()
	if err != nil {
		return nil, err
	}
	where, err := w.one()
	if err == nil {
		_, err = (&words{scenario: w.scenario, rest: []string{where.topic}}).compactedTopic()
	}
	if err == nil && !w.scenario.hosted {
		err = w.outline.needProducer(where)
	}
	return func(p *script) (func() string, error) {
		found, err := selector(p)
		if err != nil {
			return nil, err
		}
		b, at := found[0], where.in(p)[0]
		h := p.world.compaction.histories[at]
		if h == nil || h.next == 0 {
			return nil, fmt.Errorf("this expectation checks nothing: %s has no records with keys yet", p.called(at))
		}
		next := h.next
		return func() string {
			if l := b.logs.of(at); !b.Up() || l == nil || l.manifest().Through < next {
				return fmt.Sprintf("%s has not compacted %s through offset %d", b.name, p.called(at), next)
			}
			return ""
		}, nil
	}, err
}
