package groups

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/partitions/id"
)

// A classic group cycles through these states:
//   - Stable: each member reads what the leader assigned to it. This state ends when a member
//     joins, leaves, times out or changes its subscription.
//   - Joining: all members must join the next epoch, which they learn from their heartbeat
//     responses. Those that miss the deadline are removed. The new epoch's members are written to
//     the log, and then get their responses.
//   - Assigning: the leader assigns partitions while the others wait. The assignment is written to
//     the log and then sent to the members, and the group is Stable again.
//
// Only Joining is not in the log. A new coordinator finds the previous epoch, in which members keep
// reading, and those that want a change join again.

// classic is the coordinator's in-memory state of a classic group.
//
// Invariants: missing counts the members in the state machine that have yet to join. offered counts
// the members that support each protocol. At least one protocol is supported by all.
type classic struct {
	joining bool
	missing int
	// deadline is for joining or, in Assigning, for syncing.
	deadline timer
	// initialDeadline is when a new group stops waiting for more members. It is 0 for a group that
	// already has members.
	initialDeadline time.Duration

	protocolType string // see Group.Type
	offered      map[string]int
	offers       int // number of members that have offered protocols
	bytes        int // of all members in the log

	lost lostTopics
}

// joining is the coordinator's in-memory state of a member of a classic group.
type joining struct {
	// next is the member's state for the next epoch, or nil until it has joined.
	next *Member
	// offers are the member's protocols, from next or from the state machine. It is nil for a
	// client that only has an id.
	offers []Protocol
	bytes  int
	// waiting is the member's pending join or sync.
	waiting *pendingRequest
	// synced is set once the member has requested its assignment in this epoch.
	synced bool
}

// The first members of a new group start in the same epoch. After each one, the group waits
// joinPause for another, up to maxJoinPause in total, unless catalog.InitialRebalanceDelay is set.
const (
	joinPause    = 50 * time.Millisecond
	maxJoinPause = 200 * time.Millisecond
	// maxInitialDelay is the total with that setting. It is below the time for which brokers keep a
	// join waiting, or the group might never start.
	maxInitialDelay = 5 * time.Minute
)

// resumeClassic takes over a group from an earlier coordinator.
func (c *Coordinator) resumeClassic(g *activeGroup, stored *Group) {
	g.classic.protocolType = stored.Type
	for i := range stored.Members {
		a := g.members[stored.Members[i].ID]
		g.offer(a, &stored.Members[i])
	}
	switch {
	case stored.Left:
		c.startJoining(g)
	case !stored.Assigned:
		c.awaitSync(g)
	}
}

