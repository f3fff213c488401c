package groups

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// A share group holds the Kafka members of a queue. Its assignment only tells members where to
// fetch: the partitions' leaders decide which member gets a record. So members may share a
// partition, an assignment takes effect without revocation, and an outdated epoch does no harm.
//
// A name belongs to a consumer group or to a queue, never to both: see Coordinator.isQueue.

// sharing is the coordinator's in-memory state of a share group, which also uses
// heartbeat.needsAssignment and heartbeat.retry.
type sharing struct {
	// active is set if the group is a share group, or its first member is joining.
	active bool
	// beats change the group. They wait for the next change, which includes all of them.
	beats []*pendingRequest
}

// Release asks a partition's leader to release the locks of a member whose session has expired. It
// may be lost, because locks also expire.
type Release struct {
	Queue     queues.ID
	Partition id.Partition
	Member    uint64 // see queues.MemberHash
}

// isQueue reports whether a name belongs to a queue. A queue without Kafka members may exist only in
// the catalog. If that raced with the creation of a consumer group, the consumer group keeps working.
func (c *Coordinator) isQueue(name string) bool {
	stored, live := c.machine.Group(name), c.groups[name]
	switch {
	case live != nil:
		return live.share.active
	case stored != nil:
		return stored.Kind == Share
	}
	return c.topics != nil && c.topics.Queue(name) != nil
}

// checkNotQueue returns an error if a request of a consumer group names a queue.
func (c *Coordinator) checkNotQueue(request Request) error {
	var name string
	var err error
	switch q := request.(type) {
	case *ClassicJoin:
		name, err = q.Group, ErrOtherProtocol
	case *Beat:
		name, err = q.Group, ErrOtherProtocol
	case *ClassicSync:
		name, err = q.Group, ErrUnknownMember
	case *ClassicBeat:
		name, err = q.Group, ErrUnknownMember
	case *Leave:
		name, err = q.Group, ErrUnknownMember
	case *CommitOffsets:
		name, err = q.Group, ErrUnknownGroup
	case *CopyOffsets:
		name, err = q.Group, ErrUnknownGroup
	case *CommitInTransaction:
		name, err = q.Group, ErrUnknownGroup
	case *DeleteOffsets:
		name, err = q.Group, ErrUnknownGroup
	}
	if err == nil || !c.isQueue(name) {
		return nil
	}
	return notConsumerGroup(name, err)
}

func notConsumerGroup(name string, err error) error {
	return fmt.Errorf("%q is a queue (share group), not a consumer group: %w", name, err)
}

func notShareGroup(name string) error {
	return fmt.Errorf("%q is a consumer group, not a queue (share group): %w", name, ErrOtherProtocol)
}

// shareBeat handles the heartbeat of a share group's member. Unless it changes the group, it is
// handled without a write.
func (c *Coordinator) shareBeat(req *pendingRequest, q *ShareBeat) {
	stored := c.machine.Group(q.Group)
	if err := c.checkShareBeat(stored, q); err != nil {
		c.reject(req, err)
		return
	}
	g, m := c.activeGroup(q.Group), stored.Member(q.Member)
	g.share.active = true
	a := g.members[q.Member]
	if a != nil {
		a.session = c.shareSession(g.name)
		c.renewSession(a)
	}
	switch {
	case q.Epoch == EpochLeaves:
		// Its locks stay: the member may still acknowledge records, until it closes its share sessions.
		c.removeMembers(g, []string{q.Member}, func(err error) {
			c.respond(req, &Beaten{Outcome: Outcome{err}, Member: q.Member, Epoch: EpochLeaves})
		})
	case m != nil && a != nil && !a.reader.beingRemoved && !q.changes(m):
		c.respond(req, c.shareBeaten(q, m))
	default:
		g.share.beats = append(g.share.beats, req)
		c.proceed(g)
	}
}

// checkShareBeat returns an error unless a heartbeat comes from a member, or from a client that joins.
func (c *Coordinator) checkShareBeat(stored *Group, q *ShareBeat) error {
	if err := c.limits.checkShareBeat(q); err != nil {
		return err
	}
	live, m := c.groups[q.Group], stored.Member(q.Member)
	switch {
	case c.topics == nil:
		return fmt.Errorf("topic metadata is not loaded yet: %w", partitions.ErrNotReady)
	case stored != nil && stored.Kind != Share, live != nil && !live.share.active:
		return notShareGroup(q.Group)
	case q.Epoch == 0:
		return nil
	case stored == nil && !c.isQueue(q.Group):
		return unknownGroup(q.Group)
	case m == nil:
		return fmt.Errorf("group %q, member %q: %w", q.Group, q.Member, ErrUnknownMember)
	case q.Epoch > m.Epoch:
		return fmt.Errorf("the request has epoch %d, but member %q is at epoch %d: %w",
			q.Epoch, q.Member, m.Epoch, ErrFencedMember)
	}
	return nil
}

