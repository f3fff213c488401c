package groups

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/partitions/id"
)

// A classic group goes through these states again and again:
//
//   - Stable: each member reads what the leader gave it. A member that joins, leaves, falls silent or wants other topics ends this state.
//   - Joining: all members must join the next epoch, as the answers to their heartbeats say. When the time is over, those that have not joined are
//     out. The next epoch's members are written to the log, and then told.
//   - Assigning: the leader must assign partitions, and the others wait. The assignment is written to the log, and then told. The group is Stable
//     again.
//
// Only Joining is not in the log. A new coordinator finds the epoch before it, in which members go on reading, and those that want a change ask
// again.

// classic is what only the coordinator knows of a classic group.
//
// Invariants: missing counts the members in the fold that have yet to join. offered counts for each protocol the members that know it. At least one
// protocol is known to all.
type classic struct {
	joining bool
	missing int
	// end is the deadline for joining; in Assigning, for asking for one's partitions.
	end timer
	// latest is when a new group stops waiting for more first members; 0 for a group that has had members.
	latest time.Duration

	kind    string // type of the members: Group.Type
	offered map[string]int
	offers  int // members that have named protocols
	bytes   int // of all members in the log
}

// joining is what only the coordinator knows of a member of a classic group.
type joining struct {
	// wants is the member's state for the next epoch; nil until it has joined.
	wants *Member
	// offers are the member's protocols: those of wants, or of the fold; nil for one that has only got an id.
	offers []Protocol
	bytes  int
	// waits is the member's join or sync without an answer.
	waits *asked
	// synced says that the member has asked for its partitions in this epoch.
	synced bool
}

// The first members of a new group begin together. After each one the group waits joinPause for another, and joinPauseMost for all.
const (
	joinPause     = 50 * time.Millisecond
	joinPauseMost = 200 * time.Millisecond
)

// resumeClassic continues a group that another coordinator has led.
func (c *Coordinator) resumeClassic(g *attended, now *Group) {
	g.classic.kind = now.Type
	for i := range now.Members {
		a := g.members[now.Members[i].ID]
		g.offer(a, &now.Members[i])
	}
	switch {
	case now.Left:
		c.startJoining(g)
	case !now.Assigned:
		c.awaitSync(g)
	}
}

// offer counts m's protocols for a member, in place of its earlier ones; nil: none.
func (g *attended) offer(a *attendee, m *Member) {
	k, j := &g.classic, &a.classic
	for _, p := range j.offers {
		k.offered[p.Name]--
		if k.offered[p.Name] == 0 {
			delete(k.offered, p.Name)
		}
	}
	if j.offers != nil {
		k.offers--
	}
	k.bytes -= j.bytes
	j.offers, j.bytes = nil, 0
	if m == nil || len(m.Protocols) == 0 {
		return
	}
	j.offers, j.bytes = m.Protocols, m.size()
	for _, p := range j.offers {
		k.offered[p.Name]++
	}
	k.offers++
	k.bytes += j.bytes
}

// agrees tells whether a member with these protocols fits into the group: all others must know one of them.
func (g *attended) agrees(a *attendee, kind string, protocols []Protocol) bool {
	k, others := &g.classic, g.classic.offers
	if a != nil && a.classic.offers != nil {
		others--
	}
	if others == 0 {
		return true
	}
	return k.kind == kind && slices.ContainsFunc(protocols, func(p Protocol) bool {
		n := k.offered[p.Name]
		if a != nil && offers(a.classic.offers, p.Name) {
			n--
		}
		return n == others
	})
}

func offers(all []Protocol, name string) bool {
	return slices.ContainsFunc(all, func(p Protocol) bool { return p.Name == name })
}

// valid returns an error if no group could accept a join.
func (l *Limits) valid(q *ClassicJoin) error {
	if err := l.name(q.Group); err != nil {
		return err
	}
	if err := l.session(q.Session); err != nil {
		return err
	}
	if err := l.words(q.Member, q.Instance, q.Client, q.Host, q.Type); err != nil {
		return err
	}
	if q.Type == "" || len(q.Protocols) == 0 {
		return fmt.Errorf("a join request needs a protocol type and at least one protocol, got type %q and %d "+
			"protocols: %w", q.Type, len(q.Protocols), ErrOtherProtocol)
	}
	if q.Rebalance < 0 {
		return fmt.Errorf("invalid rebalance timeout %d ms: must not be negative: %w", q.Rebalance, ErrInvalidRequest)
	}
	names := map[string]bool{}
	for _, p := range q.Protocols {
		if err := l.words(p.Name); err != nil {
			return err
		}
		if p.Name == "" || names[p.Name] {
			return fmt.Errorf("protocol name %q is empty or listed twice: %w", p.Name, ErrInvalidRequest)
		}
		names[p.Name] = true
	}
	return nil
}

