package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// outline is what is certain before a run about the effect of a scenario's lines so far. The parser
// uses it to reject a step that can never work, such as killing a broker twice. Where the effect
// depends on the run, as after "kill leader", the outline allows every outcome.
type outline struct {
	line    int                    // the number of the current line
	aliases map[string]string      // the key of each alias: a broker's name if that is known, or else the alias
	brokers map[string]brokerFacts // by key
	// produced and consumed are the partitions for which a client has been started.
	produced, consumed []partition
	unsure             bool // an invalid line may have started a client
}

// brokerFacts are the possible states of a broker.
type brokerFacts struct {
	states brokerStates
	since  int  // the line that last changed them; 0: none
	fixed  bool // the key is a broker's name, so no other fixed key refers to the same broker
	// unsettled is set if the state may change without a line, so that states is meaningless.
	unsettled bool
}

// allows reports whether the broker may be in one of the states.
func (f brokerFacts) allows(states brokerStates) bool { return f.unsettled || f.states&states != 0 }

// brokerStates is a set of a broker's states.
type brokerStates uint8

const (
	stateRunning brokerStates = 1 << iota
	statePaused
	stateDown
	stateAbsent // not in the cluster

	statesAlive   = stateRunning | statePaused
	statesPresent = statesAlive | stateDown
	statesAny     = statesPresent | stateAbsent
)

// String describes the set as a complement of "is".
func (s brokerStates) String() string {
	var names []string
	for i, name := range []string{"running", "paused", "down", "not in the cluster"} {
		if s&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, " or ")
}

// transition is the effect of an action on each of its brokers.
type transition struct {
	from brokerStates // in which the action is possible; 0 if it has no requirement and no effect
	to   brokerStates // 0: unchanged
}

// stateError is the error for an action that is impossible in a broker's state.
type stateError struct{ reason string }

func (e *stateError) Error() string { return e.reason }

func stateErrorf(format string, arguments ...any) error {
	return &stateError{fmt.Sprintf(format, arguments...)}
}

// The keys of brokers that have no entry in an outline. No alias can equal them.
const (
	unknownBroker = "?"
	everyBroker   = "*"
)

// brokerKey returns the key of a broker that is known by number. No alias can equal it.
func brokerKey(number int) string { return letters[number : number+1] }

func newOutline(s *Scenario) *outline {
	o := &outline{aliases: map[string]string{}, brokers: map[string]brokerFacts{}}
	for number := range letters {
		facts := brokerFacts{states: stateRunning, fixed: true}
		if number >= s.brokers {
			facts.states = stateAbsent
		}
		o.brokers[brokerKey(number)] = facts
	}
	return o
}

func (o *outline) clone() *outline {
	c := *o
	c.aliases, c.brokers = maps.Clone(o.aliases), maps.Clone(o.brokers)
	c.produced, c.consumed = slices.Clone(o.produced), slices.Clone(o.consumed)
	return &c
}

// forget allows every state of the brokers, and if clients is set, every client too.
func (o *outline) forget(clients bool) {
	o.unsure = o.unsure || clients
	for key, facts := range o.brokers { // any order: the entries are independent
		facts.states = statesAny
		o.brokers[key] = facts
	}
}

// name defines an alias for the broker with a key.
func (o *outline) name(alias, key string) {
	if key == unknownBroker {
		key = fmt.Sprintf("%s %d %d", alias, o.line, len(o.brokers)) // an alias can be redefined
		facts := brokerFacts{states: statesAny}
		for _, other := range o.brokers { // any order: a disjunction
			facts.unsettled = facts.unsettled || other.unsettled
		}
		o.brokers[key] = facts
	}
	o.aliases[alias] = key
}

// apply records an action on a broker, or returns a *stateError if it is impossible.
func (o *outline) apply(verb, key string, t transition) error {
	if key == everyBroker {
		return o.applyToAll(verb, t)
	}
	target, known := o.brokers[key]
	if known && !target.allows(t.from) {
		name, _, _ := strings.Cut(key, " ")
		if target.fixed {
			name = "broker-" + key
		}
		since := ""
		if target.since > 0 {
			since = fmt.Sprintf(" since line %d", target.since)
		}
		return stateErrorf("%s is %v%s, but %s needs a broker that is %v", name, target.states, since, verb, t.from)
	}
	if t.to == 0 {
		return nil
	}
	for other, facts := range o.brokers { // any order: the entries are independent
		switch {
		case other == key:
			facts.states, facts.since = t.to, o.line
		case !(facts.fixed && target.fixed) && facts.allows(t.from): // it may be the same broker
			facts.states |= t.to
		}
		o.brokers[other] = facts
	}
	return nil
}

// applyToAll records an action on all brokers for which it is possible. There must be one.
func (o *outline) applyToAll(verb string, t transition) error {
	possible := false
	for key, facts := range o.brokers { // any order: the entries are independent
		if from := t.from & statesPresent; facts.allows(from) {
			possible = true
			if t.to != 0 {
				facts.states, facts.since = facts.states&^from|t.to, o.line
				o.brokers[key] = facts
			}
		}
	}
	if !possible {
		return stateErrorf("%s needs a broker that is %v, and there is none", verb, t.from)
	}
	return nil
}

// unsettle allows every state of a broker from now on, because it will change at an unknown time.
func (o *outline) unsettle(key string) {
	target := o.brokers[key]
	for other, facts := range o.brokers { // any order: the entries are independent
		if other == key || !(facts.fixed && target.fixed) {
			facts.unsettled = true
			o.brokers[other] = facts
		}
	}
}

// needProducer returns an error unless an earlier line writes to one of the partitions.
func (o *outline) needProducer(where partition) error {
	if o.unsure || slices.ContainsFunc(o.produced, where.overlaps) {
		return nil
	}
	return fmt.Errorf("this expectation checks nothing: no earlier line produces to %s", where.topic)
}

// needConsumer returns an error unless an earlier line reads one of the partitions.
func (o *outline) needConsumer(where partition) error {
	if o.unsure || slices.ContainsFunc(o.consumed, where.overlaps) {
		return nil
	}
	return fmt.Errorf("no earlier line consumes %s", where.topic)
}