// checkShareBeat returns an error if no share group could accept a heartbeat.
func (l *Limits) checkShareBeat(q *ShareBeat) error {
	if err := cmp.Or(l.checkGroupName(q.Group), l.checkNames(q.Member, q.Client, q.Host, q.Rack)); err != nil {
		return err
	}
	switch {
	case strings.HasPrefix(q.Group, catalog.RedrivePrefix):
		return fmt.Errorf("names that begin with %q are reserved: %w", catalog.RedrivePrefix, ErrInvalidGroup)
	case q.Member == "" || q.Epoch < EpochLeaves:
		return fmt.Errorf("the member id (%q) must not be empty, and the epoch (%d) must be at least %d: %w",
			q.Member, q.Epoch, EpochLeaves, ErrInvalidRequest)
	case q.Epoch == 0 && (q.SameTopics || len(q.Topics) == 0):
		return fmt.Errorf("a member must subscribe to a topic when it joins: %w", ErrInvalidRequest)
	}
	for i, t := range q.Topics {
		if t == "" || len(t) > catalog.MaxNameBytes || i > 0 && t <= q.Topics[i-1] {
			return fmt.Errorf("subscribed topic %.260q is invalid or out of order: %w", t, ErrInvalidRequest)
		}
	}
	return nil
}

// changes reports whether a heartbeat changes what is stored of its member.
func (q *ShareBeat) changes(m *Member) bool {
	return !q.SameTopics && !slices.Equal(q.Topics, m.Topics) || q.Rack != "" && q.Rack != m.Rack ||
		q.Epoch == 0 && (q.Client != m.Client || q.Host != m.Host)
}

// shareSession returns the session timeout of a share group's members.
func (c *Coordinator) shareSession(group string) time.Duration {
	return c.boundedSession(group, catalog.QueueSessionTimeout,
		catalog.ShareMinSessionTimeout, catalog.ShareMaxSessionTimeout)
}

func (c *Coordinator) shareBeaten(q *ShareBeat, m *Member) *Beaten {
	session := c.shareSession(q.Group)
	every := c.setting(q.Group, catalog.QueueHeartbeatInterval, session)
	if every >= session { // it is not set, or was stored before it was validated
		every = min(c.limits.Heartbeat, session/3)
	}
	if len(m.Target) == 0 && len(m.Topics) > 0 {
		every = min(every, fastHeartbeat) // its topics may be about to be created
	}
	a := &Beaten{Member: m.ID, Epoch: m.Epoch, Every: int32(every.Milliseconds())}
	if q.NeedsAssignment(m.Epoch) {
		a.Partitions = m.Target
	}
	return a
}

// NeedsAssignment reports whether the response with the given epoch must include the member's
// partitions. Otherwise the member has them already, and Beaten.Partitions is empty.
func (q *ShareBeat) NeedsAssignment(epoch int32) bool {
	return q.Epoch != EpochLeaves && (q.Epoch != epoch || !q.SameTopics)
}

// needsShareRevision reports whether a share group needs a change.
func (c *Coordinator) needsShareRevision(g *activeGroup) bool {
	stored := c.machine.Group(g.name)
	return len(g.share.beats) > 0 || g.share.active && stored != nil && len(stored.Members) > 0 &&
		g.heartbeat.retry.heapPos == 0 && (g.heartbeat.needsAssignment || stored.Left) && c.canAssign(stored.Members)
}

// canAssign reports whether this broker's catalog is as new as that of the last assignment.
func (c *Coordinator) canAssign(members []Member) bool {
	return c.topics != nil && !catalogIsStale(members, c.topics)
}

