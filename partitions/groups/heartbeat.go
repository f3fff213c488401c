package groups

import (
	"fmt"
	"time"

	"troupe/partitions"
)

// heartbeat is the coordinator's in-memory state of a heartbeat group.
type heartbeat struct {
	// beats report changes, and wait for the next revision, which includes all that have arrived by
	// then.
	beats []*report
	// needsAssignment is set if the target assignment must be recomputed.
	needsAssignment bool
	// retry runs after a change could not be written. Until it fires, only a member's update causes
	// another attempt.
	retry timer
	// pause runs for the group's assignment interval: see pauseAssignment.
	pause timer
}

// reader is the coordinator's in-memory state of a member of a heartbeat group.
type reader struct {
	// waiting is the member's last Beat, held until its assignment changes or pollTimeout fires.
	waiting     *pendingRequest
	pollTimeout timer
	// revokeDeadline limits the time for releasing revoked partitions.
	revokeDeadline timer
	revoking       int // how many partitions it still had to release at the last check
	// beingRemoved is set while a change may be removing the member. It gets no response until the
	// outcome is known, because another member may soon read its partitions.
	beingRemoved bool
	// away is set if the client has gone. Its instance may come back under another member id.
	away bool
	// inherited is set until the member's first heartbeat in this term. It may have announced to an
	// earlier coordinator that it is going away, which is not stored at every feature level.
	inherited bool
	// incremental is set if the member's last heartbeat in this term was incremental: see report.
	incremental bool
	// highestEpoch is the highest epoch in the member's heartbeats since it last joined.
	highestEpoch int32
}

// fastHeartbeat is the heartbeat interval for a member that is waiting for others to release
// partitions.
const fastHeartbeat = 500 * time.Millisecond

// retryAfter is the delay before a change that could not be written is retried.
const retryAfter = time.Second

// beat handles the heartbeat of a member, or of a client that is joining.
func (c *Coordinator) beat(req *pendingRequest, request *Beat) {
	m, g := c.machine.Group(request.Group).Member(request.Member), c.activeGroup(request.Group)
	c.receive(g, m, c.newReport(g, req, request, nil, m))
}

// receive responds to a report that changes nothing, and queues any other for the next revision. m is
// its member, or nil.
func (c *Coordinator) receive(g *activeGroup, m *Member, q *report) {
	req := q.req
	if m != nil && !m.UsesClassic() && g.members[m.ID] != nil {
		a := g.members[m.ID]
		a.reader.away, a.reader.inherited, a.reader.incremental = q.Epoch == EpochAway, false, q.incremental
		c.renewSession(a)
		if a.reader.away {
			g.heartbeat.beats = append(g.heartbeat.beats, q)
			c.proceed(g)
			return
		}
		q.stale = q.Epoch > 0 && q.Epoch < a.reader.highestEpoch
		if !q.stale && q.Epoch <= m.Epoch {
			a.reader.highestEpoch = q.Epoch
		}
		// The change in flight may free partitions because the member has not learned of them. In a
		// streams group, the statuses already assume that change.
		waits := q.incremental && g.changing && (q.Epoch != m.Epoch || q.thread != nil)
		if !waits && m.Instance == q.Instance && q.Epoch <= m.Epoch && !m.isChangedBy(q) {
			c.await(g, a, req, &q.Beat)
			return
		}
	}
	g.heartbeat.beats = append(g.heartbeat.beats, q)
	c.proceed(g)
}

// needsRevision reports whether a heartbeat group needs a change that no heartbeat has triggered.
func (c *Coordinator) needsRevision(g *activeGroup) bool {
	stored, h := c.machine.Group(g.name), &g.heartbeat
	return h.retry.heapPos == 0 && h.pause.heapPos == 0 && stored.coordinatorAssigns() && (h.needsAssignment || stored.Left)
}

