package native

import (
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// DescribeCluster reports each broker's number and Kafka address.
func TestClusterTellsNumbers(t *testing.T) {
	b := newFakeBroker(t)
	b.apply(catalog.Enlist{Node: 0xb2, Level: catalog.MinLevel})
	b.apply(catalog.Advertise{Node: 0xb2, Kafka: catalog.Listener{Host: "::1", Port: 9092}})
	nodes := as[*protocol.DescribeClusterResponse](t, newSessionClient(t, b, exchange.Limits{}).roundTrip(&protocol.DescribeClusterRequest{})).Nodes
	if len(nodes) != 2 || nodes[0].Number != 0 || nodes[0].Kafka != "" || nodes[1].Number != 1 || nodes[1].Kafka != "[::1]:9092" {
		t.Errorf("%+v", nodes)
	}
}
