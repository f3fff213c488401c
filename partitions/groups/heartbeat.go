package groups

import (
	"fmt"
	"time"

	"troupe/partitions"
)

// heartbeat is what only the coordinator knows of a heartbeat group.
type heartbeat struct {
	// beats have news, and wait for the next change, which takes in all that have come by then.
	beats []*report
	// divide says that the partitions must be divided anew.
	divide bool
	// again runs after a change could not be written. Until it ends, only news from members cause another attempt.
	again timer
	// pause runs for the group's assignment interval: see pauseAssignment.
	pause timer
}

// reader is what only the coordinator knows of a member of a heartbeat group.
type reader struct {
	// waits is the member's last Beat, held until there is news for the member. patience ends that wait.
	waits    *asked
	patience timer
	// keeps is the deadline for giving up partitions.
	keeps  timer
	losing int // how many partitions it had to give up at the last look
	// leaves says that a change removes the member, or may. Until the outcome is known it gets no answer, because another member may soon read its
	// partitions.
	leaves bool
	// away says that the client has gone. Its instance may come back under another id.
	away bool
	// inherited is set until the member's first heartbeat in this term. It may have announced to an
	// earlier coordinator that it is going away.
	inherited bool
	// incremental is set if the member's last heartbeat in this term was: see report.
	incremental bool
	// named is the highest epoch in the member's heartbeats since it last joined.
	named int32
}

// hastens is the interval of heartbeats for a member that waits for others to give partitions up.
const hastens = 500 * time.Millisecond

// retryAfter is the time after which a change that could not be written is tried again.
const retryAfter = time.Second

// beat handles the heartbeat of a member, or of a client that wants to be one.
func (c *Coordinator) beat(x *asked, request *Beat) {
	m, g := c.fold.Group(request.Group).Member(request.Member), c.attended(request.Group)
	q := c.newReport(x, request, m)
	if m != nil && !m.UsesClassic() && g.members[m.ID] != nil {
		a := g.members[m.ID]
		a.reader.away, a.reader.inherited, a.reader.incremental = q.Epoch == EpochAway, false, q.incremental
		c.heard(a)
		if a.reader.away {
			c.answer(x, &Beaten{Member: m.ID, Epoch: q.Epoch})
			return
		}
		q.stale = q.Epoch > 0 && q.Epoch < a.reader.named
		if !q.stale && q.Epoch <= m.Epoch {
			a.reader.named = q.Epoch
		}
		// The change in flight may free partitions because the member has not heard of them.
		waits := q.incremental && g.changing && q.Epoch != m.Epoch
		if !waits && m.Instance == q.Instance && q.Epoch <= m.Epoch && !m.news(q) {
			c.await(g, a, x, &q.Beat)
			return
		}
	}
	g.heartbeat.beats = append(g.heartbeat.beats, q)
	c.proceed(g)
}

// revises tells whether a heartbeat group needs a change that no member has asked for.
func (c *Coordinator) revises(g *attended) bool {
	now, h := c.fold.Group(g.name), &g.heartbeat
	return h.again.place == 0 && h.pause.place == 0 && now.coordinatorAssigns() && (h.divide || now.Left)
}

// revise proposes the group's next state, from all news since the last one.
func (c *Coordinator) revise(g *attended) {
	if c.upgrade(g) {
		return
	}
	h, r := &g.heartbeat, &revision{now: c.fold.Group(g.name), put: map[string]*Member{}}
	if r.now == nil {
		r.now = &Group{Name: g.name}
	}
	var heard []*report
	for _, q := range h.beats {
		if c.open[q.x.number] != q.x {
			continue // the client has hung up
		}
		q.fill(r.member(q.Member))
		if err := c.mayBeat(g, r, q); err != nil {
			c.refuse(q.x, fmt.Errorf("group %q, member %q: %w", q.Group, q.Member, err))
			continue
		}
		h.divide = r.hear(q) || h.divide
		heard = append(heard, q)
	}
	h.beats = nil
	if len(heard) == 0 && (r.now.Kind != Heartbeat || len(r.now.Members) == 0) {
		return
	}
	if c.topics != nil && h.pause.place == 0 && (h.divide || r.now.Left) && !behind(r.now.Members, c.topics) {
		r.divide(c.topics)
		r.releaseUnseen(heard)
		h.divide = false
	}
	k := r.change()
	if k == nil {
		c.awaitAll(g, heard)
		return
	}
	c.mark(g, k.Gone, true)
	c.change(g, k, func(err error) {
		if err == nil {
			c.timers.stop(&h.again)
			if r.divided {
				c.pauseAssignment(g)
			}
			c.revised(g, k)
			c.awaitAll(g, heard)
			return
		}
		c.mark(g, k.Gone, false)
		for _, q := range heard {
			c.refuse(q.x, err)
		}
		h.divide = h.divide || r.divided
		c.retryLater(g)
	})
}

// retryLater schedules another attempt at a change that could not be written.
func (c *Coordinator) retryLater(g *attended) {
	g.heartbeat.again.call = func() { c.proceed(g) }
	c.timers.start(&g.heartbeat.again, c.now.Elapsed+retryAfter)
}

