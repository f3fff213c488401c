package simulation

import (
	"fmt"
	"time"
	"troupe/simulation/oracle"
)

// Plan decides which of the faults and operations that a seed draws actually happen. Each is
// numbered within its kind or client when it is drawn, so it can be disabled by name or number
// without changing the draws. A run with nothing disabled is the seed's own. Disabling something
// gives another, equally deterministic run, in which the numbers after the first omission may refer
// to other events.
type Plan struct {
	Faults  // what happened
	choice  Choice
	drawn   [faultKinds]int
	turns   map[string]int // by client
	strikes []Strike
	now     func() time.Duration // nil if the times are not needed
}

// Choice selects which faults and operations of a seed are enabled. The zero value enables all.
type Choice struct {
	// Faults are the kinds that may happen.
	Faults FaultSet
	// Only selects faults of those kinds by number.
	Only Selection
	// Operations selects client operations under load, by client and number. Operations of the
	// other phases always happen.
	Operations Selection
}

// flags returns the choice as command-line flags, each preceded by a space.
func (c Choice) flags() string {
	text := ""
	for _, f := range []struct{ name, value string }{
		{"faults", c.Faults.String()}, {"only", c.Only.String()}, {"operations", c.Operations.String()},
	} {
		if f.value != selectAll {
			text += " --" + f.name + " " + ShellQuote(f.value)
		}
	}
	return text
}

// Strike is one injected fault.
type Strike struct {
	Fault  Fault
	Number int // among those of its kind
	At     time.Duration
	Where  string
}

// String returns the fault's time, name and location.
func (s Strike) String() string {
	return fmt.Sprintf("%s  %-22s %s", oracle.Moment(s.At), fmt.Sprintf("%v:%d", s.Fault, s.Number), s.Where)
}

// strike reports whether a drawn fault is enabled, and records it if so.
func (p *Plan) strike(kind Fault, where string) bool {
	p.drawn[kind]++
	n := p.drawn[kind]
	if !p.choice.Faults.Has(kind) || !p.choice.Only.has(kind.String(), n) {
		return false
	}
	p.count(kind)
	s := Strike{Fault: kind, Number: n, Where: where}
	if p.now != nil {
		s.At = p.now()
	}
	p.strikes = append(p.strikes, s)
	return true
}

// turn numbers a client's next operation and reports whether it is enabled.
func (p *Plan) turn(client string) bool {
	if p.turns == nil {
		p.turns = map[string]int{}
	}
	p.turns[client]++
	return p.choice.Operations.has(client, p.turns[client])
}

// struck lists the faults that happened, by kind and number.
func (p *Plan) struck() Selection {
	all := Selection{}
	for _, s := range p.strikes {
		all.add(s.Fault.String(), s.Number)
	}
	return all
}

// done lists the operations that were done.
func (p *Plan) done() Selection {
	all := Selection{}
	for client, turns := range p.turns { // any order: into a map
		for n := 1; n <= turns; n++ {
			if p.choice.Operations.has(client, n) {
				all.add(client, n)
			}
		}
	}
	return all
}
