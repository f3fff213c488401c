package groups

import (
	"fmt"
	"time"

	"troupe/partitions/id"
)

// activeGroup is the coordinator's in-memory state of a group that has members, or clients that are
// joining.
type activeGroup struct {
	name    string
	members map[string]*memberSession
	// instances maps each instance id to its holder.
	instances map[string]*memberSession
	// changing is set while a change is in flight. The functions in after run when it ends, in
	// order.
	changing bool
	after    []func()
	// storingRun is set while the command of storeRun is in flight.
	storingRun bool
	// leaving are the members that the next change removes.
	leaving   []leaving
	classic   classic
	heartbeat heartbeat
	share     sharing
	streams   *streaming // nil unless it is a streams group, or its first member is joining
}

// memberSession is the coordinator's in-memory state of a member.
type memberSession struct {
	id       string
	instance string
	// member is set if the state machine has the member. A classic group also has sessions for
	// clients that have joined for the next epoch, or were only given an id.
	member bool
	// began is when the session began, and nextTopic the first topic id that was unused then, or 0 if unknown.
	began     id.Timestamp
	nextTopic id.TopicID
	// expiry fires when the member has been silent for its session timeout.
	expiry  timer
	session time.Duration
	classic joining
	reader  reader
	// assigned has all partitions that a share group's member has had in this term, in order. It may
	// hold locks in them.
	assigned []id.Partition
	offsets  MemberOffsets // of a streams group's member
}

// activeGroup returns a group's in-memory state, and creates it if necessary.
func (c *Coordinator) activeGroup(name string) *activeGroup {
	g := c.groups[name]
	if g == nil {
		g = &activeGroup{name: name, members: map[string]*memberSession{}, instances: map[string]*memberSession{}}
		g.classic.offered = map[string]int{}
		g.classic.deadline.call = func() { c.onDeadline(g) }
		c.groups[name] = g
	}
	return g
}

// startSession gives a member of the state machine a full session timeout. It is called for a new
// or changed member.
func (c *Coordinator) startSession(g *activeGroup, m *Member) {
	a := c.sessionFor(g, m.ID, m.Instance)
	a.member, a.session = true, time.Duration(m.Session)*time.Millisecond
	c.renewSession(a)
	c.storeRun(c.machine.Group(g.name))
}

// renewSession restarts a member's session timeout.
func (c *Coordinator) renewSession(a *memberSession) {
	c.timers.start(&a.expiry, c.now.Elapsed+a.session)
}

// sessionFor returns the session with the given id, and creates it if necessary.
func (c *Coordinator) sessionFor(g *activeGroup, id, instance string) *memberSession {
	a := g.members[id]
	if a == nil {
		a = &memberSession{id: id, instance: instance, began: c.now.Time}
		if c.topics != nil {
			a.nextTopic = c.topics.NextTopic
		}
		a.expiry.call = func() { c.expireSession(g, a) }
		g.members[id] = a
		c.numSessions++
		if instance != "" {
			g.instances[instance] = a
		}
	}
	return a
}

// dropSession forgets a session, and fails its waiting heartbeat. The caller must have responded to
// a waiting join or sync.
func (c *Coordinator) dropSession(g *activeGroup, a *memberSession) {
	if g.members[a.id] != a {
		return
	}
	c.timers.stop(&a.expiry)
	c.fence(a, ErrFencedMember)
	g.offer(a, nil)
	c.forgetOffsets(g, a)
	delete(g.members, a.id)
	c.numSessions--
	if g.instances[a.instance] == a {
		delete(g.instances, a.instance)
	}
}

// dropIfUnused forgets a group that has no sessions and no pending work.
func (c *Coordinator) dropIfUnused(g *activeGroup) {
	waits := g.changing || len(g.after)+len(g.leaving)+len(g.heartbeat.beats)+len(g.share.beats) > 0
	if len(g.members) == 0 && !waits && c.groups[g.name] == g {
		c.timers.stop(&g.classic.deadline)
		c.timers.stop(&g.heartbeat.retry)
		c.timers.stop(&g.heartbeat.pause)
		delete(c.groups, g.name)
	}
}

// checkInstance returns ErrFencedInstance if another member holds the instance id.
func (g *Group) checkInstance(member, instance string) error {
	if m := g.instance(instance); m != nil && m.ID != member {
		return fmt.Errorf("group %q, instance %q: member %q: %w", g.Name, instance, member, ErrFencedInstance)
	}
	return nil
}
