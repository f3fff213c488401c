package membership

import (
	"context"
	"errors"
	"net"
	"slices"
	"syscall"
	"time"
)

// movedBroker is a node that gossip knows at one address while a later start of it speaks from
// another. Memberlist accepts the new address only after it has declared the old one dead and then
// receives the new one again. That takes up to twenty seconds, during which no broker could reach
// this one.
//
// So this package dials the old address itself. If the connection is refused, the earlier start has
// ended, and the later one represents the node from then on. If it succeeds or times out, the
// earlier start may be alive and the later one a copy, which has to wait.
type movedBroker struct {
	earlier Member // the start that memberlist knows
	later   Member
	ended   bool      // nothing listens at the earlier start's address, so later represents the node
	stale   bool      // memberlist still counts the earlier start as alive
	again   time.Time // when the old address may next be dialed; limits the dials that a crash-looping copy causes
}

// contest is called when admission has rejected a later start with err. It checks whether the
// earlier start may still be alive, and records the problem if so. The caller holds mu.
func (c *Cluster) contest(later Member, err error) {
	m := c.moved[later.Node]
	if m == nil {
		m = &movedBroker{}
		c.moved[later.Node] = m
	}
	now := time.Now()
	if now.Before(m.again) {
		return
	}
	m.again = now.Add(streamTimeout)
	known, _ := c.known.Load().Member(later.Node)
	if !m.ended {
		m.earlier = known
	}
	go func() { // ends within streamTimeout
		ended := refusesConnections(known.Gossip)
		c.mu.Lock()
		defer c.mu.Unlock()
		if ended {
			m.later, m.ended, m.again = later, true, time.Time{}
			signal(c.dirty)
			return
		}
		c.note(Problem{Member: later, Err: err})
	}()
}

// minDialInterval is the min time between two dials by noteIfReachable, and between two by
// noteUnlessEnded.
const minDialInterval = 200 * time.Millisecond

// noteIfReachable records that a start was rejected with err as outdated or a copy, if its address
// accepts a connection. Usually it does not: brokers keep gossiping the old address of one that has
// moved until they learn the new one. The caller holds mu.
func (c *Cluster) noteIfReachable(other Member, err error) {
	if now := time.Now(); now.Sub(c.lastRejectedDial) >= minDialInterval { // gossip repeats, so a real copy comes up again
		c.lastRejectedDial = now
		go func() { // ends within streamTimeout
			if tryDial(other.Gossip) == nil {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.note(Problem{Member: other, Err: err})
			}
		}()
	}
}

// noteUnlessEnded records that an earlier start of this node may be alive, unless its address
// refuses connections. Other brokers keep gossiping that address until they learn that this one has
// moved. The caller holds mu.
func (c *Cluster) noteUnlessEnded(p Problem) {
	if now := time.Now(); now.Sub(c.lastEarlierDial) >= minDialInterval {
		c.lastEarlierDial = now
		go func() { // ends within streamTimeout
			if !refusesConnections(p.Member.Gossip) {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.note(p)
			}
		}()
	}
}

// refusesConnections reports whether a dial gets ECONNREFUSED: the machine is up, and the broker on
// it has ended.
func refusesConnections(address string) bool {
	return errors.Is(tryDial(address), syscall.ECONNREFUSED)
}

// tryDial opens and closes a TCP connection to address.
func tryDial(address string) error {
	ctx, cancel := context.WithTimeout(context.Background(), streamTimeout)
	defer cancel()
	connection, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err == nil {
		connection.Close()
	}
	return err
}

// isReplaced reports whether other is an earlier start of a node that is known here to have ended.
// The caller holds mu.
func (c *Cluster) isReplaced(other Member) bool {
	m := c.moved[other.Node]
	return m != nil && m.ended && other.Incarnation == m.earlier.Incarnation && other.Nonce == m.earlier.Nonce
}

// replace makes a later start at the same address represent the node immediately. Memberlist would
// keep the earlier one for a while, because it numbers a broker's announcements from 1 at each
// start, and drops those below the number that it remembers. That lasts until the two brokers
// exchange their full state, which rejoin forces for a movedBroker. The caller holds mu.
func (c *Cluster) replace(other Member) {
	if m := c.moved[other.Node]; m != nil && m.ended {
		return // updateLater handles it
	}
	known, _ := c.known.Load().Member(other.Node)
	if !known.Alive || other.Gossip != known.Gossip || other.Incarnation <= known.Incarnation {
		return
	}
	c.moved[other.Node] = &movedBroker{earlier: known, later: other, ended: true}
	signal(c.dirty)
}

// updateLater keeps the tags of the later start up to date while memberlist still ignores them. The
// caller holds mu.
func (c *Cluster) updateLater(other Member) {
	m := c.moved[other.Node]
	if m == nil || !m.ended || other == m.later || other.Gossip != m.later.Gossip {
		return
	}
	same := other.Incarnation == m.later.Incarnation && other.Nonce == m.later.Nonce
	if same || other.Incarnation > m.later.Incarnation {
		m.later = other
		signal(c.dirty)
	}
}

// successor returns the start that now represents the node that memberlist has as kept. It drops
// the movedBroker once memberlist has caught up. The caller holds mu.
func (c *Cluster) successor(kept Member) Member {
	m := c.moved[kept.Node]
	switch {
	case m == nil, !m.ended && kept.Alive:
		return kept
	case !m.ended, kept.Incarnation >= m.later.Incarnation:
		delete(c.moved, kept.Node) // memberlist has the later start, or will accept it by itself
		return kept
	case m.stale && !kept.Alive && kept.Gossip == m.later.Gossip:
		delete(c.moved, kept.Node) // memberlist has found the later start dead, too
		return kept
	}
	m.stale = kept.Alive
	later := m.later
	later.Alive = true
	return later
}

// dropUnreachable drops a later start that cannot be joined. It has ended too, which memberlist
// will not notice because it never had it. A failed join is no proof while memberlist still counts
// the earlier start as alive. The caller holds mu.
func (c *Cluster) dropUnreachable(address string) {
	for node, m := range c.moved { // any order: an address belongs to one broker
		if m.ended && !m.stale && m.later.Gossip == address {
			delete(c.moved, node)
			signal(c.dirty)
		}
	}
}

// dropDisplaced drops a later start if another broker is alive at its address, such as one that
// came back with an empty disk and so has a new id. Joining that address succeeds, so
// dropUnreachable would never drop it. The caller holds mu.
func (c *Cluster) dropDisplaced(kept []Member) {
	for node, m := range c.moved { // any order: the checks are independent
		if m.ended && slices.ContainsFunc(kept, func(k Member) bool { return k.Alive && k.Node != node && k.Gossip == m.later.Gossip }) {
			delete(c.moved, node)
		}
	}
}

// isReplacing reports whether seen is a later start that memberlist has not accepted yet. The
// caller holds mu.
func (c *Cluster) isReplacing(seen Member) bool {
	m := c.moved[seen.Node]
	return m != nil && m.ended && m.later.Incarnation == seen.Incarnation
}