// reviseShare proposes one change for all waiting heartbeats, with the assignment that follows.
func (c *Coordinator) reviseShare(g *activeGroup) {
	stored, beats := c.machine.Group(g.name), g.share.beats
	r := newShareRevision(g.name, stored)
	g.share.beats = nil
	beats = slices.DeleteFunc(beats, func(req *pendingRequest) bool {
		if c.open[req.number] != req {
			return true // the client has stopped waiting
		}
		q := req.request.(*ShareBeat)
		err := c.checkShareBeat(stored, q)
		if err == nil {
			err = c.admitShareMember(r, q)
		}
		if err != nil {
			c.reject(req, err)
		}
		return err != nil
	})
	r.next.Left = r.next.Left || r.resubscribed
	if len(r.next.Members) > 0 && c.canAssign(r.next.Members) &&
		(r.next.Left || g.heartbeat.needsAssignment) {
		r.assign(c.topics)
		g.heartbeat.needsAssignment = false
	}
	k := r.change()
	if k == nil {
		c.respondToShareBeats(beats, nil)
		return
	}
	c.change(g, k, func(err error) {
		if err != nil {
			g.heartbeat.needsAssignment = true
			c.retryLater(g)
		} else {
			c.timers.stop(&g.heartbeat.retry)
			c.startShareSessions(g, k.Put)
		}
		c.respondToShareBeats(beats, err)
	})
}

// admitShareMember applies a heartbeat to a revision, unless that would exceed a limit.
func (c *Coordinator) admitShareMember(r *shareRevision, q *ShareBeat) error {
	m, before := Member{ID: q.Member}, 0
	known := r.next.Member(q.Member)
	switch members := len(r.next.Members); {
	case known != nil && !q.changes(known):
		return nil
	case known != nil:
		m, before = *known, known.shareSize()
	case members >= c.limits.ShareMembers:
		return fmt.Errorf("share group %q has reached its limit of %d members: %w", q.Group, members, ErrGroupFull)
	default:
		err := c.checkSessionLimit(members - len(r.stored.Members))
		if err == nil && c.machine.Group(q.Group) == nil {
			err = c.checkGroupLimit()
		}
		if err != nil {
			return err
		}
	}
	m.Client, m.Host, m.Rack = q.Client, q.Host, cmp.Or(q.Rack, m.Rack)
	m.Session = int32(c.shareSession(q.Group).Milliseconds())
	resubscribed := !q.SameTopics && !slices.Equal(q.Topics, m.Topics)
	if resubscribed {
		m.Topics, m.Epoch = q.Topics, r.stored.Epoch+1
	}
	more := m.shareSize() - before
	if err := c.reserveBytes(q.Group, r.bytes, more); err != nil {
		return err
	}
	r.next.put(m)
	r.bytes, r.changed[m.ID], r.resubscribed = r.bytes+more, true, r.resubscribed || resubscribed
	return nil
}

// startShareSessions starts the sessions of new members, and notes where members may take locks.
func (c *Coordinator) startShareSessions(g *activeGroup, members []Member) {
	for i := range members {
		m := &members[i]
		if g.members[m.ID] == nil {
			c.startSession(g, m)
		}
		a := g.members[m.ID]
		if added := without(m.Target, a.assigned); len(added) > 0 {
			a.assigned = append(a.assigned, added...)
			slices.SortFunc(a.assigned, id.Partition.Compare)
		}
	}
}

func (c *Coordinator) respondToShareBeats(beats []*pendingRequest, err error) {
	if errors.Is(err, ErrStaleEpoch) { // the empty group was deleted meanwhile
		err = fmt.Errorf("%v: %w", err, partitions.ErrNotReady)
	}
	for _, req := range beats {
		q := req.request.(*ShareBeat)
		switch m := c.machine.Group(q.Group).Member(q.Member); {
		case err != nil:
			c.reject(req, err)
		case m == nil:
			c.reject(req, ErrUnknownMember)
		default:
			c.respond(req, c.shareBeaten(q, m))
		}
	}
}

// resumeShare takes over a group from an earlier coordinator. Topics may have changed meanwhile.
func (c *Coordinator) resumeShare(g *activeGroup, stored *Group) {
	g.share.active, g.heartbeat.needsAssignment = true, true
	c.startShareSessions(g, stored.Members)
	for i := range stored.Members {
		a := g.members[stored.Members[i].ID]
		a.session = max(a.session, c.shareSession(g.name)) // the member may follow either
		c.renewSession(a)
	}
	c.proceed(g)
}

// releaseLocks asks the partitions to release the locks of an expired member.
func (c *Coordinator) releaseLocks(g *activeGroup, a *memberSession) {
	if c.topics == nil {
		return
	}
	for _, p := range a.assigned {
		if queue := c.topics.QueueID(g.name, p.Topic); queue != 0 {
			c.releases = append(c.releases, Release{Queue: queue, Partition: p, Member: queues.MemberHash(a.id)})
		}
	}
}
