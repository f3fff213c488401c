package transactions

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Coordinator serves the transactional ids of one partition while its replica leads. Its owner
// passes in requests, the time and the outcomes of proposals and markers, and then takes the
// Outbox. It is not safe for concurrent use.
//
// Invariants:
//   - A coordinator that does not lead has no calls, proposals, deadlines or markings.
//   - Each call has a command in flight or waits in a marking.
//   - After sync, an id has a deadline if it has an open transaction, and a marking if the state
//     machine has markers due for it.
type Coordinator struct {
	machine *StateMachine
	limits  Limits
	now     partitions.Moment
	term    id.Term // 0 if the replica does not lead
	catalog *catalog.State
	counts  Counts

	calls   map[partitions.Request]*call
	answers []Answered

	log       commandLog
	markers   markers
	timeouts  timeouts
	evictions evictions
}

// call is a request that has no response yet.
type call struct {
	number  partitions.Request
	request Request
	// deadline is the monotonic time after which the call no longer waits for markers.
	deadline time.Duration
	// result is the response that waits for markers, or nil if the request must be handled again.
	result Answer
}

// Outbox is the work that the coordinator's owner must do, in the order of the fields.
type Outbox struct {
	Proposals []Proposal
	Markers   []Delivery
	Answers   []Answered
}

// Proposal is a batch to append with AcksQuorum. The owner passes the outcome to Concluded.
type Proposal struct {
	Number  uint64 // never reused by the same coordinator
	Batch   []byte
	Reserve bool // see partitions.Produce
}

// Delivery is a marker for a partition's leader. The owner passes the outcome to Marked.
type Delivery struct {
	Partition id.Partition
	Marker    partitions.Marker
}

// Answered is the response to a request.
type Answered struct {
	Request partitions.Request
	Answer  Answer
}

// Counts are the transactions that a coordinator has decided since it was created.
type Counts struct {
	Committed int64
	Aborted   int64 // by their producer or an operator
	TimedOut  int64
	Fenced    int64 // aborted because their id was initialized again
}

// Since returns the increase of the totals over earlier.
func (c Counts) Since(earlier Counts) Counts {
	return Counts{c.Committed - earlier.Committed, c.Aborted - earlier.Aborted,
		c.TimedOut - earlier.TimedOut, c.Fenced - earlier.Fenced}
}

func (c *Counts) add(d *decision) {
	switch {
	case d.commit:
		c.Committed++
	case d.cause == ByTimeout:
		c.TimedOut++
	case d.cause == ByInit:
		c.Fenced++
	default:
		c.Aborted++
	}
}

// NewCoordinator returns the coordinator of a state machine. It rejects all requests until Lead.
func NewCoordinator(f *StateMachine, l Limits) *Coordinator {
	c := &Coordinator{machine: f, limits: l.orDefaults()}
	c.clear()
	return c
}

func (c *Coordinator) clear() {
	c.term, c.calls = 0, map[partitions.Request]*call{}
	c.log.clear()
	c.markers = markers{
		last: c.markers.last, byID: map[string]*marking{}, awaited: map[string]*marking{},
		sent: map[partitions.Request]*delivery{},
	}
	c.timeouts, c.evictions = timeouts{byID: map[string]*deadline{}}, evictions{}
}

// Counts returns the running totals.
func (c *Coordinator) Counts() Counts { return c.counts }

// Lead is called when the replica leads and has applied all entries of earlier terms. It resumes
// the markers and timeouts of earlier leaders.
func (c *Coordinator) Lead(term id.Term, now partitions.Moment) {
	if c.term != 0 {
		c.Resign(partitions.ErrNotLeader)
	}
	c.now, c.term = now, term
	counts := c.counts
	for _, name := range c.machine.ids() {
		c.sync(name)
	}
	c.counts = counts // earlier leaders have counted these decisions
	c.timeouts.inherit()
	// A broker that has just started may not know the newest transactional.id.expiration.ms yet.
	c.timeouts.nextExpiry = now.Elapsed + min(expiryInterval, c.limits.Expiry)
}

// Resign is called when the replica no longer leads. It responds to all requests, with
// partitions.ErrOutcomeUnknown if their commands may still commit.
func (c *Coordinator) Resign(why error) {
	for p := range c.log.proposed.Commands() {
		if p.call != nil {
			c.reject(p.call, fmt.Errorf("%w: %v", partitions.ErrOutcomeUnknown, why))
		}
	}
	for _, n := range sorted(c.calls) {
		x := c.calls[n]
		if _, initialized := x.result.(*Initialized); initialized {
			c.reject(x, fmt.Errorf("%w: %v", partitions.ErrOutcomeUnknown, why))
		}
		c.abandon(x, why)
	}
	c.clear()
}

// Know passes the newest catalog state, which has the cluster settings and the deleted topics.
func (c *Coordinator) Know(s *catalog.State) { c.catalog = s }