// classicJoin handles a member that wants to be in the next epoch, or to know the present one.
func (c *Coordinator) classicJoin(x *asked, q *ClassicJoin) {
	if err := c.limits.valid(q); err != nil {
		c.refuse(x, err)
		return
	}
	g := c.attended(q.Group)
	if g.changing {
		c.hold(g, x)
		return
	}
	defer c.tidy(g)
	a, err := c.joins(g, q)
	switch now := c.fold.Group(q.Group); {
	case err != nil:
		c.refuse(x, err)
	case a == nil && q.Named && q.Instance == "":
		c.answer(x, &ClassicJoined{Outcome: Outcome{ErrMemberNamed}, Member: c.newcomer(g, q).id})
	case now.coordinatorAssigns():
		c.joinMixed(g, x, q)
	case a == nil:
		c.join(g, c.newcomer(g, q), x, q)
	case q.Member == "":
		c.replace(g, a, x, q)
	case a.member && !g.classic.joining && now.settled(a.id, q.Protocols):
		c.heard(a)
		c.answer(x, now.joined(a.id))
	default:
		c.join(g, a, x, q)
	}
}

// joins returns the member that joins, nil for a new one, or an error if it may not.
func (c *Coordinator) joins(g *attended, q *ClassicJoin) (*attendee, error) {
	now, a := c.fold.Group(q.Group), g.members[q.Member]
	holder := g.instances[q.Instance]
	if now.coordinatorAssigns() {
		if err := c.mayMix(now, q.Type); err != nil {
			return nil, fmt.Errorf("group %q is a %v group: %w", q.Group, now.Kind, err)
		}
	}
	switch {
	case q.Member == "":
		a = holder
	case holder != nil && holder != a:
		return nil, fmt.Errorf("group %q, instance %q: member %q: %w", q.Group, q.Instance, q.Member, ErrFencedInstance)
	case a == nil || a.instance != q.Instance:
		return nil, fmt.Errorf("group %q, member %q: %w", q.Group, q.Member, ErrUnknownMember)
	}
	if !g.agrees(a, q.Type, q.Protocols) {
		return nil, fmt.Errorf("group %q: the members have no protocol in common (protocol type %q): %w",
			q.Group, q.Type, ErrOtherProtocol)
	}
	if a != nil && now.coordinatorAssigns() {
		return a, nil // see roomForReader
	}
	return a, c.roomForMember(g, a, q)
}

// roomForMember returns an error if the group has no room for a new member, or for a larger one.
func (c *Coordinator) roomForMember(g *attended, a *attendee, q *ClassicJoin) error {
	before := 0
	if a == nil {
		if c.fold.Group(q.Group) == nil {
			if err := c.roomForGroup(); err != nil {
				return err
			}
		}
		if len(g.members) >= c.limits.Members {
			return fmt.Errorf("group %q has reached its limit of %d members: %w", q.Group, len(g.members), ErrGroupFull)
		}
		if err := c.roomForAttendee(0); err != nil {
			return err
		}
	} else {
		before = a.classic.bytes
	}
	return c.roomFor(q.Group, g.classic.bytes-before, q.member("").size())
}

// member returns the member that a join describes.
func (q *ClassicJoin) member(member string) *Member {
	m := &Member{
		ID: member, Instance: q.Instance, Client: q.Client, Host: q.Host, Session: q.Session, Rebalance: q.Rebalance, Protocols: q.Protocols,
	}
	if m.Rebalance == 0 {
		m.Rebalance = m.Session
	}
	return m
}

// newcomer adds a member with a new id.
func (c *Coordinator) newcomer(g *attended, q *ClassicJoin) *attendee {
	name := q.Client
	if q.Instance != "" {
		name = q.Instance
	}
	a := c.admit(g, c.newID(name), q.Instance)
	a.session = time.Duration(q.Session) * time.Millisecond
	c.heard(a)
	return a
}

// newID makes a member's id from a name, which it cuts if it is long. Ids are unique because terms only rise.
func (c *Coordinator) newID(name string) string {
	c.named++
	return fmt.Sprintf("%s-%d-%d", strings.ToValidUTF8(name[:min(len(name), 255)], ""), c.term, c.named)
}

// settled tells whether a member that joins again only needs to hear of the present epoch, because it wants nothing new. A leader that joins again
// after it has assigned wants to assign anew.
func (g *Group) settled(member string, protocols []Protocol) bool {
	same := slices.EqualFunc(g.Member(member).Protocols, protocols, func(a, b Protocol) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
	return same && !(g.Assigned && g.Leader == member)
}

// joined returns the answer that describes the present epoch to a member.
func (g *Group) joined(member string) *ClassicJoined {
	a := &ClassicJoined{Member: member, Epoch: g.Epoch, Type: g.Type, Protocol: g.Protocol, Leader: g.Leader}
	if g.Leader != member {
		return a
	}
	for _, m := range g.Members {
		i := slices.IndexFunc(m.Protocols, func(p Protocol) bool { return p.Name == g.Protocol })
		a.Members = append(a.Members, Joined{Member: m.ID, Instance: m.Instance, Metadata: m.Protocols[i].Metadata})
	}
	return a
}

// sameTopics tells whether two members of type "consumer" read the same topics. For other types it is true, because nothing is known.
func sameTopics(a, b []byte) bool {
	x, known := consumerTopics(a)
	y, also := consumerTopics(b)
	order := func(a, b id.Topic) int { return strings.Compare(string(a), string(b)) }
	slices.SortFunc(x, order)
	slices.SortFunc(y, order)
	return !known || !also || slices.Equal(x, y)
}
