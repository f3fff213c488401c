package simulation

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/spelling"
	"troupe/simulation/oracle"
)

// condition is called when a line's time has come. It returns a check, which returns "" while the
// condition holds and otherwise the reason.
type condition func(*script) (func() string, error)

// expectation defines the syntax of a condition.
type expectation struct {
	usage, meaning string
	read           func(*words) (condition, error)
	role           role
}

// conditions lists what an expect line can require.
var conditions = map[string]expectation{
	"leader": {"leader TOPIC[/PARTITION] [is [not] BROKER]", "the partition (default 0) has a leader",
		(*words).leading, roleCheck},
	"writes": {"writes TOPIC[/PARTITION] within DURATION", "each partition acknowledges a new batch",
		func(w *words) (condition, error) { return w.writing(true) }, roleCheck},
	"no-write": {"no-write TOPIC[/PARTITION] for DURATION", "no partition acknowledges a new batch",
		func(w *words) (condition, error) { return w.writing(false) }, roleEffect},
	"consumed": {"consumed TOPIC[/PARTITION]", "a consumer has read all records acknowledged so far, and at least one",
		(*words).consumed, roleCheck},
	"holds": {"holds BROKER TOPIC[/PARTITION]", "the broker is a voter and has applied everything committed so far",
		(*words).holding, roleCheck},
	"compacted": {"compacted BROKER TOPIC[/PARTITION]", "the broker has compacted all records committed so far",
		(*words).compacted, roleCheck},
	"replicas": {"replicas TOPIC[/PARTITION] on BROKER[,BROKER]", "exactly these brokers have the replicas",
		(*words).placed, roleEffect},
	"balanced": {"balanced", "no reassignment is running or planned", (*words).balanced, roleCheck},
	"empty":    {"empty BROKER[,BROKER]", "the broker has no replicas", (*words).emptied, roleEffect},
	"gone":     {"gone BROKER[,BROKER]", "the broker has been decommissioned", (*words).departed, roleEffect},
	"up":       {"up (BROKER[,BROKER]|all)", "the broker is running and ready", (*words).allUp, roleCheck},
	"mark": {"mark NAME", "a recovery path has been reached since 0s; --verbose lists the names",
		(*words).marked, roleEffect},
}

// minSilence is the shortest time for which no-write checks anything: a write takes a while even
// in a healthy cluster.
const minSilence = 100 * time.Millisecond

// timing parses how long a condition may take to come true, or how long it must hold.
func (w *words) timing(name string) (within, during time.Duration, err error) {
	if w.word("within", "in") {
		within, err = w.duration("timeout", 0)
	} else if w.word("for") {
		during, err = w.duration("duration", 0)
	}
	switch {
	case err != nil || len(w.rest) > 0:
	case name == "no-write" && during < minSilence:
		err = fmt.Errorf("this expectation checks nothing without \"for DURATION\" of at least %v", minSilence)
	case name == "writes" && within == 0:
		err = errors.New("missing \"within DURATION\": a write takes time")
	}
	return within, during, err
}

// expecting parses a condition that must hold immediately, within a timeout, or for a duration.
func (w *words) expecting() (action, error) {
	name := canonical(w.keyword(), conditionSynonyms)
	c, ok := conditions[name]
	if !ok {
		return nil, unknownWord("condition", name, conditions)
	}
	w.role = c.role
	cond, err := c.read(w)
	var within, during time.Duration
	if err == nil {
		within, during, err = w.timing(name)
	}
	usage := "expect " + c.usage
	if !strings.HasSuffix(usage, "DURATION") {
		usage += " [(within|for) DURATION]"
	}
	err = w.finish(usage, err)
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
			return &unmetError{why}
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
		w.role = roleEffect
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

// writing sends a batch to each partition. It expects all of them to be acknowledged if wanted is
// set, and otherwise no new batch of any producer, since its own may never get a producer ID.
func (w *words) writing(wanted bool) (condition, error) {
	where, err := w.partition()
	err = cmp.Or(w.builtInClients(), err)
	if wanted {
		w.outline.produced = append(w.outline.produced, where)
	}
	return func(p *script) (func() string, error) {
		prober, made, all := p.probing(), len(p.world.history.Sends), where.in(p)
		prober.ready(func() {
			for _, s := range p.streams(prober, where) {
				s.send()
			}
		})
		return func() string {
			acknowledged := 0
			for _, b := range p.world.history.Sends[made:] {
				counts := b.Client == prober.number || !wanted && slices.Contains(all, b.Partition)
				if counts && b.Outcome == oracle.OutcomeAcknowledged {
					acknowledged++
				}
			}
			switch {
			case wanted && acknowledged < len(all):
				return fmt.Sprintf("%d of %d new batches were acknowledged; %s", acknowledged, len(all), p.world.describe())
			case !wanted && acknowledged > 0:
				return "a new batch was acknowledged; " + p.world.describe()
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

// consumed expects some consumer to have read everything that is acknowledged by now, and at
// least one record.
func (w *words) consumed() (condition, error) {
	where, err := w.partition()
	err = cmp.Or(w.builtInClients(), err, w.outline.needProducer(where), w.outline.needConsumer(where))
	return func(p *script) (func() string, error) {
		ends := map[id.Partition]id.Offset{}
		for _, b := range p.world.history.Sends {
			if b.Outcome == oracle.OutcomeAcknowledged && b.Base >= 0 {
				ends[b.Partition] = max(ends[b.Partition], b.Base+id.Offset(len(b.Values)))
			}
		}
		return func() string {
			why := "no record of " + where.topic + " has been consumed"
			for _, at := range where.in(p) {
				next := p.read(at)
				if next < ends[at] {
					return fmt.Sprintf("%s is consumed up to offset %d, but writes are acknowledged up to offset %d",
						p.called(at), next, ends[at])
				}
				if next > 0 {
					why = ""
				}
			}
			return why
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
					return fmt.Sprintf("%s is not a voter of %s", b.name, p.called(at))
				}
				if l := b.logs.of(at); l == nil || l.raft.Applied < committed[at] {
					return fmt.Sprintf("%s has not applied entry %d of %s", b.name, committed[at], p.called(at))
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
	name := w.keyword()
	i := slices.Index(markNames[:], name)
	var err error
	if i < 0 {
		err = spelling.Suggest(fmt.Errorf("unknown mark %q", name), catalog.Nearest(name, markNames[:]), "")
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
