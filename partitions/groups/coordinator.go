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

// Coordinator answers the requests for groups of one partition of __groups, while this replica leads it. It proposes its decisions as commands for
// the log, and tells a client only after they are applied. So the fold alone decides who is a member and what is committed. The coordinator itself
// knows only which requests wait for an answer, and for how long each member has been silent.
//
// It does nothing by itself. Its owner hands in requests, the time and the outcome of proposals, and takes the Outbox after every call. It is not
// safe for concurrent use.
//
// A request is an asked from Ask until answer, and is answered exactly once. Its handler may do one of these:
//
//   - Answer it at once.
//   - Propose a command, and answer in the function that is called when the command is applied or has failed.
//   - Change the group's members, which is a proposal, too. A group has at most one change under way. A request that depends on the outcome is held,
//     and handled again afterwards.
//   - Keep the asked, and answer it when something else happens. asked.giveUp then has the answer for a client that stops waiting.
//
// A kind of group plugs in at four places: handle for its requests, Lead for a new leader, expel for a member that has been silent for too long
// (attend restarts its time), and state.
//
// Invariant: a coordinator that does not lead has no members, timers, proposals or open requests.
type Coordinator struct {
	fold       *StateMachine
	limits     Limits // configured, with the cluster settings applied
	configured Limits
	now        partitions.Moment // of the present call
	term       id.Term           // in which the replica leads; 0: it does not
	topics     *catalog.State    // the newest known state; nil at first
	counted    topicCount        // of topics
	// named counts the member ids that were made in this term.
	named uint64

	groups    map[string]*attended
	attendees int // of all groups
	bytes     int // of all groups: see measure
	measured  measurement
	// removing has the groups whose expire or discard command is in flight, each with the joins that
	// wait for it. None of them is in groups.
	removing  map[string][]*asked
	timers    timers
	sweep     sweep
	enlisting enlisting
	readers   map[id.Producer][]*offsetReader // by the producer whose transaction they wait for

	open     map[partitions.Request]*asked // requests without an answer
	counts   Counts
	answers  []Answered
	releases []Release
	gathered []proposed // commands for the next Outbox
	proposed proposals.Tracker[proposed]
}

// standstill is the longest pause between two calls after which silence still counts. After a longer one, what members have sent meanwhile is yet to
// be handled, so that time does not count against them.
const standstill = 2 * time.Second

