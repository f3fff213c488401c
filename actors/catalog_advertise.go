package actors

import "troupe/partitions/catalog"

// advertise registers this broker's Kafka listeners in the catalog, unless they are current. Other
// brokers read them there for their metadata responses.
func (c *catalogActor) advertise() {
	known := c.state.Nodes[c.shared.node]
	if known == nil || known.State == catalog.Gone || c.advertising {
		return
	}
	if known.Kafka != c.kafka || !c.state.Kafka.Setups[c.shared.node].Equal(c.kafkaSetup) {
		c.advertising = true
		own := catalog.Advertise{Node: c.shared.node, Kafka: c.kafka}
		c.propose(catalog.AdvertiseKafka{Advertise: own, Setup: c.kafkaSetup}, advertiseProposal{})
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
