package actors

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// coordination hosts the coordinator of an internal topic's partition, for one life of the replica.
// The coordinator runs in the partition's actor and reads the replica's own fold, so it sees
// exactly what is applied.
//
// Invariants:
//   - The coordinator leads in a term only after the replica was ready in it. By then, all entries
//     of earlier leaders are applied.
//   - Every request in early is also in partition.waiting.
type coordination struct {
	// topic and coordinator are nil if the partition's topic has no coordinators.
	topic       *coordinatorTopic
	coordinator hostedCoordinator
	// term is the term in which the coordinator leads, or 0 if it is not leading.
	term id.Term
	// early has the requests that are held during an election, in order of arrival.
	early []partitions.Request
	// pause counts the ticks for which the election has lasted.
	pause int
	// known is the catalog state that was last passed to the coordinator.
	known *catalog.State
}

// pauseTicks is how long requests are held during an election. They then continue at the new
// coordinator, and clients notice only the delay.
const pauseTicks = 2 * partitions.ElectionTicks

// hostedCoordinator is a coordinator of any kind.
type hostedCoordinator interface {
	coordinatorControl
	// ask passes a request, which must be for this kind of coordinator.
	ask(q coordinatorRequest, now partitions.Moment)
	// flush carries out the coordinator's outbox, and reports whether it had any work.
	flush(p *partition) bool
}

// typedCoordinator implements hostedCoordinator.
type typedCoordinator[Q coordinatorMessage[A], A coordinatorAnswer] struct{ coordinator[Q, A] }

func (c typedCoordinator[Q, A]) ask(q coordinatorRequest, now partitions.Moment) {
	c.Ask(q.number(), q.(*coordinatorCall[Q, A]).req, now)
}

func (c typedCoordinator[Q, A]) flush(p *partition) bool {
	return c.coordinator.flush(coordinatorHost[Q, A]{p})
}

// coordinatorHost carries out the items of a coordinator's outbox.
type coordinatorHost[Q coordinatorMessage[A], A coordinatorAnswer] struct{ p *partition }

// propose appends a batch of commands to the log. Concluded gets the outcome under the same number.
// With reserve, the batch is written even if the disk is below its reserve.
func (h coordinatorHost[Q, A]) propose(number uint64, batch []byte, reserve bool) {
	p := h.p
	q := &proposalRequest{request: p.address.next(), proposal: number}
	p.waiting[q.request] = q
	p.life.replica.Produce(partitions.Produce{
		Request: q.request, Batch: batch, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation,
		Reserve: reserve,
	}, p.seams.Clock.Now())
}

// answer completes a request that was passed to Ask.
func (h coordinatorHost[Q, A]) answer(n partitions.Request, resp A) {
	if q, ok := h.p.finish(n).(*coordinatorCall[Q, A]); ok {
		h.p.safely(func() { q.answer(resp) })
	}
}

// startCoordinator creates the partition's coordinator, if its topic has one.
func (p *partition) startCoordinator() {
	if topic := coordinatorTopicOf(p.partition.Topic); topic != nil {
		p.coordination = coordination{topic: topic, coordinator: topic.start(p.life.replica.StateMachine(), p.limits)}
	}
}

// moment returns the time for a coordinator's decisions. A wall clock that jumps ahead expires
// nothing until the replica trusts it.
func (p *partition) moment() partitions.Moment { return p.life.replica.Believe(p.seams.Clock.Now()) }

// consult passes a waiting request to the coordinator. A read first waits until a quorum has
// confirmed that this replica still leads, because a deposed leader may not know of recent commits.
func (p *partition) consult(q coordinatorRequest) {
	p.follow()
	c, s := &p.coordination, p.life.replica.RaftStatus()
	switch {
	case c.topic != q.topic():
		p.finish(q.number())
		q.refuse(fmt.Errorf("%s: this partition does not store %s: %w",
			p.name, q.topic().featureTitle, partitions.ErrUnknownTopic))
	case p.paused(s) && len(c.early) < p.limits.Requests:
		c.early = append(c.early, q.number())
	case c.term == 0:
		p.finish(q.number())
		q.refuse(fmt.Errorf("%s: %w", p.name, p.resigned(s)))
	case q.reads():
		p.life.replica.ListOffsets(partitions.ListOffsets{Request: q.number(), At: partitions.OffsetLatest})
	default:
		c.coordinator.ask(q, p.moment())
	}
}

