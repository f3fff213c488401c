package simulation

import (
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// kafkaAddresses records every Kafka listener that a broker ever had, and the broker IDs that
// clients have seen. A late response may name a broker's former address, which is harmless. An
// address that no broker ever had would lead to an unrelated host.
type kafkaAddresses struct {
	served  map[catalog.Listener]id.Node
	numbers map[int32]id.Node
}

func newKafkaAddresses() kafkaAddresses {
	return kafkaAddresses{served: map[catalog.Listener]id.Node{}, numbers: map[int32]id.Node{}}
}

// serves records the listener of a broker that is starting.
func (a kafkaAddresses) serves(b *Broker) {
	if at := b.listener(); at != (catalog.Listener{}) {
		a.served[at] = b.identity
	}
}

// listenerOf returns a broker's address from a Metadata response.
func listenerOf(b kmsg.MetadataResponseBroker) catalog.Listener {
	return catalog.Listener{Host: b.Host, Port: uint16(b.Port), Advertised: true}
}

// checkMetadata checks the brokers and leaders in a Metadata response against the cluster's
// history.
func (w *World) checkMetadata(l *kafkaLink, m *kmsg.MetadataResponse) {
	// Unless all brokers are advertised, the responding broker presents itself as the whole
	// cluster.
	alone := len(m.Brokers) == 1 && m.Brokers[0].NodeID == 0 && listenerOf(m.Brokers[0]) == l.at
	for _, b := range m.Brokers {
		node, ever := w.kafka.served[listenerOf(b)]
		if !ever {
			w.violate(oracle.NewViolation("wrong-address",
				"%s reported to %s that broker %d is at %s:%d, an address that no broker ever had",
				l.broker.name, l.client.name, b.NodeID, b.Host, b.Port))
			return
		}
		if alone {
			continue
		}
		if known, ever := w.kafka.numbers[b.NodeID]; ever && known != node {
			w.violate(oracle.NewViolation("wrong-address",
				"%s gave %s the wrong address for broker %d: %s:%d belongs to node %v, expected node %v",
				l.broker.name, l.client.name, b.NodeID, b.Host, b.Port, node, known))
			return
		}
		w.kafka.numbers[b.NodeID] = node
	}
	for _, t := range m.Topics {
		topic := id.TopicID(binary.BigEndian.Uint64(t.TopicID[8:])) // 0 in versions that have none
		for _, p := range t.Partitions {
			listed := slices.ContainsFunc(m.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == p.Leader })
			if p.Leader >= 0 && !listed { // real clients look the leader up in this list, and some never ask again
				w.violate(oracle.NewViolation("unlisted-leader",
					"%s reported to %s that broker %d is the leader of %s/%d, but omitted that broker from the "+
						"broker list",
					l.broker.name, l.client.name, p.Leader, *t.Topic, p.Partition))
				return
			}
			if p.Leader >= 0 && p.LeaderEpoch >= 0 && (!alone || p.Leader != 0) {
				w.checkLeader(l, m, id.Partition{Topic: topic, Number: p.Partition}, id.Term(p.LeaderEpoch), p.Leader)
			}
		}
	}
}

// checkLeader checks that the reported leader of a partition was its leader in that term. Another
// broker may be reported only if the leader is not listed, because its address is unknown.
func (w *World) checkLeader(l *kafkaLink, m *kmsg.MetadataResponse, p id.Partition, term id.Term, number int32) {
	g, node := w.replicas.groups[p], w.kafka.numbers[number]
	if g == nil || node == 0 {
		return // the topic has no ID, or no client has seen that broker's address
	}
	leader, ever := g.leaders[term]
	listed := slices.ContainsFunc(m.Brokers, func(b kmsg.MetadataResponseBroker) bool {
		return w.kafka.numbers[b.NodeID] == w.replicas.nodeOf(leader)
	})
	if !ever || listed && w.replicas.nodeOf(leader) != node {
		w.violate(oracle.NewViolation("false-leader",
			"%s reported to %s that broker %d (%v) is the leader of %v in term %d, but that term's leader was "+
				"replica %d on %v",
			l.broker.name, l.client.name, number, node, p, term, leader, w.replicas.nodeOf(leader)))
	}
}
