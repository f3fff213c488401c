package membership

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
)

// yieldToOriginal ends this start if another start of its node, which has served, is running.
//
// The decision is permanent, so it needs proof: a reply to a ping that names this node. An open port
// or a timeout is not proof, because the old address of a moved broker may now belong to another
// broker, or to a machine that is off.
func (c *Cluster) yieldToOriginal(other Member) {
	at, err := netip.ParseAddrPort(other.Gossip)
	if err != nil || c.keys == nil && !onLoopback(other.Gossip) || c.listensAt(at) {
		return
	}
	if nobodyListens(other.Gossip) {
		return // spares a moved broker the ping's timeout
	}
	if _, err := c.serf.Memberlist().Ping(nodeName(other.Node), net.UDPAddrFromAddrPort(at)); err != nil {
		return
	}
	// Exchange state, so that the original logs the copy, and a restart of the original is noticed.
	_, _ = c.serf.Memberlist().Join([]string{other.Gossip})
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.own.outcome != undecided || c.own.rival == other.Gossip {
		return // duplicateRule decides between two starts with the same incarnation
	}
	c.own.outcome = givesWay
	c.note(Problem{Member: other, Stop: true, Copy: true,
		Err: fmt.Errorf("broker %v is already running at %s: %w", other.Node, other.Gossip, ErrTwin)})
}

// listensAt reports whether a packet to an address may reach this broker itself, which listens on all
// interfaces and used to advertise another one of them.
func (c *Cluster) listensAt(at netip.AddrPort) bool {
	host, _, _ := net.SplitHostPort(c.options.Bind)
	own, _ := netip.ParseAddrPort(c.Gossip())
	if at.Port() != own.Port() || host != "" && !net.ParseIP(host).IsUnspecified() {
		return false
	}
	local, err := net.InterfaceAddrs()
	return err != nil || at.Addr().IsLoopback() || slices.ContainsFunc(local, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(at.Addr().AsSlice())
	})
}