// resumeRead continues a read once a quorum has confirmed that this replica still leads.
func (p *partition) resumeRead(q coordinatorRequest, err error) {
	if err != nil {
		q.refuse(err)
		return
	}
	p.waiting[q.number()] = q
	p.coordination.coordinator.ask(q, p.moment())
}

// paused reports whether requests are held because the leader is unknown or is not ready yet.
func (p *partition) paused(s partitions.RaftStatus) bool {
	unknown := !s.Ready && (s.Role == partitions.RoleLeader || s.LeaderNode == 0)
	return unknown && !p.leaving() && p.coordination.pause < pauseTicks
}

// follow makes the coordinator lead while the replica leads and the partition is not leaving.
func (p *partition) follow() {
	c, s := &p.coordination, p.life.replica.RaftStatus()
	if c.coordinator == nil || p.paused(s) {
		return
	}
	leads := s.Ready && !p.leaving()
	if c.term != 0 && !(leads && c.term == s.Term) {
		c.term = 0
		c.coordinator.Resign(fmt.Errorf("%s: %w", p.name, p.resigned(s)))
	}
	if c.term == 0 && leads {
		c.term = s.Term
		c.coordinator.Lead(s.Term, p.moment())
	}
	if known := p.newest.Load(); known != c.known && c.term != 0 { // before any request, which may depend on it
		c.known = known
		c.coordinator.Know(known)
	}
	early := c.early
	c.early = nil
	for _, n := range early {
		if q, waits := p.waiting[n].(coordinatorRequest); waits {
			p.consult(q)
		}
	}
}

// abandonWait ends the wait of a request whose client has given up.
func (p *partition) abandonWait(q coordinatorRequest) {
	if slices.Contains(p.coordination.early, q.number()) {
		p.finish(q.number())
		q.refuse(fmt.Errorf("%s: no %s is available yet: %w",
			p.name, q.topic().coordinatorTitle, partitions.ErrNotReady))
		return
	}
	p.coordination.coordinator.GiveUp(q.number())
}

// resigned returns the error for requests to a coordinator that does not lead.
func (p *partition) resigned(s partitions.RaftStatus) error {
	switch {
	case p.leaving():
		return p.leaveReason()
	case s.Role == partitions.RoleLeader:
		return fmt.Errorf("the %s is not ready yet (leader epoch %d): %w",
			p.coordination.topic.coordinatorTitle, s.Term, partitions.ErrNotReady)
	}
	return &partitions.NotLeaderError{Leader: s.LeaderNode, Term: s.Term}
}

// carryOutCoordinator carries out the coordinator's outbox until it stays empty.
func (p *partition) carryOutCoordinator() {
	c := &p.coordination
	if c.coordinator == nil || !p.running() {
		return
	}
	p.follow()
	for p.running() && c.coordinator.flush(p) {
		p.carryOutReplica()
	}
	c.coordinator.report(p.meter)
}

// idle reports whether the coordinator needs no ticks.
func (c *coordination) idle() bool { return c.coordinator == nil || c.coordinator.Idle() }

// tickCoordinator passes the time to the coordinator, except during an election.
func (p *partition) tickCoordinator() {
	c := &p.coordination
	if c.coordinator == nil {
		return
	}
	if s := p.life.replica.RaftStatus(); p.paused(s) {
		c.pause++
	} else if s.Ready || s.LeaderNode != 0 {
		c.pause = 0
	}
	if c.term != 0 && c.pause == 0 {
		c.coordinator.DoubtClock(!p.clocks.agrees())
		c.coordinator.Tick(p.moment())
	}
}

// proposalRequest is a coordinator's proposal that waits for its outcome.
type proposalRequest struct {
	request partitions.Request
	// proposal is the coordinator's number for it.
	proposal uint64
}

func (q *proposalRequest) number() partitions.Request                  { return q.request }
func (q *proposalRequest) hand(*partitions.Replica, partitions.Moment) {}

// refuse does nothing. The coordinator has ended with its replica, and the requests that waited for
// the proposal are refused separately.
func (q *proposalRequest) refuse(error) {}
