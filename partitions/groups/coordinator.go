package groups

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/internal/proposals"
)

// Coordinator serves the group requests for one partition of __groups while this replica leads it.
// It proposes its decisions as commands, and responds only after they are applied. The state
// machine alone therefore determines the members and the committed offsets. The coordinator itself
// tracks only pending requests and session timeouts.
//
// It is passive. Its owner passes in requests, the time and the outcomes of proposals, and takes
// the Outbox after every call. It is not safe for concurrent use.
//
// A request is a pendingRequest from Ask until respond, and gets exactly one response. Its handler
// does one of the following:
//   - It responds at once.
//   - It proposes a command, and responds in the callback that runs when the command is applied or
//     has failed.
//   - It changes the group's members, which is also a proposal. A group has at most one change in
//     flight. A request that depends on its outcome is handled again afterwards.
//   - It keeps the request, and responds on a later event. pendingRequest.giveUp then builds the
//     response for a client that stops waiting.
//
// Each kind of group plugs in at four places: handle for its requests, Lead for a new leader,
// expireSession for a session timeout (which startSession restarts), and state.
//
// Invariant: a coordinator that does not lead has no members, timers, proposals or open requests.
type Coordinator struct {
	machine    *StateMachine
	limits     Limits // configured, with the cluster settings applied
	configured Limits
	now        partitions.Moment // of the current call
	term       id.Term           // in which the replica leads; 0: it does not
	topics     *catalog.State    // the newest known state; nil at first
	counted    topicCount        // of topics
	// idsIssued counts the member ids generated in this term.
	idsIssued uint64

	groups      map[string]*activeGroup
	numSessions int // of all groups
	bytes       int // of all groups: see measure
	measured    measurement
	// numTaskOffsets counts the offsets that the members of streams groups have reported.
	numTaskOffsets int
	// removing has the groups whose expire or discard command is in flight, each with the joins that
	// wait for it. None of them is in groups.
	removing  map[string][]*pendingRequest
	timers    timers
	sweep     sweep
	enlisting enlisting
	readers   map[id.Producer][]*offsetReader // by the producer whose transaction they wait for

	open     map[partitions.Request]*pendingRequest // requests without a response
	counts   Counts
	answers  []Answered
	releases []Release
	gathered []proposed // commands for the next Outbox
	proposed proposals.Tracker[proposed]
}

// maxStall is the longest pause between two calls that counts towards session timeouts. After a
// longer one, the heartbeats that members sent meanwhile are still queued, so the pause does not
// count against them.
const maxStall = 2 * time.Second

// pendingRequest is a request that has no response yet.
type pendingRequest struct {
	number  partitions.Request
	request Request
	// giveUp builds the response for a client that stops waiting. If it is nil, the outcome is
	// unknown.
	giveUp func() Answer
}

// proposed is a command on its way into the log. then is called once: with nil when the command is applied, and otherwise with the reason.
type proposed struct {
	command []byte
	then    func(err error)
	counts  Counts // to add when it is applied
	reserve bool   // see Proposal.Reserve
}

// Encode implements proposals.Command.
func (p proposed) Encode() []byte { return p.command }

// Outbox is the work for the owner, in this order.
type Outbox struct {
	Proposals []Proposal
	// Enlists go to the transactions' coordinators. The owner passes each response to
	// Coordinator.Enlisted.
	Enlists []partitions.Enlist
	// Releases go to the leaders of their partitions as queues.OpReleaseAll. Their outcome is ignored.
	Releases []Release
	Answers  []Answered
	// Purges are deleted topics whose committed offsets take room that live groups need.
	Purges []id.TopicID
	// Expiring has the names and commits of the groups whose expiry is among Proposals, for the audit log.
	Expiring []Group
	// Probes are partitions whose log start the owner passes to Coordinator.Probed.
	Probes []id.Partition
}

// Proposal is a record batch to append with AcksQuorum. The owner reports the outcome to Coordinator.Concluded.
type Proposal struct {
	Number uint64 // never reused by the same coordinator
	Batch  []byte
	// Reserve is set for markers, which must be written even if the disk is full.
	Reserve bool
}

// Answered is the response to a request.
type Answered struct {
	Request partitions.Request
	Answer  Answer
}

// NewCoordinator returns the coordinator of a state machine's groups. It rejects all requests until
// Lead.
func NewCoordinator(f *StateMachine, l Limits) *Coordinator {
	c := &Coordinator{machine: f, limits: l.orDefaults(), configured: l.orDefaults()}
	c.clear()
	return c
}

func (c *Coordinator) clear() {
	c.term, c.idsIssued, c.numTaskOffsets = 0, 0, 0
	c.groups, c.numSessions, c.timers, c.sweep = map[string]*activeGroup{}, 0, timers{}, sweep{loading: map[id.TopicID]bool{}}
	c.open, c.gathered = map[partitions.Request]*pendingRequest{}, nil
	c.proposed.Clear()
	c.readers, c.removing = map[id.Producer][]*offsetReader{}, map[string][]*pendingRequest{}
	c.enlisting.clear()
}

// Lead is called when the replica leads and has applied all entries of earlier terms. Members get a
// full session timeout.
func (c *Coordinator) Lead(term id.Term, now partitions.Moment) {
	if c.term != 0 {
		c.Resign(partitions.ErrNotLeader)
	}
	c.now, c.term = now, term
	for _, name := range c.machine.names() {
		stored := c.machine.groups[name]
		if len(stored.Members) == 0 {
			continue
		}
		g := c.activeGroup(name)
		for i := range stored.Members {
			c.startSession(g, &stored.Members[i])
		}
		switch stored.Kind {
		case Classic:
			c.resumeClassic(g, stored)
		case Share:
			c.resumeShare(g, stored)
		case Streams:
			c.resumeHeartbeat(c.activeStreamsGroup(name), stored)
		default:
			c.resumeHeartbeat(g, stored)
		}
	}
	c.startSweep()
}

