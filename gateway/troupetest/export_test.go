package troupetest

import "troupe/partitions/id"

// CutLink rejects all further frames between two brokers.
func CutLink(c *Cluster, a, b id.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, pair := range [][2]id.Node{{a, b}, {b, a}} {
		close(c.links[pair].closed)
		delete(c.links, pair)
	}
}

// DataDirectory returns the path of the broker's data.
func (b *Broker) DataDirectory() string { return b.data }
