package groups

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// mayBeat tells whether a Beat comes from a member of the group, or from one who can be.
func (c *Coordinator) mayBeat(g *attended, r *revision, q *report) error {
	m, holder := r.member(q.Member), r.instance(q.Instance)
	switch {
	case g.classicActive(r.now) && q.join != nil:
		return ErrRebalancing
	case g.classicActive(r.now) && !q.incremental:
		return ErrOtherProtocol
	case g.classicActive(r.now), m != nil && m.UsesClassic() != (q.join != nil):
		return ErrUnknownMember
	case q.join != nil && !r.sharesProtocol(q):
		return fmt.Errorf("no protocol is supported by all classic members: %w", ErrOtherProtocol)
	case holder != nil && holder != m && (q.Epoch > 0 || q.join != nil && q.join.Member != ""):
		return fmt.Errorf("instance %q: %w", q.Instance, ErrFencedInstance)
	case holder != nil && holder != m && q.join == nil && !holder.UsesClassic() && c.present(g, g.members[holder.ID]):
		if a := g.members[holder.ID]; q.incremental && a != nil && a.reader.inherited {
			// ErrInstanceInUse is fatal to Kafka's consumers, and the holder may be gone.
			return fmt.Errorf("instance id %q belongs to another member; the coordinator is checking whether that "+
				"member is still active: %w",
				q.Instance, partitions.ErrNotReady)
		}
		return fmt.Errorf("instance %q: %w", q.Instance, ErrInstanceInUse)
	case m == nil && q.incremental && q.Epoch != 0 && c.fold.Group(q.Group) == nil:
		return unknownGroup(q.Group)
	case m == nil && q.incremental && q.Epoch != 0:
		return ErrUnknownMember
	case m == nil && q.Epoch > 0:
		return ErrFencedMember
	case m != nil && q.Epoch > m.Epoch:
		return fmt.Errorf("the request has epoch %d, but the member is at epoch %d: %w",
			q.Epoch, m.Epoch, ErrFencedMember)
	case m != nil && m.Instance != q.Instance:
		return fmt.Errorf("the member's instance id is %q, not %q: %w", m.Instance, q.Instance, ErrInvalidRequest)
	}
	if err := c.limits.beat(&q.Beat, q.incremental); err != nil {
		return err
	}
	return c.roomForReader(r, m, q)
}

// present tells whether an instance's place is taken by a living client: it has not hung up, and was heard of not long ago.
func (c *Coordinator) present(g *attended, a *attendee) bool {
	return a == nil || !a.reader.away && c.now.Elapsed-(a.silent.due-a.session) < 2*c.every(g, a)
}

// beat tells whether what a member says of itself is valid. The session timeout of an incremental member is the
// coordinator's own choice.
func (l *Limits) beat(q *Beat, incremental bool) error {
	if err := l.name(q.Group); err != nil {
		return err
	}
	if err := l.words(q.Member, q.Instance, q.Client, q.Host, q.Pattern); err != nil {
		return err
	}
	if err := l.session(q.Session); err != nil && !incremental {
		return err
	}
	for i, t := range q.Topics {
		if t == "" || len(t) > catalog.MaxNameBytes || i > 0 && t == q.Topics[i-1] {
			return fmt.Errorf("subscribed topic %.260q is invalid or listed twice: %w", t, ErrInvalidRequest)
		}
	}
	if err := CheckPattern(q.Pattern); err != nil {
		return fmt.Errorf("subscription %q: %w", q.Pattern, err)
	}
	if _, err := wholeName(q.Pattern); err != nil {
		return fmt.Errorf("invalid subscription pattern %q: %v: %w", q.Pattern, err, ErrInvalidRequest)
	}
	if !slices.Contains([]string{"", AssignSticky, AssignRange, AssignRoundRobin}, q.Assignor) {
		return fmt.Errorf("unknown assignor %q: must be %q, %q or %q: %w",
			q.Assignor, AssignSticky, AssignRange, AssignRoundRobin, ErrInvalidRequest)
	}
	if q.Member == "" || q.Epoch < 0 || q.Rebalance < 0 {
		return fmt.Errorf("the member id (%q) must not be empty, and the epoch (%d) and rebalance timeout (%d ms) "+
			"must not be negative: %w",
			q.Member, q.Epoch, q.Rebalance, ErrInvalidRequest)
	}
	return nil
}

// roomForReader tells whether a group may have one who is not in it, or let a member grow. The partitions that members read do not count: all
// there can be fit the batch beside what GroupBytes allows.
func (c *Coordinator) roomForReader(r *revision, m *Member, q *report) error {
	more := q.member()
	grown := more.size()
	if m == nil {
		if len(r.now.Members) == 0 && c.fold.Group(q.Group) == nil {
			if err := c.roomForGroup(); err != nil {
				return err
			}
		}
		if n := len(r.now.Members) + r.joined; n >= c.limits.Members {
			return fmt.Errorf("the group has reached its limit of %d members: %w", n, ErrGroupFull)
		}
		if err := c.roomForAttendee(r.joined); err != nil {
			return err
		}
	} else {
		before := *m
		before.Owned, before.Target = nil, nil
		grown -= before.size()
	}
	if grown <= 0 {
		return nil
	}
	if r.bytes == 0 {
		r.bytes = r.now.size()
		for i := range r.now.Members {
			r.bytes -= partitionBytes * (len(r.now.Members[i].Owned) + len(r.now.Members[i].Target))
		}
	}
	if err := c.roomFor(q.Group, r.bytes, grown); err != nil {
		return err
	}
	r.bytes += grown
	return nil
}
