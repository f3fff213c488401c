package membership

import (
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

// yieldToOriginal ends this start if another start of its node, which has served, is running.
//
// The decision is permanent, so it needs proof: a reply to a ping that names this node. An open port
// or a timeout is not proof, because the old address of a moved broker may now belong to another
// broker, or to a machine that is off. Neither is a reply that this broker may have sent itself: the
// old address can lead here, through another interface or a published container port.
func (c *Cluster) yieldToOriginal(other Member) {
	at, err := netip.ParseAddrPort(other.Gossip)
	if err != nil || c.keys == nil && !onLoopback(other.Gossip) {
		return
	}
	if refusesConnections(other.Gossip) {
		return // spares a moved broker the ping's timeout
	}
	replies := c.pings.replies.Load()
	if _, err := c.serf.Memberlist().Ping(nodeName(other.Node), net.UDPAddrFromAddrPort(at)); err != nil {
		return
	}
	if c.pings.replies.Load() != replies {
		return // if that was another broker's ping, AwaitUncontested tries again
	}
	// Exchange state, so that the original logs the copy, and a restart of the original is noticed.
	_, _ = c.serf.Memberlist().Join([]string{other.Gossip})
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.own.outcome != undecided || c.own.rival == other.Gossip {
		return // duplicateRule decides between two starts with the same incarnation
	}
	c.own.outcome = yielded
	c.note(Problem{Member: other, Stop: true, Copy: true,
		Err: fmt.Errorf("broker %v is already running at %s: %w", other.Node, other.Gossip, ErrTwin)})
}

// pingCounter is a memberlist.PingDelegate that counts the pings that this broker answers.
type pingCounter struct {
	replies atomic.Uint64
	udp     udpWatch
}

// AckPayload is called before each reply is sent.
func (p *pingCounter) AckPayload() []byte {
	p.replies.Add(1)
	return nil
}

// NotifyPingComplete is called when a member has answered a probe over UDP.
func (p *pingCounter) NotifyPingComplete(n *memberlist.Node, _ time.Duration, _ []byte) {
	p.udp.answered(n.Name)
}
