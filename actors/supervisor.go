package actors

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// shared is what all actors of one broker share. It does not change once they run.
type shared struct {
	system *actor.ActorSystem
	seams  Seams
	log    *slog.Logger
	meter  Meter
	limits Limits
	node   id.Node
	// incarnation counts the starts of this broker's directory.
	incarnation uint64
	leaders     *leaders
	peers       *peers
	space       *diskSpace
	catchUp     *catchUpQuota
	compactions compactionLimiter
	router      *Router
	throttle    moveThrottle
	clocks      clocks
	fence       fence
	inflate     inflater
	excerpts    excerpts
	diskMonitor *actor.PID
	// openings are for partitions that open, births for those whose logs are made, removals for those whose bytes are deleted.
	openings, births, removals *slots
	check                      bool // call Replica.Check after every turn
	watch                      func(*partitions.Replica)
	newest                     *atomic.Pointer[catalog.State] // the routing table's: the newest catalog known here

	limitsNear atomic.Pointer[[]partitions.LimitUsage] // see nearLimits
}

// supervisor is the strategy for every actor here. Actors turn their own panics into failures (see rescue) and decide
// there what to do: protoactor's restart would lose the failing message and whatever the instance held, and counts
// restarts on the wall clock. So what reaches a strategy is a bug outside of any handler: the actor stops, and its
// Stopped handler answers what waits.
type supervisor struct{ log *slog.Logger }

// HandleFailure stops the child and reports it.
func (s *supervisor) HandleFailure(_ *actor.ActorSystem, parent actor.Supervisor, child *actor.PID,
	_ *actor.RestartStatistics, reason, message any) {
	s.log.Error("an actor failed outside its handlers and was stopped", "actor", child.Id, "reason", reason,
		"message", fmt.Sprintf("%T", message))
	parent.StopChildren(child)
}

// props returns how an actor is spawned: with the seams' dispatcher and mailbox where they are set.
func (s *shared) props(a actor.Actor, more ...actor.PropsOption) *actor.Props {
	options := append([]actor.PropsOption{actor.WithSupervisor(&supervisor{s.log}), actor.WithMailbox(newMailbox)}, more...)
	if s.seams.Dispatcher != nil {
		options = append(options, actor.WithDispatcher(s.seams.Dispatcher))
	}
	if s.seams.Mailbox != nil {
		options = append(options, actor.WithMailbox(s.seams.Mailbox))
	}
	return actor.PropsFromProducer(func() actor.Actor { return a }, options...)
}

// unlogged is embedded by every message between the actors of one broker: one that ends as a dead letter is no news.
type unlogged struct{}

// IgnoreDeadLetterLogging keeps protoactor from logging (and from starting a timer to throttle the logging).
func (unlogged) IgnoreDeadLetterLogging() {}

// spawn starts a child under a name that nothing else has had.
func (s *shared) spawn(c actor.Context, a actor.Actor, name string) *actor.PID {
	pid, err := c.SpawnNamed(s.props(a), name)
	if err != nil {
		panic(&partitions.InvariantError{Invariant: "actor names must be unique", Got: name, Want: err})
	}
	return pid
}

// title is a partition's name for people, such as orders/3.
func (s *shared) title(p id.Partition) string {
	if s.newest == nil {
		return p.String()
	}
	return s.newest.Load().Name(p)
}

func (s *shared) send(to *actor.PID, message any) { s.system.Root.Send(to, message) }

// later sends a message after a delay of the injected clock.
func (s *shared) later(d time.Duration, to *actor.PID, message any) (cancel func()) {
	return s.seams.Clock.After(d, func() { s.send(to, message) })
}

// rescue, deferred, turns a panic into a failure that the actor handles itself.
func (s *shared) rescue(actor string, failed func(error)) {
	reason := recover()
	if reason == nil {
		return
	}
	err := asError(reason)
	s.log.Error("panic", "actor", actor, "reason", err, "stack", string(debug.Stack()))
	failed(err)
}

// safely runs a completion, which is code of another room: a panic in it must not keep other requests from theirs.
func (s *shared) safely(complete func()) {
	defer s.rescue("completion", func(error) {})
	complete()
}

// errPanicked marks a panic that named no broken invariant: its cause may pass, so the partition is tried again.
var errPanicked = errors.New("actors: panic")

func asError(reason any) error {
	if err, ok := reason.(error); ok {
		return fmt.Errorf("%w: %w", errPanicked, err)
	}
	return fmt.Errorf("%w: %v", errPanicked, reason)
}

// final tells whether a failure must not be restarted away: a broken invariant, or a log that is not for this program.
func final(err error) bool {
	var broken *partitions.InvariantError
	return errors.As(err, &broken) || errors.Is(err, partitions.ErrNewer) || errors.Is(err, partitions.ErrMisplaced)
}

// delay returns how long to wait before attempt number n (from 1) at opening a log again: it doubles up to a bound.
func (l *Limits) delay(n int) time.Duration {
	return min(l.RestartDelay<<min(n-1, 16), l.RestartDelayMost)
}
