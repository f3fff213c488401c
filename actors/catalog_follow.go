package actors

import (
	"errors"
	"fmt"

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
	*shared
	host    followerHost
	routing *routingTable

	machine  *catalog.StateMachine
	wanted   bool
	inFlight bool
	nextPeer int // index of the broker to try next while there is no leader
	rollback rollbackWatch
}

// followerHost is what the follower needs from the catalog actor.
type followerHost interface {
	componentHost
	// isLoaded reports whether the broker has a catalog that it may serve from.
	isLoaded() bool
	newStateMachine() *catalog.StateMachine
	// advance applies the newest known state.
	advance()
	// diverged discards a state that belongs to another history.
	diverged()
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
)

// follow starts fetching new records from the catalog's leader.
func (c *catalogFollower) follow() {
	c.wanted = true
	c.fetchUpdates()
}

// receive handles the follower's messages, and ignores others.
func (c *catalogFollower) receive(message any) {
	switch m := message.(type) {
	case catalogFetched:
		c.applyUpdates(m.resp)
	case catalogState:
		c.restore(m)
	case followAgain:
		c.fetchUpdates()
	}
}

// setWanted says whether to keep fetching once the current request has ended.
func (c *catalogFollower) setWanted(wanted bool) { c.wanted = wanted }

// fetchUpdates fetches the records after the newest known state. The fetch waits at the leader
// until there are some.
func (c *catalogFollower) fetchUpdates() {
	if !c.wanted || c.inFlight || c.host.Stopping() {
		return
	}
	if c.machine == nil {
		c.machine = c.host.newStateMachine()
	}
	if known := c.routing.latest.Load(); known != nil && known.Version > c.machine.State().Version {
		if err := c.machine.Restore(known.Snapshot()); err != nil {
			panic(&partitions.InvariantError{Invariant: "restoring a catalog snapshot must succeed",
				Got: err, Want: nil})
		}
		c.rollback.suspect = true
	}
	c.inFlight = true
	s, self := c.shared, c.host.Self()
	c.router.Fetch(catalog.Partition(), partitions.Fetch{
		Offset: c.machine.State().Version, MaxBytes: followBytes,
		Until: c.seams.Clock.Now().Elapsed + c.limits.CatalogWait,
	}, func(a partitions.FetchAnswer) { s.send(self, catalogFetched{resp: a}) })
}

// applyUpdates handles the leader's response.
func (c *catalogFollower) applyUpdates(a partitions.FetchAnswer) {
	c.inFlight = false
	var bounds *partitions.RangeError
	err := a.Err
	if c.rollback.fetched(c, err); c.host.failed() {
		return
	}
	if err == nil && len(a.Batches) > 0 && c.rollback.needsSnapshot(c) {
		c.requestState()
		return
	}
	if err == nil {
		if err = c.apply(a.Batches); errors.Is(err, partitions.ErrNewer) {
			c.stopAsTooOld(err)
			return
		}
	}
	c.reportSearch(err)
	switch {
	case errors.As(err, &bounds) && c.machine.State().Version < bounds.LogStart:
		c.requestState()
	case err != nil && !c.host.isLoaded():
		c.requestAnyState()
	case err != nil:
		c.sendAfter(c.limits.CatalogRetry, c.host.Self(), followAgain{})
	default:
		c.publishFollowed()
		c.fetchUpdates()
	}
}

// stopAsTooOld stops the actor's work. The catalog has records that this version does not
// understand, and skipping them would be wrong.
func (c *catalogFollower) stopAsTooOld(err error) {
	c.host.crash(fmt.Errorf("%w; upgrade this broker (its data is unchanged)", err))
}

// reportSearch shows operators that a starting broker has not found the catalog yet.
func (c *catalogFollower) reportSearch(err error) {
	if err == nil || c.host.isLoaded() {
		return
	}
	problem := "cannot serve clients until another broker sends the catalog; retrying: " + err.Error()
	if was := c.routing.problem.Swap(&problem); was == nil {
		c.log.Info("fetching the catalog from other brokers", "reason", err)
	}
}

// publishFollowed publishes the follower's state.
func (c *catalogFollower) publishFollowed() {
	if c.routing.noteState(c.machine.State()) {
		c.host.advance()
	}
}

