package actors

import (
	"slices"
	"testing"

	"troupe/partitions/catalog"
)

// Every broker learns all Kafka listeners from the catalog. A restart with another listener
// replaces it, and the broker keeps its number.
func TestKafkaListenersAreKnown(t *testing.T) {
	first, newest := catalog.MinLevel, catalog.NewestLevel
	c := newMixedCluster(t, Limits{}, newest, newest, first)
	for i, b := range c.brokers {
		b.kafka = catalog.Listener{Host: "kafka", Port: uint16(9092 + i), Advertised: true}
		b.upgrade(b.program)
	}
	c.until("that they are ready", func() bool {
		return !slices.ContainsFunc(c.brokers, func(b *testBroker) bool { return len(b.ready) == 0 })
	})
	c.brokers[2].upgrade(newest)
	known := func() bool {
		for _, b := range c.brokers {
			for i, other := range c.brokers {
				node := b.node.Router().Catalog().Nodes[other.id]
				if node == nil || node.Kafka != other.kafka || node.Number != int32(i) {
					return false
				}
			}
		}
		return true
	}
	c.until("that all are known", known)
	c.brokers[1].kafka = catalog.Listener{}
	c.brokers[1].upgrade(newest)
	c.until("that one serves none any more", known)
}