// revised tells members of a change that was applied.
func (c *Coordinator) revised(g *attended, k *change) {
	for _, member := range k.Gone {
		if a := g.members[member]; a != nil {
			c.fence(a, ErrFencedInstance)
			c.dismiss(g, a)
		}
	}
	now := c.fold.Group(g.name)
	for i := range k.Put {
		m := now.Member(k.Put[i].ID)
		a := g.members[m.ID]
		if a == nil || !a.member {
			c.attend(g, m)
			a = g.members[m.ID]
		}
		if session := time.Duration(m.Session) * time.Millisecond; session != a.session {
			a.session = session
			c.heard(a)
		}
		if x := a.reader.waits; x != nil && x.request.(*Beat).Epoch != m.Epoch {
			c.tell(g, a, m)
		}
		c.limitLosing(g, a, m)
	}
}

// awaitAll makes members wait for news after their own were applied.
func (c *Coordinator) awaitAll(g *attended, heard []*report) {
	for _, q := range heard {
		a := g.members[q.Member]
		if a == nil {
			c.refuse(q.x, ErrFencedMember)
			continue
		}
		a.reader.incremental = q.incremental
		if q.join != nil {
			c.answer(q.x, joinedMixed(c.fold.Group(g.name).Member(a.id)))
			continue
		}
		c.await(g, a, q.x, &q.Beat)
	}
}

// await answers a member that does not know its present partitions. Others wait until there is news for them.
func (c *Coordinator) await(g *attended, a *attendee, x *asked, q *Beat) {
	m := c.fold.Group(g.name).Member(a.id)
	c.tell(g, a, m)
	if a.reader.waits != nil { // the member is leaving, so tell did nothing
		c.refuse(a.reader.waits, partitions.ErrOutcomeUnknown)
		a.reader.waits = nil
	}
	if c.open[x.number] != x {
		return
	}
	a.reader.waits = x
	if q.Epoch != m.Epoch || q.Wait <= 0 {
		c.tell(g, a, m)
		return
	}
	x.giveUp = func() Answer {
		a.reader.waits, a.reader.away = nil, true
		c.timers.stop(&a.reader.patience)
		if a.reader.leaves {
			return q.Refuse(partitions.ErrOutcomeUnknown)
		}
		return c.beaten(g, a, c.fold.Group(g.name).Member(a.id))
	}
	a.reader.patience.call = func() { c.tell(g, a, c.fold.Group(g.name).Member(a.id)) }
	c.timers.start(&a.reader.patience, c.now.Elapsed+min(time.Duration(q.Wait)*time.Millisecond, c.every(g, a)))
}

// tell answers a member's waiting Beat, unless the member may be leaving.
func (c *Coordinator) tell(g *attended, a *attendee, m *Member) {
	if x := a.reader.waits; x != nil && !a.reader.leaves && c.term != 0 {
		a.reader.waits = nil
		c.timers.stop(&a.reader.patience)
		c.answer(x, c.beaten(g, a, m))
	}
}

func (c *Coordinator) beaten(g *attended, a *attendee, m *Member) *Beaten {
	every := c.every(g, a)
	if len(without(m.Target, m.Owned)) > 0 {
		every = min(every, hastens) // for a client that does not wait for news
	}
	return &Beaten{Member: m.ID, Epoch: m.Epoch, Every: int32(every.Milliseconds()), Partitions: m.reads()}
}

// mark notes that a change removes members, or that it has failed.
func (c *Coordinator) mark(g *attended, members []string, leave bool) {
	now := c.fold.Group(g.name)
	for _, member := range members {
		a, m := g.members[member], now.Member(member)
		if a == nil || m == nil {
			continue
		}
		a.reader.leaves = leave
		if !leave && now.Kind == Heartbeat {
			c.tell(g, a, m)
		}
	}
}

// fence tells a waiting member that it is out of the group.
func (c *Coordinator) fence(a *attendee, err error) {
	c.timers.stop(&a.reader.patience)
	c.timers.stop(&a.reader.keeps)
	if x := a.reader.waits; x != nil {
		a.reader.waits = nil
		c.refuse(x, err)
	}
}

// limitLosing removes a member that does not give partitions up in time. Each time it gives some up, the time for the rest begins anew.
func (c *Coordinator) limitLosing(g *attended, a *attendee, m *Member) {
	losing := len(m.losing())
	if losing == 0 {
		c.timers.stop(&a.reader.keeps)
	}
	if losing > 0 && (a.reader.keeps.place == 0 || losing < a.reader.losing) {
		a.reader.keeps.call = func() {
			c.takeOut(g, []string{a.id}, func(err error) {
				if m := c.fold.Group(g.name).Member(a.id); err != nil && m != nil {
					c.limitLosing(g, a, m) // the time begins anew
				}
			})
		}
		c.timers.start(&a.reader.keeps, c.now.Elapsed+time.Duration(m.Rebalance)*time.Millisecond)
	}
	a.reader.losing = losing
}

// resumeHeartbeat continues a group that another coordinator has led. Topics may have changed meanwhile.
func (c *Coordinator) resumeHeartbeat(g *attended, now *Group) {
	for i := range now.Members {
		a := g.members[now.Members[i].ID]
		a.reader.inherited = true
		c.limitLosing(g, a, &now.Members[i])
	}
	g.heartbeat.divide = true
	c.proceed(g)
}

// divideAnew divides the partitions of all heartbeat groups anew after topics were created, deleted or extended.
func (c *Coordinator) divideAnew() {
	counted := countTopics(c.topics)
	if counted == c.counted {
		return
	}
	c.counted = counted
	for _, name := range sorted(c.groups) {
		g := c.groups[name]
		g.heartbeat.divide = true
		c.proceed(g)
	}
}
