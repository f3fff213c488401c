package actors

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// coordination is what a partition of the topic that groups live in has beside its replica, in each of its lives: the coordinator of the
// partition's groups. It works on the replica's own fold, in the partition's actor, so whatever it knows of a group is what is applied.
//
// Invariants: the coordinator leads in a term only after the replica was ready in it: then all that earlier leaders wrote is applied. Who is in
// early is in waiting, too.
type coordination struct {
	groups *groups.Coordinator  // nil for partitions of other topics
	term   id.Term              // that it leads in; 0: it does not
	early  []partitions.Request // in the order they came: they wait until the coordinator is known
	pause  int                  // ticks for which that is not known
	topics *catalog.State       // that it was told of
	told   groups.Counts        // as the meter was last told
}

// pauseTicks is how long members are kept waiting until the coordinator of their group is known. Then they go on there, and notice nothing but
// the pause.
const pauseTicks = 2 * partitions.ElectionTicks

// coordinate begins what a partition of groups has beside its replica.
func (p *partition) coordinate() {
	if fold, is := p.life.replica.Fold().(*groups.Fold); is {
		p.coordination.groups = groups.NewCoordinator(fold, p.limits.Groups)
	}
}

// moment is the present one for decisions about groups: a wall clock that was set ahead makes nothing old before it is believed.
func (p *partition) moment() partitions.Moment { return p.life.replica.Believe(p.seams.Clock.Now()) }

// consult hands a request that was let in to the coordinator. What only asks waits until a quorum has confirmed that this replica still
// leads: an earlier leader may not know what has been committed since.
func (p *partition) consult(q *groupRequest) {
	p.follow()
	c, s := &p.coordination, p.life.replica.Standing()
	switch {
	case c.groups == nil:
		p.finish(q.request)
		q.refuse(fmt.Errorf("%s: this partition does not store consumer groups: %w",
			p.name, partitions.ErrUnknownTopic))
	case p.paused(s) && len(c.early) < p.limits.Requests:
		c.early = append(c.early, q.request)
	case c.term == 0:
		p.finish(q.request)
		q.refuse(fmt.Errorf("%s: %w", p.name, p.resigned(s)))
	case groups.Reads(q.asked):
		p.life.replica.ListOffsets(partitions.ListOffsets{Request: q.request, At: partitions.OffsetLatest})
	default:
		c.groups.Ask(q.request, q.asked, p.moment())
	}
}

// confirmed goes on with a request that waited for that.
func (p *partition) confirmed(q *groupRequest, err error) {
	if err != nil {
		q.refuse(err)
		return
	}
	p.waiting[q.request] = q
	p.coordination.groups.Ask(q.request, q.asked, p.moment())
}

// paused tells that the leader is not known, or that this replica will lead in a moment.
func (p *partition) paused(s partitions.Standing) bool {
	unknown := !s.Ready && (s.Role == partitions.RoleLeader || s.LeaderNode == 0)
	return unknown && !p.leaving() && p.coordination.pause < pauseTicks
}

// follow has the coordinator lead while the replica does, and not when the partition ends.
func (p *partition) follow() {
	c, s := &p.coordination, p.life.replica.Standing()
	if c.groups == nil || p.paused(s) {
		return
	}
	leads := s.Ready && !p.leaving()
	if c.term != 0 && !(leads && c.term == s.Term) {
		c.term = 0
		c.groups.Resign(fmt.Errorf("%s: %w", p.name, p.resigned(s)))
	}
	if c.term == 0 && leads {
		c.term = s.Term
		c.groups.Lead(s.Term, p.moment())
	}
	if known := p.newest.Load(); known != c.topics && c.term != 0 { // before any request, which may depend on it
		c.topics = known
		c.groups.Know(known)
	}
	early := c.early
	c.early = nil
	for _, n := range early {
		if q, waits := p.waiting[n].(*groupRequest); waits {
			p.consult(q)
		}
	}
}

// abandonWait ends the wait of a member that has gone.
func (p *partition) abandonWait(q *groupRequest) {
	if slices.Contains(p.coordination.early, q.request) {
		p.finish(q.request)
		q.refuse(fmt.Errorf("%s: no group coordinator is available yet: %w", p.name, partitions.ErrNotReady))
		return
	}
	p.coordination.groups.GiveUp(q.request)
}

// resigned is the refusal of requests that wait for a coordinator that is none any more.
func (p *partition) resigned(s partitions.Standing) error {
	switch {
	case p.leaving():
		return p.leaveReason()
	case s.Role == partitions.RoleLeader:
		return fmt.Errorf("the group coordinator is not ready in term %d: %w", s.Term, partitions.ErrNotReady)
	}
	return &partitions.NotLeaderError{Leader: s.LeaderNode, Term: s.Term}
}

// carryOutCoordinator does what the coordinator wants done, until that brings nothing new.
func (p *partition) carryOutCoordinator() {
	c := &p.coordination
	if c.groups == nil || !p.running() {
		return
	}
	p.follow()
	for p.running() {
		out := c.groups.Outbox()
		if len(out.Proposals)+len(out.Answers) == 0 {
			break
		}
		for _, o := range out.Proposals {
			q := &groupProposal{request: p.address.next(), proposal: o.Number}
			p.waiting[q.request] = q
			p.life.replica.Produce(partitions.Produce{
				Request: q.request, Batch: o.Batch, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation,
			}, p.seams.Clock.Now())
		}
		for _, a := range out.Answers {
			if q, ok := p.finish(a.Request).(*groupRequest); ok {
				p.safely(func() { q.answer(a.Answer) })
			}
		}
		p.carryOutReplica()
	}
	if now := c.groups.Counts(); now != c.told {
		p.meter.Coordinated(now.Since(c.told))
		c.told = now
	}
}

// idle tells that the coordinator needs no ticks.
func (c *coordination) idle() bool { return c.groups == nil || c.groups.Idle() }

// tickGroups tells the coordinator that time has passed.
func (p *partition) tickGroups() {
	c := &p.coordination
	if c.groups == nil {
		return
	}
	if s := p.life.replica.Standing(); p.paused(s) {
		c.pause++
	} else if s.Ready || s.LeaderNode != 0 {
		c.pause = 0
	}
	if c.term != 0 && c.pause == 0 {
		c.groups.DoubtClock(!p.clocks.agrees())
		c.groups.Tick(p.moment())
	}
}

// groupProposal is a batch of the coordinator's on its way through the log.
type groupProposal struct {
	request  partitions.Request
	proposal uint64 // the coordinator's number
}

func (q *groupProposal) number() partitions.Request                  { return q.request }
func (q *groupProposal) hand(*partitions.Replica, partitions.Moment) {}
func (q *groupProposal) lost(why error) error                        { return why }

// refuse does nothing: the coordinator has ended with its replica, and the requests that waited for it are refused themselves.
func (q *groupProposal) refuse(error) {}
