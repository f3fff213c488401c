package groups

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// admitBeat returns an error unless a Beat comes from a member of the group, or from a client that
// may join it.
func (c *Coordinator) admitBeat(g *activeGroup, r *revision, q *report) error {
	m, holder := r.member(q.Member), r.instance(q.Instance)
	switch {
	case g.classicActive(r.current) && q.join != nil:
		return ErrRebalancing
	case g.classicActive(r.current) && !q.incremental:
		return ErrOtherProtocol
	case g.classicActive(r.current), m != nil && m.UsesClassic() != (q.join != nil):
		return ErrUnknownMember
	case q.join != nil && !r.sharesProtocol(q):
		return fmt.Errorf("no protocol is supported by all classic members: %w", ErrOtherProtocol)
	case holder != nil && holder != m && (q.Epoch > 0 || q.join != nil && q.join.Member != ""):
		return fmt.Errorf("instance %q: %w", q.Instance, ErrFencedInstance)
	case holder != nil && holder != m && q.join == nil && !holder.UsesClassic() && c.isLive(g, g.members[holder.ID]):
		if a := g.members[holder.ID]; q.incremental && a != nil && a.reader.inherited {
			// ErrInstanceInUse is fatal to Kafka's consumers, and the holder may be gone.
			return fmt.Errorf("instance id %q belongs to another member; the coordinator is checking whether that "+
				"member is still active: %w",
				q.Instance, partitions.ErrNotReady)
		}
		return fmt.Errorf("instance %q: %w", q.Instance, ErrInstanceInUse)
	case m == nil && q.incremental && q.Epoch != 0 && c.machine.Group(q.Group) == nil:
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
	if err := c.limits.checkBeat(&q.Beat, q.incremental); err != nil {
		return err
	}
	if q.thread != nil {
		if err := r.admitTopology(q.thread.request.Topology); err != nil {
			return err
		}
	}
	return c.checkConsumerLimits(r, m, q)
}

// isLive reports whether an instance's holder is a live client: it has not disconnected, and has
// sent a heartbeat recently.
func (c *Coordinator) isLive(g *activeGroup, a *memberSession) bool {
	return a == nil || !a.reader.away && c.now.Elapsed-(a.expiry.due-a.session) < 2*c.every(g, a)
}

// checkBeat validates the fields of a Beat. It skips the session timeout of an incremental member,
// which the coordinator chooses.
func (l *Limits) checkBeat(q *Beat, incremental bool) error {
	if err := l.checkGroupName(q.Group); err != nil {
		return err
	}
	if err := l.checkNames(q.Member, q.Instance, q.Client, q.Host, q.Pattern, q.Rack); err != nil {
		return err
	}
	if err := l.checkSession(q.Session); err != nil && !incremental {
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

// checkConsumerLimits returns an error if a heartbeat group cannot take a new member, or a larger
// one. Assigned partitions do not count: even the max number of them fits in a batch in addition to
// GroupBytes.
func (c *Coordinator) checkConsumerLimits(r *revision, m *Member, q *report) error {
	more := q.member()
	grown := more.size()
	if m == nil {
		if len(r.current.Members) == 0 && c.machine.Group(q.Group) == nil {
			if err := c.checkGroupLimit(); err != nil {
				return err
			}
		}
		if n := len(r.current.Members) + r.joined; n >= c.limits.Members {
			return fmt.Errorf("the group has reached its limit of %d members: %w", n, ErrGroupFull)
		}
		if err := c.checkSessionLimit(r.joined); err != nil {
			return err
		}
	} else {
		grown -= m.size() - m.assignedSize()
	}
	if q.thread != nil && len(r.current.Members)+r.joined == 0 {
		grown += q.thread.request.Topology.Size()
	}
	if grown <= 0 {
		return nil
	}
	if r.bytes == 0 {
		r.bytes = r.current.size()
		for i := range r.current.Members {
			r.bytes -= r.current.Members[i].assignedSize()
		}
	}
	if err := c.reserveBytes(q.Group, r.bytes, grown); err != nil {
		return err
	}
	r.bytes += grown
	return nil
}