// asked is a request without an answer.
type asked struct {
	number  partitions.Request
	request Request
	// giveUp makes the answer for a client that stops waiting; nil: the outcome is unknown.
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

// Outbox is what the owner has to do, in this order.
type Outbox struct {
	Proposals []Proposal
	// Enlists go to the transactions' coordinators. The owner passes each answer to Coordinator.Enlisted.
	Enlists []partitions.Enlist
	// Releases go to the leaders of their partitions as queues.OpReleaseAll. Their outcome is ignored.
	Releases []Release
	Answers  []Answered
}

// Proposal is a record batch to append with AcksQuorum. The owner reports the outcome to Coordinator.Concluded.
type Proposal struct {
	Number uint64 // never used again by the same coordinator
	Batch  []byte
	// Reserve is set for markers, which must be written even if the disk is full.
	Reserve bool
}

// Answered is the answer to a request.
type Answered struct {
	Request partitions.Request
	Answer  Answer
}

// NewCoordinator returns the coordinator of a fold's groups. It refuses all requests until Lead.
func NewCoordinator(f *StateMachine, l Limits) *Coordinator {
	c := &Coordinator{fold: f, limits: l.orDefaults(), configured: l.orDefaults()}
	c.clear()
	return c
}

func (c *Coordinator) clear() {
	c.term, c.named = 0, 0
	c.groups, c.attendees, c.timers, c.sweep = map[string]*attended{}, 0, timers{}, sweep{}
	c.open, c.gathered = map[partitions.Request]*asked{}, nil
	c.proposed.Clear()
	c.readers, c.removing = map[id.Producer][]*offsetReader{}, map[string][]*asked{}
	c.enlisting.clear()
}

// Lead says that the replica leads and has applied everything that was committed in earlier terms. Members get a full session timeout.
func (c *Coordinator) Lead(term id.Term, now partitions.Moment) {
	if c.term != 0 {
		c.Resign(partitions.ErrNotLeader)
	}
	c.now, c.term = now, term
	for _, name := range c.fold.names() {
		now := c.fold.groups[name]
		if len(now.Members) == 0 {
			continue
		}
		g := c.attended(name)
		for i := range now.Members {
			c.attend(g, &now.Members[i])
		}
		switch now.Kind {
		case Classic:
			c.resumeClassic(g, now)
		case Share:
			c.resumeShare(g, now)
		default:
			c.resumeHeartbeat(g, now)
		}
	}
	c.startSweep()
}

// Resign says that the replica no longer leads. All open requests are answered with why, or with partitions.ErrOutcomeUnknown if the log may still
// commit what was proposed for them.
func (c *Coordinator) Resign(why error) {
	c.term = 0
	for p := range c.proposed.Commands() {
		p.then(fmt.Errorf("%w: %v", partitions.ErrOutcomeUnknown, why))
	}
	for _, p := range c.gathered {
		p.then(why)
	}
	for _, number := range sorted(c.open) {
		x := c.open[number]
		c.answer(x, x.request.Refuse(why))
	}
	c.clear()
}

// Know hands in the topics that exist. Before the first call, commits for any topic are accepted.
func (c *Coordinator) Know(s *catalog.State) {
	c.topics, c.limits = s, c.configured.withSettings(s)
	c.forgetTopics()
	c.divideAnew()
}

// Ask hands in a request, which the caller must not change any more. A later Outbox has the answer. The number must not be used again before that.
func (c *Coordinator) Ask(n partitions.Request, q Request, now partitions.Moment) {
	c.pass(now)
	x := &asked{number: n, request: q}
	if full := len(c.open) >= c.limits.Waiting; full || c.term == 0 {
		err := partitions.ErrNotReady
		if full {
			err = fmt.Errorf("the coordinator has reached its limit of %d pending group requests: %w",
				len(c.open), partitions.ErrThrottled)
		}
		c.answers = append(c.answers, Answered{n, q.Refuse(err)})
		return
	}
	c.open[n] = x
	c.handle(x)
}

// handle answers a request, or makes sure that it will be answered.
func (c *Coordinator) handle(x *asked) {
	if c.term == 0 {
		return // Resign answers it
	}
	if c.awaitRemoval(x) {
		return
	}
	if err := c.checkNotQueue(x.request); err != nil {
		c.refuse(x, err)
		return
	}
	switch q := x.request.(type) {
	case *ClassicJoin:
		c.classicJoin(x, q)
	case *ClassicSync:
		c.classicSync(x, q)
	case *ClassicBeat:
		c.classicBeat(x, q)
	case *Beat:
		c.beat(x, q)
	case *ShareBeat:
		c.shareBeat(x, q)
	case *Leave:
		c.leave(x, q)
	case *CommitOffsets:
		c.commitOffsets(x, q)
	case *CommitInTransaction:
		c.commitInTransaction(x, q)
	case *EndTransaction:
		c.endTransaction(x, q)
	case *FetchOffsets:
		c.fetchOffsets(x, q)
	case *DeleteOffsets:
		c.deleteOffsets(x, q)
	case *Describe:
		c.describe(x, q)
	case *List:
		c.list(x, q)
	case *Delete:
		c.deleteGroup(x, q)
	default:
		c.refuse(x, fmt.Errorf("unknown request kind %d: %w", q.kind(), ErrInvalidRequest))
	}
}

// answer ends a request. It does nothing if the request has been answered.
func (c *Coordinator) answer(x *asked, a Answer) {
	if c.open[x.number] != x {
		return
	}
	delete(c.open, x.number)
	c.answers = append(c.answers, Answered{x.number, a})
}

func (c *Coordinator) refuse(x *asked, err error) { c.answer(x, x.request.Refuse(err)) }

// GiveUp says that the client has stopped waiting. The request is answered at once with what is known.
func (c *Coordinator) GiveUp(n partitions.Request) {
	x := c.open[n]
	switch {
	case x == nil: // it has been answered meanwhile
	case x.giveUp != nil:
		c.answer(x, x.giveUp())
	default:
		c.refuse(x, partitions.ErrOutcomeUnknown)
	}
}

// Tick hands in the time. The owner calls it every partitions.TickMillis unless the coordinator is Idle.
func (c *Coordinator) Tick(now partitions.Moment) {
	c.pass(now)
	c.timers.pass(now.Elapsed)
}

// pass notes the time of a call. After a standstill it gives members more time.
func (c *Coordinator) pass(now partitions.Moment) {
	if stood := now.Elapsed - c.now.Elapsed; stood > standstill && !c.Idle() {
		c.timers.delay(stood + standstill)
	}
	c.now = now
}

// Idle tells whether the coordinator needs no ticks: there are no members, and nothing waits or expires.
func (c *Coordinator) Idle() bool {
	return c.term == 0 || len(c.fold.groups) == 0 && len(c.groups) == 0 && len(c.open) == 0 && c.proposed.Len() == 0
}

func sorted[K cmp.Ordered, V any](m map[K]V) []K {
	keys := make([]K, 0, len(m))
	for k := range m { // any order: sorted below
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}
