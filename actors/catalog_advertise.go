package actors

import "troupe/partitions/catalog"

// advertise registers this broker's Kafka listeners in the catalog, unless they are current. Other
// brokers read them there for their metadata responses.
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
		c.propose(command, advertiseProposal{})
	}
}

// advertiseProposal is that registration. After a failure, the next round retries it.
type advertiseProposal struct{}

func (advertiseProposal) conclude(c *catalogActor, _ catalog.Result, err error) {
	c.advertising = false
	if err != nil {
		c.log.Debug("cannot register Kafka listeners in the catalog", "reason", err)
	}
	c.reconcile()
}
