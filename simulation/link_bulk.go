package simulation

import (
	"bytes"
	"time"

	"troupe/partitions/id"
)

// SendBulk implements actors.BulkPeers.
func (p *port) SendBulk(to id.Node, parts [][]byte, release func()) bool {
	frame := bytes.Join(parts, nil)
	if release != nil {
		release()
	}
	for _, l := range p.network.links[p.station.number] {
		if l != nil && l.to.node == to {
			return l.sendOver(l.bulkConnection(), frame)
		}
	}
	return false
}

// bulkConnection returns the link's second connection, or nil if the link is down. It ends with the
// first, and suffers the same kinds of faults. Frames on either one overtake those on the other.
func (l *link) bulkConnection() *connection {
	c, n := l.connection, l.network
	if c == nil {
		return nil
	}
	if c.bulk == nil {
		c.bulk = &connection{instance: c.instance, receiver: c.receiver, node: c.node, to: c.to}
	}
	if len(c.bulk.queue) == 0 || !n.injecting() {
		c.bulk.backlog = 0
		if n.injecting() && n.random.IntN(1000) < n.weather.Slow {
			backlog := time.Duration(n.random.Int64N(int64(n.weather.Slowest)))
			if n.plan.strike(FaultSlowFrame, l.String()) {
				c.bulk.backlog = backlog
			}
		}
	}
	return c.bulk
}