// revise proposes the group's next state, from all heartbeats since the last revision.
func (c *Coordinator) revise(g *activeGroup) {
	if c.upgrade(g) {
		return
	}
	h, r := &g.heartbeat, &revision{current: c.machine.Group(g.name), put: map[string]*Member{}, kind: Heartbeat}
	if g.streams != nil {
		r.kind = Streams
	}
	if r.current == nil {
		r.current = &Group{Name: g.name}
	}
	var accepted []*report
	for _, q := range h.beats {
		if m := r.member(q.Member); q.Epoch == EpochAway && m != nil && !m.UsesClassic() {
			c.stepAway(g, r, m)
			accepted = append(accepted, q)
			continue
		}
		if c.open[q.req.number] != q.req {
			continue // the client has disconnected
		}
		q.fill(r.member(q.Member))
		if err := c.admitBeat(g, r, q); err != nil {
			c.reject(q.req, fmt.Errorf("group %q, member %q: %w", q.Group, q.Member, err))
			continue
		}
		h.needsAssignment = r.applyBeat(q) || h.needsAssignment
		accepted = append(accepted, q)
	}
	h.beats = nil
	if len(accepted) == 0 && !r.current.coordinatorAssigns() {
		return
	}
	if r.kind == Streams && len(r.current.Members) == 0 {
		c.delayFirstAssignment(g)
	}
	if c.topics != nil && h.pause.heapPos == 0 && (h.needsAssignment || r.current.Left) && !r.isAheadOf(c.topics) {
		if h.needsAssignment = false; r.kind == Streams {
			h.needsAssignment = !c.assignTasks(g, r, accepted)
		} else {
			r.assign(c.topics)
		}
		r.releaseUnseen(accepted)
	}
	k := r.change()
	if k == nil {
		c.awaitAll(g, accepted)
		return
	}
	c.markRemoving(g, k.Gone, true)
	c.change(g, k, func(err error) {
		if err == nil {
			c.timers.stop(&h.retry)
			if r.assigned {
				c.pauseAssignment(g)
			}
			c.afterRevision(g, k)
			c.awaitAll(g, accepted)
			return
		}
		c.markRemoving(g, k.Gone, false)
		for _, q := range accepted {
			c.reject(q.req, err)
		}
		h.needsAssignment = h.needsAssignment || r.assigned
		c.retryLater(g)
	})
}

// retryLater schedules another attempt at a change that could not be written.
func (c *Coordinator) retryLater(g *activeGroup) {
	g.heartbeat.retry.call = func() { c.proceed(g) }
	c.timers.start(&g.heartbeat.retry, c.now.Elapsed+retryAfter)
}

// afterRevision updates the sessions and notifies the members after a change was applied.
func (c *Coordinator) afterRevision(g *activeGroup, k *change) {
	for _, member := range k.Gone {
		if a := g.members[member]; a != nil {
			c.fence(a, ErrFencedInstance)
			c.dropSession(g, a)
		}
	}
	stored := c.machine.Group(g.name)
	for i := range k.Put {
		m := stored.Member(k.Put[i].ID)
		a := g.members[m.ID]
		if a == nil || !a.member {
			c.startSession(g, m)
			a = g.members[m.ID]
		}
		if session := time.Duration(m.Session) * time.Millisecond; session != a.session {
			a.session = session
			c.renewSession(a)
		}
		if req := a.reader.waiting; req != nil && (m.Thread != nil || req.request.(*Beat).Epoch != m.Epoch) {
			c.sendAssignment(g, a, m)
		}
		c.enforceRevocation(g, a, m)
	}
}

// awaitAll completes or parks the heartbeats whose updates were applied.
func (c *Coordinator) awaitAll(g *activeGroup, accepted []*report) {
	for _, q := range accepted {
		if q.Epoch == EpochAway {
			c.respond(q.req, q.awayResponse())
			continue
		}
		a := g.members[q.Member]
		if a == nil {
			c.reject(q.req, ErrFencedMember)
			continue
		}
		a.reader.incremental = q.incremental
		if q.join != nil {
			c.respond(q.req, joinedMixed(c.machine.Group(g.name).Member(a.id)))
			continue
		}
		c.await(g, a, q.req, &q.Beat)
	}
}

// await responds at once to a member that does not know its current assignment, or does not want to
// wait. Otherwise it parks the heartbeat until the assignment changes.
func (c *Coordinator) await(g *activeGroup, a *memberSession, req *pendingRequest, q *Beat) {
	m := c.machine.Group(g.name).Member(a.id)
	c.sendAssignment(g, a, m)
	if a.reader.waiting != nil { // the member is leaving, so sendAssignment did nothing
		c.reject(a.reader.waiting, partitions.ErrOutcomeUnknown)
		a.reader.waiting = nil
	}
	if c.open[req.number] != req {
		return
	}
	a.reader.waiting = req
	if q.Epoch != m.Epoch || q.Wait <= 0 {
		c.sendAssignment(g, a, m)
		return
	}
	req.giveUp = func() Answer {
		a.reader.waiting, a.reader.away = nil, true
		c.timers.stop(&a.reader.pollTimeout)
		if a.reader.beingRemoved {
			return q.Refuse(partitions.ErrOutcomeUnknown)
		}
		return c.beaten(g, a, c.machine.Group(g.name).Member(a.id))
	}
	a.reader.pollTimeout.call = func() { c.sendAssignment(g, a, c.machine.Group(g.name).Member(a.id)) }
	c.timers.start(&a.reader.pollTimeout, c.now.Elapsed+min(time.Duration(q.Wait)*time.Millisecond, c.every(g, a)))
}

