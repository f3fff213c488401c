package simulation

import (
	"strings"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// checkDurable checks that a batch is durable at the moment it is acknowledged: on a quorum of
// replicas, or on one if the request asked for less.
func (c *Cluster) checkDurable(to string, acks protocol.Acks, p id.Partition, base id.Offset, sent []byte) {
	w := c.world
	// A write to the leader alone may be overwritten by the next leader while the response is in
	// flight.
	if acks == protocol.AcksNone || acks == protocol.AcksLeader && w.several() || w.deleted[id.Partition{Topic: p.Topic}] {
		return
	}
	quorum := 1
	if acks == protocol.AcksQuorum {
		// The batch may have been durable on the replicas that were damaged since.
		quorum = w.replicas.quorum(p) - len(w.damageMap.damaged(p))
	}
	c.checkHolders(to, quorum, p, base, sent)
}

// checkHolders checks that a batch is durable on at least quorum brokers.
func (c *Cluster) checkHolders(to string, quorum int, p id.Partition, base id.Offset, sent []byte) {
	holders := 0
	var why []string
	for _, b := range c.brokers {
		if holders >= quorum {
			return // searching a disk is slow
		}
		if missing := b.drive.Missing(p, base, sent); missing == "" {
			holders++
		} else {
			why = append(why, b.name+": "+missing)
		}
	}
	if holders < quorum {
		c.world.violate(oracle.NewViolation("ack-before-durable",
			"partition %v acknowledged %s's batch at offset %d, but the batch is durable on only %d of the %d required "+
				"brokers: %s",
			p, to, base, holders, quorum, strings.Join(why, "; ")))
	}
}
