package fault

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
	Faults Set
	// Only selects faults of those kinds by number.
	Only Selection
	// Operations selects client operations under load, by client and number. Operations of the
	// other phases always happen.
	Operations Selection
}

// Strike is one injected fault.
type Strike struct {
	Fault  Kind
	Number int // among those of its kind
	At     time.Duration
	Where  string
}

// String returns the fault's time, name and location.
func (s Strike) String() string {
	return fmt.Sprintf("%s  %-22s %s", oracle.Moment(s.At), fmt.Sprintf("%v:%d", s.Fault, s.Number), s.Where)
}

// NewPlan returns a plan that records the times of its faults. The zero Plan enables everything, without times.
func NewPlan(choice Choice, now func() time.Duration) *Plan { return &Plan{choice: choice, now: now} }

// Count counts a fault that follows from another one, and so cannot be disabled.
func (p *Plan) Count(kind Kind) { p.Faults[kind]++ }

// Strikes returns the faults that happened, in order.
func (p *Plan) Strikes() []Strike { return p.strikes }

// Strike reports whether a drawn fault is enabled, and records it if so.
func (p *Plan) Strike(kind Kind, where string) bool {
	p.drawn[kind]++
	n := p.drawn[kind]
	if !p.choice.Faults.Has(kind) || !(Part{kind.String(), n}).In(p.choice.Only) {
		return false
	}
	p.Faults[kind]++
	s := Strike{Fault: kind, Number: n, Where: where}
	if p.now != nil {
		s.At = p.now()
	}
	p.strikes = append(p.strikes, s)
	return true
}

// Turn numbers a client's next operation and reports whether it is enabled.
func (p *Plan) Turn(client string) bool {
	if p.turns == nil {
		p.turns = map[string]int{}
	}
	p.turns[client]++
	return (Part{client, p.turns[client]}).In(p.choice.Operations)
}

// Struck lists the faults that happened, by kind and number.
func (p *Plan) Struck() Selection {
	all := Selection{}
	for _, s := range p.strikes {
		Part{s.Fault.String(), s.Number}.AddTo(all)
	}
	return all
}

// Done lists the operations that were done.
func (p *Plan) Done() Selection {
	all := Selection{}
	for client, turns := range p.turns { // any order: into a map
		for n := 1; n <= turns; n++ {
			if (Part{client, n}).In(p.choice.Operations) {
				Part{client, n}.AddTo(all)
			}
		}
	}
	return all
}