// sendAssignment responds to a member's waiting Beat, unless the member may be leaving.
func (c *Coordinator) sendAssignment(g *activeGroup, a *memberSession, m *Member) {
	if req := a.reader.waiting; req != nil && !a.reader.beingRemoved && c.term != 0 {
		a.reader.waiting = nil
		c.timers.stop(&a.reader.pollTimeout)
		if q, streams := req.request.(*StreamsBeat); streams {
			c.respond(req, c.streamsBeaten(g, a, m, q))
		} else {
			c.respond(req, c.beaten(g, a, m))
		}
	}
}

func (c *Coordinator) beaten(g *activeGroup, a *memberSession, m *Member) *Beaten {
	every := c.every(g, a)
	if len(m.partitions().awaited()) > 0 {
		every = min(every, fastHeartbeat) // for a client that does not long-poll
	}
	return &Beaten{Member: m.ID, Epoch: m.Epoch, Every: int32(every.Milliseconds()), Partitions: m.reads()}
}

// markRemoving records that a change is removing members or, if leave is false, that it has failed.
func (c *Coordinator) markRemoving(g *activeGroup, members []string, leave bool) {
	stored := c.machine.Group(g.name)
	for _, member := range members {
		a, m := g.members[member], stored.Member(member)
		if a == nil || m == nil {
			continue
		}
		a.reader.beingRemoved = leave
		if !leave && stored.coordinatorAssigns() {
			c.sendAssignment(g, a, m)
		}
	}
}

// fence stops the timers of a removed member, and fails its waiting Beat with err.
func (c *Coordinator) fence(a *memberSession, err error) {
	c.timers.stop(&a.reader.pollTimeout)
	c.timers.stop(&a.reader.revokeDeadline)
	if req := a.reader.waiting; req != nil {
		a.reader.waiting = nil
		c.reject(req, err)
	}
}

// enforceRevocation removes a member that does not release revoked partitions in time. The deadline
// restarts whenever it releases some.
func (c *Coordinator) enforceRevocation(g *activeGroup, a *memberSession, m *Member) {
	revoking := m.numRevoking()
	if revoking == 0 {
		c.timers.stop(&a.reader.revokeDeadline)
	}
	if revoking > 0 && (a.reader.revokeDeadline.heapPos == 0 || revoking < a.reader.revoking) {
		a.reader.revokeDeadline.call = func() {
			c.removeMembers(g, []string{a.id}, func(err error) {
				if m := c.machine.Group(g.name).Member(a.id); err != nil && m != nil {
					c.enforceRevocation(g, a, m) // restart the deadline
				}
			})
		}
		c.timers.start(&a.reader.revokeDeadline, c.now.Elapsed+time.Duration(m.Rebalance)*time.Millisecond)
	}
	a.reader.revoking = revoking
}

// resumeHeartbeat takes over a group from an earlier coordinator. Topics may have changed
// meanwhile.
func (c *Coordinator) resumeHeartbeat(g *activeGroup, stored *Group) {
	for i := range stored.Members {
		a := g.members[stored.Members[i].ID]
		a.reader.inherited, a.reader.away = true, stored.Members[i].Away
		c.enforceRevocation(g, a, &stored.Members[i])
	}
	g.heartbeat.needsAssignment = true
	c.proceed(g)
}

// reassignAll recomputes the assignments of all heartbeat groups after topics were created, deleted
// or extended.
func (c *Coordinator) reassignAll() {
	counted := countTopics(c.topics)
	if counted == c.counted {
		return
	}
	c.counted = counted
	for _, name := range sorted(c.groups) {
		g := c.groups[name]
		if g.heartbeat.needsAssignment = true; g.streams != nil {
			g.streams.layout, g.streams.standbys = nil, c.numStandbys(name)
		}
		c.proceed(g)
	}
}