// offer replaces a member's protocols in the group's counts with those of m, or with none if m is
// nil.
func (g *activeGroup) offer(a *memberSession, m *Member) {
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

// isCompatible reports whether a member with these protocols fits the group: all other members must
// support one of them.
func (g *activeGroup) isCompatible(a *memberSession, kind string, protocols []Protocol) bool {
	k, others := &g.classic, g.classic.offers
	if a != nil && a.classic.offers != nil {
		others--
	}
	if others == 0 {
		return true
	}
	return k.protocolType == kind && slices.ContainsFunc(protocols, func(p Protocol) bool {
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

// checkJoin returns an error if no group could accept a join.
func (l *Limits) checkJoin(q *ClassicJoin) error {
	if err := l.checkGroupName(q.Group); err != nil {
		return err
	}
	if err := l.checkSession(q.Session); err != nil {
		return err
	}
	if err := l.checkNames(q.Member, q.Instance, q.Client, q.Host, q.Type); err != nil {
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
		if err := l.checkNames(p.Name); err != nil {
			return err
		}
		if p.Name == "" || names[p.Name] {
			return fmt.Errorf("protocol name %q is empty or listed twice: %w", p.Name, ErrInvalidRequest)
		}
		names[p.Name] = true
	}
	return nil
}

// classicJoin handles a request to join the next epoch, or to learn the current one.
func (c *Coordinator) classicJoin(req *pendingRequest, q *ClassicJoin) {
	if err := c.limits.checkJoin(q); err != nil {
		c.reject(req, err)
		return
	}
	g := c.activeGroup(q.Group)
	if g.changing {
		c.retryAfterChange(g, req)
		return
	}
	defer c.dropIfUnused(g)
	a, err := c.admitJoin(g, q)
	switch stored := c.machine.Group(q.Group); {
	case err != nil:
		c.reject(req, err)
	case a == nil && q.Named && q.Instance == "":
		c.respond(req, &ClassicJoined{Outcome: Outcome{ErrMemberNamed}, Member: c.addNewMember(g, q).id})
	case stored.coordinatorAssigns():
		c.joinMixed(g, req, q)
	case a == nil:
		c.join(g, c.addNewMember(g, q), req, q)
	case q.Member == "":
		c.replace(g, a, req, q)
	case a.member && !g.classic.joining && stored.isUnchanged(a.id, q.Protocols):
		c.renewSession(a)
		c.respond(req, stored.joined(a.id))
	default:
		c.join(g, a, req, q)
	}
}

// admitJoin returns the session of the joining member, nil for a new member, or an error if it may
// not join.
func (c *Coordinator) admitJoin(g *activeGroup, q *ClassicJoin) (*memberSession, error) {
	stored, a := c.machine.Group(q.Group), g.members[q.Member]
	holder := g.instances[q.Instance]
	if stored.coordinatorAssigns() {
		if err := c.mayMix(q.Type); err != nil {
			return nil, fmt.Errorf("group %q is a %v group: %w", q.Group, stored.Kind, err)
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
	if !g.isCompatible(a, q.Type, q.Protocols) {
		return nil, fmt.Errorf("group %q: the members have no protocol in common (protocol type %q): %w",
			q.Group, q.Type, ErrOtherProtocol)
	}
	if a != nil && stored.coordinatorAssigns() {
		return a, nil // see checkConsumerLimits
	}
	return a, c.checkMemberLimits(g, a, q)
}

// checkMemberLimits returns an error if the group cannot take a new member, or a larger one.
func (c *Coordinator) checkMemberLimits(g *activeGroup, a *memberSession, q *ClassicJoin) error {
	before := 0
	if a == nil {
		if c.machine.Group(q.Group) == nil {
			if err := c.checkGroupLimit(); err != nil {
				return err
			}
		}
		if len(g.members) >= c.limits.Members {
			return fmt.Errorf("group %q has reached its limit of %d members: %w", q.Group, len(g.members), ErrGroupFull)
		}
		if err := c.checkSessionLimit(0); err != nil {
			return err
		}
	} else {
		before = a.classic.bytes
	}
	return c.reserveBytes(q.Group, g.classic.bytes-before, q.member("").size())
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

// addNewMember creates a session with a new member id.
func (c *Coordinator) addNewMember(g *activeGroup, q *ClassicJoin) *memberSession {
	name := q.Client
	if q.Instance != "" {
		name = q.Instance
	}
	a := c.sessionFor(g, c.newID(name), q.Instance)
	a.session = time.Duration(q.Session) * time.Millisecond
	c.renewSession(a)
	return a
}

// newID generates a member id from a name, which it truncates if it is long. Ids are unique because
// terms only increase.
func (c *Coordinator) newID(name string) string {
	c.idsIssued++
	return fmt.Sprintf("%s-%d-%d", strings.ToValidUTF8(name[:min(len(name), 255)], ""), c.term, c.idsIssued)
}

// isUnchanged reports whether a rejoining member only needs the current epoch, because its
// protocols are the same. A leader that rejoins after it has assigned is requesting a rebalance.
func (g *Group) isUnchanged(member string, protocols []Protocol) bool {
	same := slices.EqualFunc(g.Member(member).Protocols, protocols, func(a, b Protocol) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
	return same && !(g.Assigned && g.Leader == member)
}

// joined returns the response that describes the current epoch to a member.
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

// sameTopics reports whether two consumer subscriptions have the same topics. It returns true if
// either cannot be decoded.
func sameTopics(a, b []byte) bool {
	x, okA := consumerTopics(a)
	y, okB := consumerTopics(b)
	order := func(a, b id.Topic) int { return strings.Compare(string(a), string(b)) }
	slices.SortFunc(x, order)
	slices.SortFunc(y, order)
	return !okA || !okB || slices.Equal(x, y)
}
