package actors

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// coordination hosts the coordinator of an internal topic's partition, for one instance of the replica.
// The coordinator runs in the partition's actor and reads the replica's own state machine, so it sees
// exactly what is applied.
//
// Invariants:
//   - The coordinator leads in a term only after the replica was ready in it. By then, all entries
//     of earlier leaders are applied.
//   - Every request in early is also in partition.waiting.
type coordination struct {
	featureBase
	host         coordinationHost
	transactions *transactionSender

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

// coordinationHost is what a coordinator needs from its partition.
type coordinationHost interface {
	requestHost
	active() *replicaInstance
	running() bool
	moment() partitions.Moment
	track(q request)
	carryOutReplica()
	resumer() func(do func())
}

// pauseTicks is how long requests are held during an election. They then continue at the new
// coordinator, and clients notice only the delay.
const pauseTicks = 2 * partitions.ElectionTicks

// hostedCoordinator is a coordinator of any kind.
type hostedCoordinator interface {
	coordinatorControl
	// submit passes a request, which must be for this kind of coordinator.
	submit(q coordinatorRequest, now partitions.Moment)
	// flush carries out the coordinator's outbox, and reports whether it had any work.
	flush(in *coordination) bool
}

// typedCoordinator implements hostedCoordinator.
type typedCoordinator[Q coordinatorMessage[A], A coordinatorResponse] struct{ coordinator[Q, A] }

func (c typedCoordinator[Q, A]) submit(q coordinatorRequest, now partitions.Moment) {
	c.Ask(q.number(), q.(*coordinatorCall[Q, A]).req, now)
}

func (c typedCoordinator[Q, A]) flush(in *coordination) bool {
	return c.coordinator.flush(coordinatorHost[Q, A]{in})
}

// coordinatorHost carries out the items of a coordinator's outbox.
type coordinatorHost[Q coordinatorMessage[A], A coordinatorResponse] struct{ c *coordination }

// propose appends a batch of commands to the log. Concluded gets the outcome under the same number.
// With reserve, the batch is written even if the disk is below its reserve.
func (h coordinatorHost[Q, A]) propose(number uint64, batch []byte, reserve bool) {
	c := h.c
	q := &proposalRequest{request: c.address.next(), proposal: number}
	c.host.track(q)
	c.host.active().replica.Produce(partitions.Produce{
		Request: q.request, Batch: batch, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation,
		Reserve: reserve,
	}, c.seams.Clock.Now())
}

// respond completes a request that was passed to Ask.
func (h coordinatorHost[Q, A]) respond(n partitions.Request, resp A) {
	if q, ok := h.c.host.finish(n).(*coordinatorCall[Q, A]); ok {
		h.c.safely(func() { q.respond(resp) })
	}
}

func (c *coordination) Reset() {
	*c = coordination{featureBase: c.featureBase, host: c.host, transactions: c.transactions}
}

// Start creates the partition's coordinator, if its topic has one.
func (c *coordination) Start() {
	if topic := coordinatorTopicOf(c.partition.Topic); topic != nil {
		c.topic, c.coordinator = topic, topic.start(c.host.active().replica.StateMachine(), c.limits)
	}
}

// submit passes a waiting request to the coordinator. A read first waits until a quorum has
// confirmed that this replica still leads, because a deposed leader may not know of recent commits.
func (c *coordination) submit(q coordinatorRequest) {
	c.follow()
	s := c.host.active().replica.RaftStatus()
	switch {
	case c.topic != q.topic():
		c.host.finish(q.number())
		q.reject(fmt.Errorf("%s: this partition does not store %s: %w",
			c.name, q.topic().featureTitle, partitions.ErrUnknownTopic))
	case c.paused(s) && len(c.early) < c.limits.Requests:
		c.early = append(c.early, q.number())
	case c.term == 0:
		c.host.finish(q.number())
		q.reject(fmt.Errorf("%s: %w", c.name, c.resigned(s)))
	case q.reads():
		c.host.active().replica.Reads().ListOffsets(partitions.ListOffsets{Request: q.number(), At: partitions.OffsetLatest})
	default:
		c.coordinator.submit(q, c.host.moment())
	}
}

// resumeRead continues a read once a quorum has confirmed that this replica still leads.
func (c *coordination) resumeRead(q coordinatorRequest, err error) {
	if err != nil {
		q.reject(err)
		return
	}
	c.host.track(q)
	c.coordinator.submit(q, c.host.moment())
}

// paused reports whether requests are held because the leader is unknown or is not ready yet.
func (c *coordination) paused(s replica.RaftStatus) bool {
	unknown := !s.Ready && (s.Role == partitions.RoleLeader || s.LeaderNode == 0)
	return unknown && !c.host.leaving() && c.pause < pauseTicks
}

// follow makes the coordinator lead while the replica leads and the partition is not leaving. It
// also passes on the newest catalog state, and resubmits the requests held during an election.
func (c *coordination) follow() {
	s := c.host.active().replica.RaftStatus()
	if c.coordinator == nil || c.paused(s) {
		return
	}
	leads := s.Ready && !c.host.leaving()
	if c.term != 0 && !(leads && c.term == s.Term) {
		c.term = 0
		c.coordinator.Resign(fmt.Errorf("%s: %w", c.name, c.resigned(s)))
	}
	if c.term == 0 && leads {
		c.term = s.Term
		c.coordinator.Lead(s.Term, c.host.moment())
	}
	if known := c.newest.Load(); known != c.known && c.term != 0 { // before any request, which may depend on it
		c.known = known
		c.coordinator.Know(known)
	}
	early := c.early
	c.early = nil
	for _, n := range early {
		if q, waits := c.host.pending(n).(coordinatorRequest); waits {
			c.submit(q)
		}
	}
}

// abandonWait ends the wait of a request whose client has given up.
func (c *coordination) abandonWait(q coordinatorRequest) {
	if slices.Contains(c.early, q.number()) {
		c.host.finish(q.number())
		q.reject(fmt.Errorf("%s: no %s is available yet: %w",
			c.name, q.topic().coordinatorTitle, partitions.ErrNotReady))
		return
	}
	c.coordinator.GiveUp(q.number())
}

// resigned returns the error for requests to a coordinator that does not lead.
func (c *coordination) resigned(s replica.RaftStatus) error {
	switch {
	case c.host.leaving():
		return c.host.leaveReason()
	case s.Role == partitions.RoleLeader:
		return fmt.Errorf("the %s is not ready yet (leader epoch %d): %w",
			c.topic.coordinatorTitle, s.Term, partitions.ErrNotReady)
	}
	return &partitions.NotLeaderError{Leader: s.LeaderNode, Term: s.Term}
}

// Step carries out the coordinator's outbox until it stays empty.
func (c *coordination) Step() {
	if c.coordinator == nil || !c.host.running() {
		return
	}
	c.follow()
	for c.host.running() && c.coordinator.flush(c) {
		c.host.carryOutReplica()
	}
	c.coordinator.report(c.meter)
}

func (c *coordination) EndTurn() (needsTicks bool) {
	return c.coordinator != nil && !c.coordinator.Idle()
}

func (c *coordination) Describe(s *partitions.Status) {
	if c.coordinator != nil {
		c.coordinator.describe(s)
	}
}

// Tick passes the time to the coordinator, except during an election.
func (c *coordination) Tick() {
	if c.coordinator == nil {
		return
	}
	if s := c.host.active().replica.RaftStatus(); c.paused(s) {
		c.pause++
	} else if s.Ready || s.LeaderNode != 0 {
		c.pause = 0
	}
	if c.term != 0 && c.pause == 0 {
		agreed, now := c.clocks.agrees(), c.host.moment()
		c.coordinator.DoubtClock(!agreed || c.host.active().replica.Misdated(now))
		c.coordinator.Tick(now)
	}
}

// proposalRequest is a coordinator's proposal that waits for its outcome.
type proposalRequest struct {
	request partitions.Request
	// proposal is the coordinator's number for it.
	proposal uint64
}

func (q *proposalRequest) number() partitions.Request                 { return q.request }
func (q *proposalRequest) passTo(*replica.Replica, partitions.Moment) {}

// reject does nothing. The coordinator has ended with its replica, and the requests that waited for
// the proposal are rejected separately.
func (q *proposalRequest) reject(error) {}
