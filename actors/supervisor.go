package actors

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/catchup"
	"troupe/actors/internal/compacting"
	"troupe/actors/internal/demotion"
	"troupe/actors/internal/downloads"
	"troupe/actors/internal/env"
	"troupe/actors/internal/keys"
	"troupe/actors/internal/queueing"
	"troupe/actors/internal/scrub"
	"troupe/actors/internal/slots"
	"troupe/actors/internal/tiering"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// shared holds what all actors of one broker share. Its fields are not reassigned once they run.
type shared struct {
	system *actor.ActorSystem
	seams  Seams
	log    *slog.Logger
	meter  Meter
	limits Limits
	node   id.Node
	// brokerLimits is set by Node.WatchLimits.
	brokerLimits atomic.Pointer[func() []partitions.LimitUsage]
	// incarnation counts the starts of this broker's data directory.
	incarnation uint64
	leaders     *leaders
	peers       *peers
	space       *diskSpace
	capacities  capacityTable
	quarantines *quarantines
	diverged    *divergedLogs
	readmission readmissionState
	abandoned   *abandonedLogs
	catchUp     *catchup.Flow
	compactions *compacting.Services
	checkpoints checkpointLimiter
	agenda      agenda
	router      *Router
	clocks      clocks
	fence       fence
	scrubState  scrub.State
	inflate     inflater
	excerpts    excerpts
	queueing    *queueing.Services
	keyIndexes  *keys.Services
	ahead       readAhead
	tiers       *tiering.Services
	tierCache   *downloads.Cache
	diskMonitor *actor.PID
	// These slots limit how many partitions open, create and delete their logs at once.
	openings, creations, removals *slots.Slots
	check                         bool // call Replica.Check after every turn
	watch                         func(*replica.Replica)
	ended                         func(id.Replica)
	newest                        *atomic.Pointer[catalog.State] // the newest catalog state known here; points into the routing table

	limitsNear atomic.Pointer[[]partitions.LimitUsage] // see nearLimits
	ownReport  atomic.Pointer[demotion.Report]         // the last that the peerMonitor sent, or nil
	readiness  atomic.Uint32                           // see Node.SetReadiness

	downloading  atomic.Int64 // bytes in the chunks of all downloads
	stopping     atomic.Int32 // how many replicas the broker had when it began to stop; 0 before
	yields       atomic.Bool  // Node.Yield was called
	clusterStops atomic.Bool  // see Node.ExpectClusterStop
}

// supervisor is the supervision strategy of every actor. Actors handle their own panics (see
// RecoverPanic), because protoactor's restart would lose the failing message and the actor's state,
// and counts restarts on the wall clock. A failure that reaches the supervisor is therefore a bug
// outside any handler: the actor stops, and its Stopped handler rejects its pending requests.
type supervisor struct{ log *slog.Logger }

// HandleFailure stops the child and reports it.
func (s *supervisor) HandleFailure(_ *actor.ActorSystem, parent actor.Supervisor, child *actor.PID,
	_ *actor.RestartStatistics, reason, message any) {
	s.log.Error("an actor failed outside its handlers and was stopped", "actor", child.Id, "reason", reason,
		"message", fmt.Sprintf("%T", message))
	parent.StopChildren(child)
}

// props returns the properties for spawning an actor, with the dispatcher and mailbox of Seams if
// they are set.
func (s *shared) props(a actor.Actor, more ...actor.PropsOption) *actor.Props {
	options := append([]actor.PropsOption{actor.WithSupervisor(&supervisor{s.log}), actor.WithMailbox(env.NewMailbox)}, more...)
	if s.seams.Dispatcher != nil {
		options = append(options, actor.WithDispatcher(s.seams.Dispatcher))
	}
	if s.seams.Mailbox != nil {
		options = append(options, actor.WithMailbox(s.seams.Mailbox))
	}
	return actor.PropsFromProducer(func() actor.Actor { return a }, options...)
}

// unlogged and tickTime are short names for what nearly every file uses.
type unlogged = env.Unlogged

const tickTime = env.TickTime

// spawn starts a child. The name must never have been used before.
func (s *shared) spawn(c actor.Context, a actor.Actor, name string) *actor.PID {
	pid, err := c.SpawnNamed(s.props(a), name)
	if err != nil {
		panic(&partitions.InvariantError{Invariant: "actor names must be unique", Got: name, Want: err})
	}
	return pid
}

// title returns a partition's display name, such as orders/3.
func (s *shared) title(p id.Partition) string {
	if s.newest == nil {
		return p.String()
	}
	return s.newest.Load().Name(p)
}

func (s *shared) send(to *actor.PID, message any) { s.system.Root.Send(to, message) }

// sendAfter sends a message after a delay on the injected clock.
func (s *shared) sendAfter(d time.Duration, to *actor.PID, message any) (cancel func()) {
	return s.seams.Clock.After(d, func() { s.send(to, message) })
}

// RecoverPanic, when deferred, logs a panic and passes it to failed as an error.
func (s *shared) RecoverPanic(actor string, failed func(error)) {
	reason := recover()
	if reason == nil {
		return
	}
	err := asError(reason)
	s.log.Error("panic", "actor", actor, "reason", err, "stack", string(debug.Stack()))
	failed(err)
}

// safely runs a completion, which is another package's code. A panic in it must not keep other
// requests from completing.
func (s *shared) safely(complete func()) {
	defer s.RecoverPanic("completion", func(error) {})
	complete()
}

// errPanicked marks a panic. Unless it also wraps a broken invariant, its cause may be transient,
// so the partition restarts.
var errPanicked = errors.New("actors: panic")

func asError(reason any) error {
	if err, ok := reason.(error); ok {
		return fmt.Errorf("%w: %w", errPanicked, err)
	}
	return fmt.Errorf("%w: %v", errPanicked, reason)
}

// delay returns the back-off before attempt n, counted from 1. It doubles up to RestartDelayMost.
func (l *Limits) delay(n int) time.Duration {
	return min(l.RestartDelay<<min(n-1, 16), l.RestartDelayMost)
}

// level returns the cluster's feature level as known here. It never decreases, so other brokers can
// only be ahead. It is below catalog.MinLevel only before the levelGate, where it decides what may be stored.
//
// Check it before sending another broker anything that a release at catalog.MinLevel cannot read: a
// new kind of frame or request, a new field, or a new error number. A broker drops what it cannot
// read, and never responds to it.
func (s *shared) level() id.Level {
	if s.newest != nil {
		if known := s.newest.Load(); known != nil {
			return known.Level
		}
	}
	return catalog.FirstLevel
}

// admitted returns the newest known state, or nil until there is one that passes the levelGate.
func (s *shared) admitted() *catalog.State {
	if s.level() < catalog.MinLevel {
		return nil
	}
	return s.newest.Load()
}