// apply applies batches to the state machine, and skips those that were applied before. The first
// may start below the requested offset.
func (c *catalogFollower) apply(batches [][]byte) error {
	for _, b := range batches {
		h, err := batch.ParseHeader(b)
		at := c.machine.State().Version
		switch {
		case err != nil:
			return fmt.Errorf("catalog at offset %d: %w", at, err)
		case h.NextOffset() <= at:
			continue
		case h.BaseOffset != at:
			return &partitions.RangeError{Err: partitions.ErrOffsetOutOfRange, Asked: at, LogStart: h.BaseOffset, LogEnd: h.NextOffset()}
		}
		if err, failed := c.machine.Apply(h.BaseOffset, b).(error); failed {
			return err
		}
	}
	return nil
}

// requestState requests the leader's snapshot, because its log cannot continue the known state.
func (c *catalogFollower) requestState() { c.router.send(catalog.Partition(), c.newStateRequest(true)) }

func (c *catalogFollower) newStateRequest(leaders bool) *stateRequest {
	c.inFlight = true
	s, self := c.shared, c.host.Self()
	return &stateRequest{done: func(snapshot []byte, err error) {
		s.send(self, catalogState{snapshot: snapshot, err: err, leaders: leaders})
	}}
}

// requestAnyState requests a snapshot of the catalog from each live broker in turn. A starting
// broker must be able to open its partitions while the catalog has no leader. A stale state was
// valid once, and the rest is fetched later.
func (c *catalogFollower) requestAnyState() {
	var others []id.Node
	for _, m := range c.router.members.View().Members() {
		if m.Alive && m.Node != c.node {
			others = append(others, m.Node)
		}
	}
	if len(others) == 0 {
		c.sendAfter(c.limits.CatalogRetry, c.host.Self(), followAgain{})
		return
	}
	c.nextPeer++
	p, q := c.peers.to(others[c.nextPeer%len(others)]), c.newStateRequest(false)
	f, err := p.prepare(catalog.Partition(), q)
	if err != nil {
		q.reject(err)
		return
	}
	p.submit(f)
}

func (c *catalogFollower) restore(m catalogState) {
	c.inFlight = false
	machine := c.host.newStateMachine()
	err := m.err
	if err == nil {
		if err = machine.Restore(m.snapshot); errors.Is(err, partitions.ErrNewer) {
			c.stopAsTooOld(err)
			return
		}
	}
	if err != nil {
		c.reportSearch(err)
		c.sendAfter(c.limits.CatalogRetry, c.host.Self(), followAgain{})
		return
	}
	if machine.State().Version > c.machine.State().Version {
		c.machine, c.rollback.suspect = machine, !m.leaders
	}
	c.publishFollowed()
	c.fetchUpdates()
}

// rollbackWatch keeps a broker that fetches the catalog from applying the leader's records to the state of
// another history. No leader compares that state with its log, and the catalog's majority may have been
// restored while the broker could not reach it.
type rollbackWatch struct {
	// suspect is set if the state must be replaced by the leader's snapshot before records are applied to it.
	suspect bool
	ahead   int // consecutive fetches for which the leader's log was too short
}

// maxFetchesAhead take ten seconds, which is far longer than a deposed leader keeps responding.
const maxFetchesAhead = 50

// rolledBack tells the catalog's partition that its leader lacks records that it has applied.
type rolledBack struct {
	unlogged
	err error
}

// fetched takes the error of a fetch. If the leader stays behind this broker, the broker discards its state.
func (w *rollbackWatch) fetched(c *catalogFollower, err error) {
	if c.level() < catalog.Integrity { // before the levelGate, a quarantine could not be stored
		return
	}
	w.suspect = w.suspect || err != nil
	var bounds *partitions.RangeError
	if !errors.As(err, &bounds) || bounds.Asked <= bounds.LogEnd || errors.Is(err, partitions.ErrDamaged) {
		w.ahead = 0
		return
	}
	if w.ahead++; w.ahead%maxFetchesAhead != 0 {
		return
	}
	if c.host.own() == nil || isQuarantined(c.host.own().readProblem()) {
		c.host.diverged()
		return
	}
	c.send(c.host.own().pid, rolledBack{err: fmt.Errorf("%w, which ends at offset %d (this replica ends at offset %d)",
		partitions.ErrDiverged, bounds.LogEnd, bounds.Asked)})
}

// needsSnapshot reports whether the records of a successful fetch may not be applied.
func (w *rollbackWatch) needsSnapshot(c *catalogFollower) bool {
	return w.suspect && c.level() >= catalog.Integrity && (c.host.own() == nil || c.host.own().alone.Load())
}
