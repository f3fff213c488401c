package actors

import (
	"sync/atomic"

	"troupe/actors/internal/queueing"
	"troupe/actors/internal/scrub"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// deferredTicks lets the ticker count a tick for a partition instead of waking its actor. The actor
// delivers the counted ticks before it steps a message or handles a tick, so the replica sees the same
// ticks in the same order with its messages.
//
// An idle partition with three replicas that does not sleep then takes three turns per heartbeat
// instead of thirteen. If the ticker reads an outdated allowance, one tick is delivered one tick late.
type deferredTicks struct {
	allowed atomic.Int32 // how many may be owed; written by the actor
	owed    atomic.Int32
	// applied is the replica's last index while responses may wait in the inbox for the next turn, and
	// otherwise 0. See replica.Message.Deferrable.
	applied atomic.Uint64
}

// add counts a tick and reports whether it may wait. Only the ticker calls it.
func (d *deferredTicks) add() bool {
	if d.owed.Load() >= d.allowed.Load() {
		return false
	}
	d.owed.Add(1)
	return true
}

// deliverOwedTicks delivers the ticks that the ticker has counted.
func (p *partition) deliverOwedTicks() {
	for range p.deferred.owed.Swap(0) {
		p.tick()
	}
}

// handleTick handles a tick that is due, after everything that was deferred until then.
func (p *partition) handleTick() {
	p.deliverOwedTicks()
	if p.inboxBytes.Load() > 0 {
		p.stepReplica()
	}
	p.tick()
}

// scheduleTicks publishes which ticks the partition needs, and what may wait for its next turn.
// needsTicks is set if a feature needs all of them.
func (p *partition) scheduleTicks(needsTicks bool) {
	r, now := p.current.replica, p.seams.Clock.Now().Elapsed
	stays := p.exit == exitNone || p.exit == exitYielded && r.RaftStatus().Role == partitions.RoleFollower
	steady := p.phase == phaseServing && stays && p.pendingFailure == nil
	wakeAt, quiet := p.sleeper.wakeAt(), 0
	ticking := needsTicks || wakeAt <= now || (!steady || p.inboxBytes.Load() > 0) && !r.Idle()
	if ticking || wakeAt == replica.NoDeadline {
		wakeAt = 0
	}
	if ticking && steady {
		quiet = r.QuietTicks(now)
	}
	if p.ticking.Load() != ticking {
		p.ticking.Store(ticking)
	}
	if p.sleep.wakeAt.Load() != int64(wakeAt) {
		p.sleep.wakeAt.Store(int64(wakeAt))
	}
	p.deferred.allowed.Store(int32(quiet))
	var applied id.Index
	if quiet > 0 {
		applied = r.AppliedAll()
	}
	p.deferred.applied.Store(uint64(applied))
}

// endReceive lists the partition in the ticker's agenda, so that it sees what the turn has published.
func (p *partition) endReceive(message any) {
	switch message.(type) {
	case tick, wake, retain, queueing.Tend, contactsChanged, unreachable, dropCache, scrub.Measure:
		// The sleepRunner notes if they have applied an entry.
	default:
		p.schedule.noteChange()
	}
	p.agenda.add(p.address)
}
