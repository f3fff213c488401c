package actors

import "troupe/partitions/catalog"

// advertise tells the catalog where this broker serves clients that speak Kafka's protocol, until it says so: the catalog is where brokers
// look that tell clients of each other.
func (c *catalogActor) advertise() {
	known := c.state.Nodes[c.shared.node]
	if known == nil || known.State == catalog.Gone || c.state.Level < catalog.NodeLevels || c.advertising {
		return
	}
	own := catalog.Advertise{Node: c.shared.node, Kafka: c.kafka}
	command, current := catalog.Command(own), known.Kafka == c.kafka
	if c.state.Level >= catalog.KafkaParity {
		command = catalog.AdvertiseKafka{Advertise: own, Setup: c.kafkaSetup}
		current = current && c.state.Kafka.Setups[own.Node].Equal(c.kafkaSetup)
	}
	if !current {
		c.advertising = true
		c.propose(command, advertiseOrder{})
	}
}

// advertiseOrder is that being told. What fails is tried again with the next round.
type advertiseOrder struct{}

func (advertiseOrder) conclude(c *catalogActor, _ catalog.Result, err error) {
	c.advertising = false
	if err != nil {
		c.log.Debug("cannot register Kafka listeners in the catalog", "reason", err)
	}
	c.reconcile()
}