// Resign is called when the replica no longer leads. It fails all open requests with why, or with
// partitions.ErrOutcomeUnknown if their commands may still commit.
func (c *Coordinator) Resign(why error) {
	c.term = 0
	for p := range c.proposed.Commands() {
		p.then(fmt.Errorf("%w: %v", partitions.ErrOutcomeUnknown, why))
	}
	for _, p := range c.gathered {
		p.then(why)
	}
	for _, number := range sorted(c.open) {
		req := c.open[number]
		c.respond(req, req.request.Refuse(why))
	}
	c.clear()
}

// Know passes the current catalog state. Before the first call, commits for any topic are accepted.
func (c *Coordinator) Know(s *catalog.State) {
	before := c.topics
	c.topics, c.limits = s, c.configured.withSettings(s)
	c.followRecreations(before)
	c.followGrowth(before)
	c.forgetTopics()
	c.subscribeIfDue()
	c.reassignAll()
}

// Ask submits a request, which the caller must not modify afterwards. A later Outbox has the
// response. n must not be reused before then.
func (c *Coordinator) Ask(n partitions.Request, q Request, now partitions.Moment) {
	c.advanceClock(now)
	req := &pendingRequest{number: n, request: q}
	if full := len(c.open) >= c.limits.Waiting; full || c.term == 0 {
		err := partitions.ErrNotReady
		if full {
			err = fmt.Errorf("the coordinator has reached its limit of %d pending group requests: %w",
				len(c.open), partitions.ErrThrottled)
		}
		c.answers = append(c.answers, Answered{n, q.Refuse(err)})
		return
	}
	c.open[n] = req
	c.handle(req)
}

// handle responds to a request, or arranges for a later response.
func (c *Coordinator) handle(req *pendingRequest) {
	if c.term == 0 {
		return // Resign responds to it
	}
	if c.awaitRemoval(req) {
		return
	}
	if err := cmp.Or(c.checkNotQueue(req.request), c.checkNotStreams(req.request)); err != nil {
		c.reject(req, err)
		return
	}
	switch q := req.request.(type) {
	case *ClassicJoin:
		c.classicJoin(req, q)
	case *ClassicSync:
		c.classicSync(req, q)
	case *ClassicBeat:
		c.classicBeat(req, q)
	case *Beat:
		c.beat(req, q)
	case *ShareBeat:
		c.shareBeat(req, q)
	case *StreamsBeat:
		c.streamsBeat(req, q)
	case *Leave:
		c.leave(req, q)
	case *CommitOffsets:
		c.commitOffsets(req, q)
	case *CopyOffsets:
		c.copyOffsets(req, q)
	case *CommitInTransaction:
		c.commitInTransaction(req, q)
	case *EndTransaction:
		c.endTransaction(req, q)
	case *FetchOffsets:
		c.fetchOffsets(req, q)
	case *FetchSubscriptions:
		c.fetchSubscriptions(req, q)
	case *DeleteOffsets:
		c.deleteOffsets(req, q)
	case *Describe:
		c.describe(req, q)
	case *List:
		c.list(req, q)
	case *Delete:
		c.deleteGroup(req, q)
	default:
		c.reject(req, fmt.Errorf("unknown request kind %d: %w", q.kind(), ErrInvalidRequest))
	}
}

// respond completes a request. It does nothing if the request already has a response.
func (c *Coordinator) respond(req *pendingRequest, a Answer) {
	if c.open[req.number] != req {
		return
	}
	delete(c.open, req.number)
	c.answers = append(c.answers, Answered{req.number, a})
}

func (c *Coordinator) reject(req *pendingRequest, err error) { c.respond(req, req.request.Refuse(err)) }

// GiveUp is called when a client has stopped waiting. The request gets an immediate response with
// what is known.
func (c *Coordinator) GiveUp(n partitions.Request) {
	req := c.open[n]
	switch {
	case req == nil: // it already has a response
	case req.giveUp != nil:
		c.respond(req, req.giveUp())
	default:
		c.reject(req, partitions.ErrOutcomeUnknown)
	}
}

// Tick passes the time. The owner calls it every partitions.TickMillis unless the coordinator is
// Idle.
func (c *Coordinator) Tick(now partitions.Moment) {
	c.advanceClock(now)
	c.timers.fire(now.Elapsed)
}

// advanceClock records the time of a call. After a stall it extends all timers.
func (c *Coordinator) advanceClock(now partitions.Moment) {
	if pause := now.Elapsed - c.now.Elapsed; pause > maxStall && !c.Idle() {
		c.timers.delay(pause + maxStall)
	}
	c.now = now
}

// Idle reports whether the coordinator needs no ticks: it has no members, no pending work and
// nothing that can expire.
func (c *Coordinator) Idle() bool {
	return c.term == 0 || len(c.machine.groups) == 0 && len(c.groups) == 0 && len(c.open) == 0 && c.proposed.Len() == 0
}

func sorted[K cmp.Ordered, V any](m map[K]V) []K {
	keys := make([]K, 0, len(m))
	for k := range m { // any order: sorted below
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}