// Ask passes a request. A later Outbox has its response.
func (c *Coordinator) Ask(n partitions.Request, q Request, now partitions.Moment) {
	c.now = now
	x := &call{number: n, request: q, deadline: now.Elapsed + MaxWait}
	c.calls[n] = x
	if err := c.validate(q); err != nil {
		c.reject(x, err)
		return
	}
	c.handle(x)
}

// validate makes the checks that do not depend on a transaction's state.
func (c *Coordinator) validate(q Request) error {
	_, lists := q.(*List)
	switch {
	case c.term == 0:
		return partitions.ErrNotReady
	case len(c.calls) > c.limits.Waiting:
		return fmt.Errorf("the coordinator has reached its limit of %d pending transaction requests: %w",
			c.limits.Waiting, partitions.ErrThrottled)
	case lists:
		return nil
	}
	if err := CheckID(idOf(q)); err != nil {
		return err
	}
	switch q := q.(type) {
	case *Init:
		return c.admit(q)
	case *Enlist:
		if len(q.Partitions) > MaxPartitions {
			return fmt.Errorf("a transaction can have at most %d partitions: %w", MaxPartitions, partitions.ErrTooManyTransactions)
		}
	}
	return nil
}

// idOf returns the transactional id of a request or command, or "".
func idOf(m message) string {
	switch m := m.(type) {
	case *Init:
		return m.ID
	case *Enlist:
		return m.ID
	case *End:
		return m.ID
	case *Abort:
		return m.ID
	case *Describe:
		return m.ID
	case *timeout:
		return m.id
	case *done:
		return m.id
	case *evict:
		return m.id
	}
	return ""
}

func (c *Coordinator) handle(x *call) {
	switch q := x.request.(type) {
	case *Describe:
		c.respond(x, c.describe(q))
	case *List:
		c.respond(x, c.list(q))
	case *Enlist:
		if q.Add {
			c.log.gather(q, x)
		} else {
			c.sync(q.ID)
			c.conclude(x, q.check(c.machine))
		}
	case *Init:
		c.ensureBase()
		c.log.gather(q, x)
	case command:
		c.log.gather(q, x)
	}
}

// conclude completes a call with the state machine's response, or lets it wait for markers first.
func (c *Coordinator) conclude(x *call, a Answer) {
	end, ends := x.request.(*End)
	switch err := a.Refused(); {
	case errors.Is(err, errMarking):
	case err != nil || ends && !end.AwaitMarkers:
		c.respond(x, a)
		return
	default:
		x.result = a
	}
	if m := c.markers.byID[idOf(x.request)]; m != nil && m.due > 0 {
		c.markers.hold(m, x)
		return
	}
	c.resume(x)
}

// resume continues a call for which no markers are due any more.
func (c *Coordinator) resume(x *call) {
	switch {
	case c.calls[x.number] != x:
	case x.result != nil:
		c.respond(x, x.result)
	default:
		c.handle(x)
	}
}

// abandon ends a call that has no command in the log. A decision is reported even though its
// markers are still due.
func (c *Coordinator) abandon(x *call, why error) {
	if _, decided := x.result.(*Ended); decided {
		c.respond(x, x.result)
		return
	}
	c.reject(x, why)
}

// GiveUp is called when a client stops waiting.
func (c *Coordinator) GiveUp(n partitions.Request) {
	if x := c.calls[n]; x != nil {
		c.abandon(x, partitions.ErrOutcomeUnknown)
	}
}

// respond completes a call. It does nothing if the call already has a response.
func (c *Coordinator) respond(x *call, a Answer) {
	if c.calls[x.number] == x {
		delete(c.calls, x.number)
		c.answers = append(c.answers, Answered{Request: x.number, Answer: a})
	}
}

func (c *Coordinator) reject(x *call, err error) { c.respond(x, x.request.Refuse(err)) }

// sync starts and stops an id's deadline and markers to match the state machine.
func (c *Coordinator) sync(transactionalID string) {
	if r := c.machine.records[transactionalID]; r != nil {
		c.timeouts.sync(r, c.now.Elapsed)
		c.syncMarkers(r)
	}
}

// Tick passes the time. The owner calls it every partitions.TickMillis unless Idle returns true.
func (c *Coordinator) Tick(now partitions.Moment) {
	c.now = now
	c.tickMarkers()
	c.tickTimeouts()
	c.expireIDs()
}

// Idle reports whether the coordinator needs no ticks.
func (c *Coordinator) Idle() bool { return c.term == 0 || len(c.machine.records) == 0 }

// Outbox returns and clears the work that has accumulated.
func (c *Coordinator) Outbox() Outbox {
	out := Outbox{Proposals: c.log.flush(c.now), Markers: c.markers.outbox, Answers: c.answers}
	c.markers.outbox, c.answers = nil, nil
	return out
}

func sorted[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
