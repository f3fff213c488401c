package actors

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/replica"
)

// featureHost is what most features need from their partition. Each feature declares its own host
// interface, which adds to this one or replaces it. partition implements them all.
type featureHost interface {
	// Reading the applied state.
	active() *replicaInstance
	running() bool

	// Working outside the current turn.
	runJob(kind Work, name string, work func(env.Job) error, done func(error))
	after(d time.Duration, do func())
	resumer() func(do func())

	// Reporting errors.
	noteDamage(err error)
	fail(err error)
}

// requestHost is the part of a host interface for a feature that holds client requests.
type requestHost interface {
	pending(n partitions.Request) request
	finish(n partitions.Request) request
	leaving() bool
	leaveReason() error
}

// active returns the current instance. It is nil while the log is closed.
func (p *partition) active() *replicaInstance { return p.current }

// ref returns the actor and the number of the current instance, for messages to the partition.
func (p *partition) ref() (self *actor.PID, instance uint64) { return p.self, p.instance }

func (p *partition) serving() bool      { return p.phase == phaseServing }
func (p *partition) inQuarantine() bool { return p.phase == phaseQuarantined }

// logOpen reports whether the partition has a running or a quarantined replica.
func (p *partition) logOpen() bool { return p.running() || p.phase == phaseQuarantined }

// steppingAside reports whether the replica will restart as soon as it no longer leads.
func (p *partition) steppingAside() bool { return p.pendingFailure != nil }

func (p *partition) topicSettings() *partitions.Settings { return &p.settings }

// moment returns the time for a coordinator's decisions. A wall clock that jumps ahead expires
// nothing until the replica trusts it.
func (p *partition) moment() partitions.Moment { return p.current.replica.Believe(p.seams.Clock.Now()) }

// pending returns a request that is not completed yet, or nil.
func (p *partition) pending(n partitions.Request) request { return p.waiting[n] }

// track adds a request to those that are rejected if the instance ends.
func (p *partition) track(q request) { p.waiting[q.number()] = q }

// storeTrim sends a trim to storage, which reports trimmed.
func (p *partition) storeTrim(t *replica.Trim) {
	p.storage.submit(trimRequest{instance: p.instance, trim: t})
}

// storeEntries sends entries that the log has lost to storage, which reports filled.
func (p *partition) storeEntries(entries []partitions.Entry) {
	p.storage.submit(fillRequest{instance: p.instance, entries: entries})
}

// reportLost asks the catalog to replace this replica.
func (p *partition) reportLost() { p.send(p.catalog, forgotten{replica: p.replica}) }

// reopenRepaired ends a quarantine whose log is complete again.
func (p *partition) reopenRepaired() {
	p.damage = nil
	p.fail(errRepaired)
}

// resume continues work in a partition's actor after a wait. It is dropped if the instance has ended.
type resume struct {
	unlogged
	instance uint64
	do       func()
}

// after calls do in the actor after a delay, unless the current instance has ended by then.
func (p *partition) after(d time.Duration, do func()) {
	if d <= 0 {
		do()
		return
	}
	p.sendAfter(d, p.self, resume{instance: p.instance, do: do})
}

// resumer returns a function that may be called on any goroutine. It runs do in the partition's
// actor, unless the current instance has ended by then.
func (p *partition) resumer() func(do func()) {
	s, self, instance := p.shared, p.self, p.instance
	return func(do func()) { s.send(self, resume{instance: instance, do: do}) }
}

// inActor is like resumer, but returns a completion that passes its result to f.
func inActor[R any](host featureHost, f func(R, error)) resultCompletion[R] {
	resume := host.resumer()
	return func(result R, err error) { resume(func() { f(result, err) }) }
}
