package membership

import (
	"regexp"
	"sync"

	"troupe/partitions/id"
)

// tcpOnlyProbes is the number of consecutive probes that a member must answer only over TCP before it
// is reported. One can be a lost packet.
const tcpOnlyProbes = 3

// tcpOnlyLine matches the log line that is memberlist's only report of such a probe.
var tcpOnlyLine = regexp.MustCompile(`Was able to connect to (\S+) over TCP but UDP probes failed`)

// udpWatch counts the probes that members have answered only over TCP since their last answer over UDP.
// The zero value is ready, and safe for concurrent use.
type udpWatch struct {
	mu     sync.Mutex
	misses map[string]int // by node name; at most maxReported entries
}

// missed counts a probe, and returns the member's count.
func (u *udpWatch) missed(name string) int {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.misses == nil || len(u.misses) >= maxReported {
		u.misses = map[string]int{}
	}
	u.misses[name]++
	return u.misses[name]
}

func (u *udpWatch) answered(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.misses, name)
}

func (u *udpWatch) blocked(name string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.misses[name] >= tcpOnlyProbes
}

// noteTCPOnly records that a member has answered a probe only over TCP.
func (c *Cluster) noteTCPOnly(name string) {
	if c.pings.udp.missed(name) == tcpOnlyProbes {
		c.log.Warn("a broker responds to gossip over TCP, but not over UDP", "broker", name,
			"next", "allow UDP between the brokers' gossip ports")
	}
}

// WithoutUDP returns the live members that respond to this broker over TCP but not over UDP, in order.
func (c *Cluster) WithoutUDP() (nodes []id.Node) {
	for _, m := range c.View().Members() {
		if m.Alive && c.pings.udp.blocked(nodeName(m.Node)) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}
