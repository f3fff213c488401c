package actors

import (
	"errors"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// catalogFollower fetches the catalog from its leader. A broker needs it if it has no replica of
// the catalog, or one that is damaged, is leaving or has no quorum.
//
// Invariant: at most one request is in flight.
type catalogFollower struct {
	machine  *catalog.StateMachine
	wanted   bool
	inFlight bool
	nextPeer int // index of the broker to try next while there is no leader
	rollback rollbackWatch
}

// followBytes is the max size of one fetch.
const followBytes = 1 << 20

// Messages to the catalog actor while it follows the catalog from other brokers.
type (
	// catalogFetched carries the leader's response to a fetch.
	catalogFetched struct {
		unlogged
		resp partitions.FetchAnswer
	}
	// catalogState carries a broker's snapshot of the catalog.
	catalogState struct {
		unlogged
		snapshot []byte
		err      error
		leaders  bool // it comes from the leader
	}
	// followAgain signals that the pause before the next request is over.
	followAgain struct{ unlogged }
	// overdue signals that a decision has timed out waiting to appear in this broker's state.
	overdue struct {
		unlogged
		decision *decision
	}
)

// follow starts fetching new records from the catalog's leader.
func (c *catalogActor) follow() {
	c.follower.wanted = true
	c.fetchUpdates()
}

// ownIsLeaving reports whether the catalog is moving off this broker's replica. Its leader will stop
// replicating to it without notice, so the broker must already follow the catalog by then.
func (c *catalogActor) ownIsLeaving() bool {
	if c.own == nil || c.state == nil {
		return false
	}
	a, _ := c.state.Assignment(catalog.Partition())
	return slices.Contains(a.Leaving, partitions.Placed{Replica: c.own.replica, Node: c.shared.node})
}

// fetchUpdates fetches the records after the newest known state. The fetch waits at the leader
// until there are some.
func (c *catalogActor) fetchUpdates() {
	t := &c.follower
	if !t.wanted || t.inFlight || c.halting != nil || c.broken != nil {
		return
	}
	if t.machine == nil {
		t.machine = c.newStateMachine()
	}
	if known := c.routing.latest.Load(); known != nil && known.Version > t.machine.State().Version {
		if err := t.machine.Restore(known.Snapshot()); err != nil {
			panic(&partitions.InvariantError{Invariant: "restoring a catalog snapshot must succeed",
				Got: err, Want: nil})
		}
		t.rollback.suspect = true
	}
	t.inFlight = true
	s, self := c.shared, c.self
	c.router.Fetch(catalog.Partition(), partitions.Fetch{
		Offset: t.machine.State().Version, MaxBytes: followBytes,
		Until: c.seams.Clock.Now().Elapsed + c.limits.CatalogWait,
	}, func(a partitions.FetchAnswer) { s.send(self, catalogFetched{resp: a}) })
}

// applyUpdates handles the leader's response.
func (c *catalogActor) applyUpdates(a partitions.FetchAnswer) {
	c.follower.inFlight = false
	var bounds *partitions.RangeError
	err := a.Err
	if c.follower.rollback.fetched(c, err); c.broken != nil {
		return
	}
	if err == nil && len(a.Batches) > 0 && c.follower.rollback.needsSnapshot(c) {
		c.requestState()
		return
	}
	if err == nil {
		if err = c.follower.apply(a.Batches); errors.Is(err, partitions.ErrNewer) {
			c.stopAsTooOld(err)
			return
		}
	}
	c.reportSearch(err)
	switch {
	case errors.As(err, &bounds) && c.follower.machine.State().Version < bounds.LogStart:
		c.requestState()
	case err != nil && !c.loaded:
		c.requestAnyState()
	case err != nil:
		c.sendAfter(c.limits.CatalogRetry, c.self, followAgain{})
	case len(a.Batches) == 0:
		// Leaders of the first release respond at once after their clock was set back. This pause
		// prevents a busy loop.
		c.sendAfter(tickTime, c.self, followAgain{})
	default:
		c.publishFollowed()
		c.fetchUpdates()
	}
}

// stopAsTooOld stops the actor's work. The catalog has records that this version does not
// understand, and skipping them would be wrong.
func (c *catalogActor) stopAsTooOld(err error) {
	c.crash(fmt.Errorf("%w; upgrade this broker (its data is unchanged)", err))
}

// reportSearch shows operators that a starting broker has not found the catalog yet.
func (c *catalogActor) reportSearch(err error) {
	if err == nil || c.loaded {
		return
	}
	problem := "cannot serve clients until another broker sends the catalog; retrying: " + err.Error()
	if was := c.routing.problem.Swap(&problem); was == nil {
		c.log.Info("fetching the catalog from other brokers", "reason", err)
	}
}

// publishFollowed publishes the follower's state.
func (c *catalogActor) publishFollowed() {
	if c.routing.noteState(c.follower.machine.State()) {
		c.advance()
	}
}

// apply applies batches to the state machine, and skips those that were applied before. The first
// may start below the requested offset.
func (t *catalogFollower) apply(batches [][]byte) error {
	for _, b := range batches {
		h, err := batch.ParseHeader(b)
		at := t.machine.State().Version
		switch {
		case err != nil:
			return fmt.Errorf("catalog at offset %d: %w", at, err)
		case h.NextOffset() <= at:
			continue
		case h.BaseOffset != at:
			return &partitions.RangeError{Err: partitions.ErrOffsetOutOfRange, Asked: at, LogStart: h.BaseOffset, LogEnd: h.NextOffset()}
		}
		if err, failed := t.machine.Apply(h.BaseOffset, b).(error); failed {
			return err
		}
	}
	return nil
}

// requestState requests the leader's snapshot, because its log cannot continue the known state.
func (c *catalogActor) requestState() { c.router.send(catalog.Partition(), c.newStateRequest(true)) }

func (c *catalogActor) newStateRequest(leaders bool) *stateRequest {
	c.follower.inFlight = true
	s, self := c.shared, c.self
	return &stateRequest{done: func(snapshot []byte, err error) {
		s.send(self, catalogState{snapshot: snapshot, err: err, leaders: leaders})
	}}
}

// requestAnyState requests a snapshot of the catalog from each live broker in turn. A starting
// broker must be able to open its partitions while the catalog has no leader. A stale state was
// valid once, and the rest is fetched later.
func (c *catalogActor) requestAnyState() {
	var others []id.Node
	for _, m := range c.router.members.View().Members() {
		if m.Alive && m.Node != c.shared.node {
			others = append(others, m.Node)
		}
	}
	if len(others) == 0 {
		c.sendAfter(c.limits.CatalogRetry, c.self, followAgain{})
		return
	}
	c.follower.nextPeer++
	p, q := c.peers.to(others[c.follower.nextPeer%len(others)]), c.newStateRequest(false)
	f, err := p.prepare(catalog.Partition(), q)
	if err != nil {
		q.reject(err)
		return
	}
	p.submit(f)
}

func (c *catalogActor) restore(m catalogState) {
	c.follower.inFlight = false
	machine := c.newStateMachine()
	err := m.err
	if err == nil {
		if err = machine.Restore(m.snapshot); errors.Is(err, partitions.ErrNewer) {
			c.stopAsTooOld(err)
			return
		}
	}
	if err != nil {
		c.reportSearch(err)
		c.sendAfter(c.limits.CatalogRetry, c.self, followAgain{})
		return
	}
	if machine.State().Version > c.follower.machine.State().Version {
		c.follower.machine, c.follower.rollback.suspect = machine, !m.leaders
	}
	c.publishFollowed()
	c.fetchUpdates()
}

// await holds a decision until this broker's own state reflects it, because a client may read the
// catalog right after the response. It returns false if there is nothing to wait for.
func (c *catalogActor) await(d *decision, r catalog.Result) bool {
	if known := c.routing.latest.Load(); known != nil && known.Version >= r.Version {
		return false
	}
	c.awaited = append(c.awaited, d)
	c.sendAfter(c.limits.ForwardWait, c.self, overdue{decision: d})
	return true
}

// conclude completes the decisions that this broker's state now reflects.
func (c *catalogActor) conclude() {
	waiting := c.awaited
	c.awaited = nil
	for i, d := range waiting {
		if r := d.result(); c.routing.latest.Load().Version < r.Version {
			c.awaited = append(c.awaited, waiting[i])
			continue
		}
		d.begin(c)
	}
}

// overdue stops waiting for a decision. The command is committed, but this broker does not know its
// result.
func (c *catalogActor) overdue(d *decision) {
	at := slices.Index(c.awaited, d)
	if at < 0 {
		return
	}
	c.awaited = slices.Delete(c.awaited, at, at+1)
	d.proposal.conclude(c, catalog.Result{}, fmt.Errorf("the catalog processed the change, but this broker has not "+
		"received the result yet: %w",
		partitions.ErrOutcomeUnknown))
}
