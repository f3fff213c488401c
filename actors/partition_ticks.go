package actors

import "sync/atomic"

// deferredTicks lets the ticker count a tick for a partition instead of waking its actor. The actor
// delivers the counted ticks before it steps a message or handles a tick, so the replica sees the same
// ticks in the same order with its messages.
//
// An idle partition with three replicas then takes three turns per heartbeat instead of thirteen. If
// the ticker reads an outdated allowance, one tick is delivered one tick late.
type deferredTicks struct {
	allowed atomic.Int32 // how many may be owed; written by the actor
	owed    atomic.Int32
	// responses is set while heartbeat responses may wait in the inbox for the next turn.
	responses atomic.Bool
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

// allowDeferral publishes what may wait for the next turn.
func (p *partition) allowDeferral() {
	ticks := 0
	if p.phase == phaseServing && p.exit == exitNone && p.pendingFailure == nil {
		ticks = p.current.replica.QuietTicks(p.seams.Clock.Now().Elapsed)
	}
	p.deferred.allowed.Store(int32(ticks))
	p.deferred.responses.Store(ticks > 0 && p.current.replica.AppliedAll())
}
