package simulation

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// condition is called when a line's time has come. It returns a check, which returns "" while the
// condition holds and otherwise the reason.
type condition func(*script) (func() string, error)

// conditions lists what an expect line can require.
var conditions = map[string]struct {
	usage string
	read  func(*words) (condition, error)
}{
	"leader":    {"leader TOPIC[/PARTITION] [is [not] BROKER]", (*words).leading},
	"writes":    {"writes TOPIC[/PARTITION]", func(w *words) (condition, error) { return w.writing(true) }},
	"no-write":  {"no-write TOPIC[/PARTITION]", func(w *words) (condition, error) { return w.writing(false) }},
	"consumed":  {"consumed TOPIC[/PARTITION]", (*words).consumed},
	"holds":     {"holds BROKER TOPIC[/PARTITION]", (*words).holding},
	"compacted": {"compacted BROKER TOPIC[/PARTITION]", (*words).compacted},
	"replicas":  {"replicas TOPIC[/PARTITION] on BROKER[,BROKER]", (*words).placed},
	"balanced":  {"balanced", (*words).balanced},
	"empty":     {"empty BROKER[,BROKER]", (*words).emptied},
	"gone":      {"gone BROKER[,BROKER]", (*words).departed},
	"up":        {"up (BROKER[,BROKER]|all)", (*words).allUp},
	"mark":      {"mark NAME", (*words).marked},
}

// expecting parses a condition that must hold immediately, within a timeout, or for a duration.
func (w *words) expecting() (action, error) {
	name := w.next()
	c, ok := conditions[name]
	if !ok {
		return nil, fmt.Errorf("unknown condition %q (closest match: %s)",
			name, catalog.Nearest(name, slices.Sorted(maps.Keys(conditions))))
	}
	cond, err := c.read(w)
	if err != nil {
		return nil, fmt.Errorf("%w (usage: expect %s)", err, c.usage)
	}
	var within, during time.Duration
	if w.word("within") {
		within, err = w.duration("timeout", 0)
	} else if w.word("for") {
		during, err = w.duration("duration", 0)
	}
	return func(p *script) error {
		missing, err := cond(p)
		if err != nil {
			return err
		}
		if during > 0 {
			p.wait(during, func() bool { return missing() != "" })
		} else {
			p.wait(within, func() bool { return missing() == "" })
		}
		if why := missing(); why != "" && !p.world.over() {
			return errors.New(why)
		}
		return nil
	}, err
}

func (w *words) leading() (condition, error) {
	where, err := w.one()
	if err != nil {
		return nil, err
	}
	var selector brokerSelector
	is := w.word("is")
	not := is && w.word("not")
	if is {
		selector, err = w.broker()
	}
	return func(p *script) (func() string, error) {
		var wanted *Broker
		if selector != nil {
			found, err := selector(p)
			if err != nil {
				return nil, err
			}
			wanted = found[0]
		}
		return func() string {
			switch leader, _ := p.world.cluster.leads(where.in(p)[0]); {
			case leader == nil:
				return "the partition has no leader"
			case wanted != nil && (leader == wanted) == not:
				return leader.name + " is the leader"
			}
			return ""
		}, nil
	}, err
}

// writing sends a batch to each partition, and expects all of them (if wanted) or none to be
// acknowledged.
func (w *words) writing(wanted bool) (condition, error) {
	where, err := w.partition()
	return func(p *script) (func() string, error) {
		prober := p.probing()
		made := len(p.world.history.Sends)
		sent := false
		prober.ready(func() {
			made, sent = len(p.world.history.Sends), true
			for _, s := range p.streams(prober, where) {
				s.send()
			}
		})
		return func() string {
			acknowledged, all := 0, len(where.in(p))
			for _, b := range p.world.history.Sends[made:] {
				if sent && b.Client == prober.number && b.Outcome == oracle.OutcomeAcknowledged {
					acknowledged++
				}
			}
			if wanted && acknowledged < all || !wanted && acknowledged > 0 {
				return fmt.Sprintf("%d of %d new batches were acknowledged: %s",
					acknowledged, all, p.world.describe())
			}
			return ""
		}, nil
	}, err
}

