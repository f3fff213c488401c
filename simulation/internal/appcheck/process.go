package appcheck

import (
	"fmt"
	"slices"

	"troupe/partitions/id"
)

// A Process is one instance of a program, from its start until it crashes or exits.
type Process struct {
	// Service marks a program that is expected to work for as long as it runs.
	Service bool
	// CutShort is set once a crash has prevented one of its effects. Its further reports may not be true.
	CutShort bool

	checker *Checker
	name    string // shared by all instances
	ended   instant
	crashed bool
	// restarts is set if it has ended and another instance will follow.
	restarts bool
	// received is when it got its first record from a broker.
	received instant
	// disturbed is when its first network fault began.
	disturbed instant
	// affected is set by its first effect.
	affected bool

	producer  producer
	positions map[*partitionLog]*position
	// groups has an entry for each group or queue that it has used: when it left, unless it has not.
	groups map[*group]instant
	// transactions has its transactional ids, each with its open transaction or nil.
	transactions map[string]*transaction
	// recent is the work that it has reported since it last began or ended a transactional session
	// or a transaction. Commits keep slices of it, so its elements are never overwritten.
	recent []*work
}

// Start records that an instance of a program starts.
func (c *Checker) Start(name string) *Process {
	p := &Process{
		checker: c, name: name, positions: map[*partitionLog]*position{},
		groups: map[*group]instant{}, transactions: map[string]*transaction{},
		producer: producer{rejected: map[*partitionLog][]*send{}},
	}
	c.processes = append(c.processes, p)
	return p
}

// Crash records that the process was killed.
func (p *Process) Crash() {
	if p.running() {
		p.ended, p.crashed, p.restarts = p.checker.now(), true, true
	}
}

// Exit records that the process has finished by itself.
func (p *Process) Exit() {
	if p.running() {
		p.ended = p.checker.now()
	}
}

// ExitForRestart records that the process has ended by itself, and that its supervisor will start it
// again. Its groups must still catch up, and the next instance may end its transactions.
func (p *Process) ExitForRestart() {
	if p.running() {
		p.ended, p.restarts = p.checker.now(), true
	}
}

// Disturbed records that a network fault of the process begins or ends. Requests that it has sent
// to end its open transactions may never arrive.
func (p *Process) Disturbed() {
	if !p.disturbed.happened() {
		p.disturbed = p.checker.now()
	}
	for _, t := range p.transactions { // any order: transactions are independent
		if t != nil {
			t.disturbed = true
		}
	}
}

func (p *Process) running() bool { return !p.ended.happened() }

// fate returns a clause that continues a sentence about the process, such as " and crashed at
// 1.000s". It is empty while the process runs.
func (p *Process) fate() string {
	switch {
	case p.running():
		return ""
	case p.crashed:
		return fmt.Sprintf(" and crashed at %v", p.ended)
	}
	return fmt.Sprintf(" and exited at %v", p.ended)
}

// awaitsSuccessor reports whether the program goes on, but no later instance has used a group yet.
func (p *Process) awaitsSuccessor() bool {
	all := p.checker.processes
	return !slices.ContainsFunc(all[slices.Index(all, p)+1:], func(later *Process) bool {
		return later.name == p.name && (len(later.groups) > 0 || !later.running() && !later.restarts)
	})
}

// position is what a process may know of a partition. It includes responses that were lost, and
// reads that the gateway made for its own purposes.
type position struct {
	// runs are the ranges that it has fetched. A fetch outside all of them starts another.
	runs []run
	// listed is the highest offset that a query has returned, first at listedAt.
	listed   id.Offset
	listedAt instant
	// ends has an empty run for each query of the partition's end.
	ends []run
}

// run is the offsets from first to below next.
type run struct {
	first, next id.Offset
	began       instant
}

func (p *Process) position(log *partitionLog) *position {
	if p.positions[log] == nil {
		p.positions[log] = &position{}
	}
	return p.positions[log]
}

// reads reports whether the process has fetched from a partition.
func (p *Process) reads(log *partitionLog) bool { return len(p.position(log).runs) > 0 }

func (s *position) extend(r run) {
	for i := range s.runs {
		if known := &s.runs[i]; known.first <= r.first && r.first <= known.next {
			known.next = max(known.next, r.next)
			return
		}
	}
	s.runs = append(s.runs, r)
}

func (s *position) fetched(offset id.Offset) bool {
	return slices.ContainsFunc(s.runs, func(r run) bool { return r.first <= offset && offset < r.next })
}

// reach returns the highest offset from which the process has a reason to continue.
func (s *position) reach() id.Offset { return max(s.listed, s.fetchedTo()) }

func (s *position) fetchedTo() (next id.Offset) {
	for _, r := range s.runs {
		next = max(next, r.next)
	}
	return next
}

// start returns the highest offset at which the process chose to start reading before an instant.
func (s *position) start(until instant) (start id.Offset) {
	fetched := false
	for _, r := range s.runs {
		if r.began.before(until) {
			start, fetched = max(start, r.first), true
		}
	}
	// The gateway answers a fetch at the end of an idle partition by itself.
	if !fetched && s.listedAt.before(until) {
		return s.listed
	}
	return start
}
