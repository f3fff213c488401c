package simulation

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// words holds the unparsed words of a scenario line.
type words struct {
	scenario *Scenario
	names    map[string]bool // the broker aliases defined by earlier lines
	rest     []string
}

// next consumes a word, or returns "" at the end of the line.
func (w *words) next() string {
	if len(w.rest) == 0 {
		return ""
	}
	first := w.rest[0]
	w.rest = w.rest[1:]
	return first
}

// word consumes the next word if it equals wanted, and reports whether it did.
func (w *words) word(wanted string) bool {
	found := len(w.rest) > 0 && w.rest[0] == wanted
	if found {
		w.rest = w.rest[1:]
	}
	return found
}

// finish returns an error if words are left over, and adds the line's usage to any error.
func (w *words) finish(usage string, err error) error {
	if err == nil && len(w.rest) > 0 {
		err = fmt.Errorf("unexpected %q", strings.Join(w.rest, " "))
	}
	if err != nil {
		return fmt.Errorf("%w (usage: %s)", err, usage)
	}
	return nil
}

func (w *words) number(what string, low, high int) (int, error) {
	text := w.next()
	n, err := strconv.Atoi(text)
	if err != nil || n < low || n > high {
		return 0, fmt.Errorf("invalid value %q for %s: must be a number from %d to %d", text, what, low, high)
	}
	return n, nil
}

func (w *words) duration(what string, low time.Duration) (time.Duration, error) {
	text := w.next()
	d, err := time.ParseDuration(text)
	if err != nil || d < low || d > maxTime {
		return 0, fmt.Errorf("invalid value %q for %s: must be from %v to %v, such as 2s or 500ms",
			text, what, low, maxTime)
	}
	return d, nil
}

// plain reports whether a word is a valid topic name or broker alias.
func plain(name string) bool {
	return name != "" && len(name) <= 64 && name[0] >= 'a' && name[0] <= 'z' &&
		!strings.ContainsFunc(name, func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '-' })
}

// partition selects one or all partitions of a topic, written as orders/0 or orders.
type partition struct {
	topic  string
	number int // -1: all
}

func (w *words) partition() (partition, error) {
	name, number, one := strings.Cut(w.next(), "/")
	i := slices.IndexFunc(w.scenario.topics, func(t layout) bool { return t.name == name })
	if i < 0 {
		return partition{}, fmt.Errorf("unknown topic %q", name)
	}
	if !one {
		return partition{name, -1}, nil
	}
	n, err := strconv.Atoi(number)
	if count := w.scenario.topics[i].partitions; err != nil || n < 0 || n >= count {
		return partition{}, fmt.Errorf("topic %s has no partition %q: it has %d, numbered from 0", name, number, count)
	}
	return partition{name, n}, nil
}

// one parses a single partition. Without a number it is the topic's first.
func (w *words) one() (partition, error) {
	p, err := w.partition()
	p.number = max(p.number, 0)
	return p, err
}

// in lists the selected partitions.
func (p partition) in(s *script) []id.Partition {
	t := s.topics[p.topic]
	if p.number >= 0 {
		return []id.Partition{{Topic: t.ID, Number: int32(p.number)}}
	}
	var all []id.Partition
	for n := range t.Partitions {
		all = append(all, id.Partition{Topic: t.ID, Number: n})
	}
	return all
}

// brokerSelector resolves to brokers when a line's time has come.
type brokerSelector func(*script) ([]*Broker, error)

// broker parses a broker: a letter, the leader or a follower of the first topic's first partition,
// the catalog's leader, or an alias.
func (w *words) broker() (brokerSelector, error) {
	name := w.next()
	switch number := strings.Index(letters[:w.scenario.machines], name); {
	case len(name) == 1 && number >= 0:
		return func(s *script) ([]*Broker, error) { return s.world.cluster.brokers[number : number+1], nil }, nil
	case name == "leader" || name == "follower":
		if len(w.scenario.topics) == 0 {
			return nil, fmt.Errorf("cannot use %s: the scenario has no topic", name)
		}
		return func(s *script) ([]*Broker, error) { return s.role(name == "leader") }, nil
	case name == "catalog-leader":
		return func(s *script) ([]*Broker, error) { return s.leader(catalog.Partition()) }, nil
	case w.names[name]:
		return func(s *script) ([]*Broker, error) { return []*Broker{s.names[name]}, nil }, nil
	}
	return nil, fmt.Errorf(
		"unknown broker %q: must be %s, leader, follower, catalog-leader or a name defined earlier with `name`",
		name, strings.Join(strings.Split(letters[:w.scenario.machines], ""), " "))
}

const letters = "abcdefg"

// brokerList parses a comma-separated list of brokers, or "all".
func (w *words) brokerList() (brokerSelector, error) {
	if w.word("all") {
		return func(s *script) ([]*Broker, error) { return s.world.cluster.present(), nil }, nil
	}
	var each []brokerSelector
	for name := range strings.SplitSeq(w.next(), ",") {
		one, err := (&words{scenario: w.scenario, names: w.names, rest: []string{name}}).broker()
		if err != nil {
			return nil, err
		}
		each = append(each, one)
	}
	return func(s *script) ([]*Broker, error) {
		var all []*Broker
		for _, one := range each {
			found, err := one(s)
			if err != nil {
				return nil, err
			}
			all = append(all, found...)
		}
		return all, nil
	}, nil
}

// role returns the leader of the first topic's first partition, or its first running follower.
func (p *script) role(leads bool) ([]*Broker, error) {
	at := partition{p.Scenario.topics[0].name, 0}.in(p)[0]
	leader, err := p.leader(at)
	if err != nil || leads {
		return leader, err
	}
	for _, b := range p.world.cluster.brokers {
		if b != leader[0] && !b.instance.over && b.logs.of(at) != nil {
			return []*Broker{b}, nil
		}
	}
	return nil, fmt.Errorf("%s/0 has no follower", p.Scenario.topics[0].name)
}

func (p *script) leader(at id.Partition) ([]*Broker, error) {
	leader, _ := p.world.cluster.leads(at)
	if leader == nil {
		return nil, fmt.Errorf("%s has no leader", p.called(at))
	}
	return []*Broker{leader}, nil
}

// called returns a partition's name as a scenario writes it.
func (p *script) called(at id.Partition) string { return p.world.operator.catalog().Name(at) }

// of returns the newest log of a partition.
func (d *logRecorder) of(p id.Partition) *recordedLog {
	var newest *recordedLog
	for _, l := range d.logs { // any order: the highest id
		if l.partition == p && (newest == nil || l.replica > newest.replica) {
			newest = l
		}
	}
	return newest
}