// probing returns a new producer for an expectation. Each has its own, so that a blocked one does
// not delay the next.
func (p *script) probing() *Producer {
	prober := newProducer(p.world, len(p.world.producers), producingIdempotent)
	p.world.producers = append(p.world.producers, prober)
	return prober
}

// consumed expects some consumer to have read everything that is acknowledged by now.
func (w *words) consumed() (condition, error) {
	where, err := w.partition()
	return func(p *script) (func() string, error) {
		ends := map[id.Partition]id.Offset{}
		for _, b := range p.world.history.Sends {
			if b.Outcome == oracle.OutcomeAcknowledged && b.Base >= 0 {
				ends[b.Partition] = max(ends[b.Partition], b.Base+id.Offset(len(b.Values)))
			}
		}
		return func() string {
			for _, at := range where.in(p) {
				if next := p.read(at); next < ends[at] {
					return fmt.Sprintf("%v is consumed up to offset %d, but writes are acknowledged up to offset %d", at, next, ends[at])
				}
			}
			return ""
		}, nil
	}, err
}

// read returns the highest position of any consumer in a partition.
func (p *script) read(at id.Partition) id.Offset {
	var highest id.Offset
	for _, c := range p.world.consumers {
		for _, position := range c.positions {
			if position.partition() == at {
				highest = max(highest, position.next)
			}
		}
	}
	return highest
}

// holding expects a broker to be a voter of partitions, and to have applied everything that is committed by now.
func (w *words) holding() (condition, error) {
	selector, err := w.broker()
	if err != nil {
		return nil, err
	}
	where, err := w.partition()
	return func(p *script) (func() string, error) {
		found, err := selector(p)
		if err != nil {
			return nil, err
		}
		b, committed := found[0], map[id.Partition]id.Index{}
		for _, at := range where.in(p) {
			committed[at] = id.Index(len(p.world.replicas.group(at).committed))
		}
		return func() string {
			for _, at := range where.in(p) {
				votes := slices.ContainsFunc(p.world.cluster.voters(at), func(m partitions.Placed) bool { return m.Node == b.identity })
				if !votes {
					return fmt.Sprintf("%s is not a voter of %v", b.name, at)
				}
				if l := b.logs.of(at); l == nil || l.raft.Applied < committed[at] {
					return fmt.Sprintf("%s has not applied entry %d of %v", b.name, committed[at], at)
				}
			}
			return ""
		}, nil
	}, err
}

func (w *words) allUp() (condition, error) {
	return w.eachIs(func(_ *script, b *Broker) string {
		if !b.Up() {
			return b.describe()
		}
		return ""
	})
}

// eachIs parses a list of brokers and applies a check to each. The check returns "" or the reason
// for its failure.
func (w *words) eachIs(missing func(*script, *Broker) string) (condition, error) {
	selector, err := w.brokerList()
	return func(p *script) (func() string, error) {
		all, err := selector(p)
		return func() string {
			for _, b := range all {
				if why := missing(p, b); why != "" {
					return why
				}
			}
			return ""
		}, err
	}, err
}

// marked expects a mark to have been reached since the scenario started.
func (w *words) marked() (condition, error) {
	name := w.next()
	i := slices.Index(markNames[:], name)
	var err error
	if i < 0 {
		err = fmt.Errorf("unknown mark %q (closest match: %s): must be one of %s",
			name, catalog.Nearest(name, markNames[:]), strings.Join(markNames[:], " "))
	}
	return func(p *script) (func() string, error) {
		return func() string {
			if p.world.marks[i] == p.marks[i] {
				return "the simulation did not reach the marked code path"
			}
			return ""
		}, nil
	}, err
}
