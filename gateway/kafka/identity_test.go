package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Broker 1 has restarted at the address that the catalog still has for broker 0.
func TestSwappedAddresses(t *testing.T) {
	for number, want := range []struct {
		code   int16
		closed bool // once broker 0 has its new address
	}{{codeNone, true}, {codeNone, false}, {codeRebootstrapRequired, false}} {
		cluster := &numbered{Broker: newStubBroker(t, nil), machine: catalog.NewStateMachine()}
		cluster.apply(t, catalog.Bootstrap{Cluster: 1, Node: 6})
		cluster.apply(t, catalog.Raise{Level: catalog.MinLevel})
		at := brokerOn("m", "m", 1)
		for _, at.Node = range []id.Node{6, 7} {
			cluster.apply(t, catalog.Enlist{Node: at.Node, Level: catalog.MinLevel})
			cluster.apply(t, at)
		}
		s, shared, frames := newTestSession(cluster)
		s.numbers = Advertised{Here: at.Kafka, Setup: at.Setup}
		r := &kmsg.ApiVersionsRequest{Version: 5, ClusterID: new(id.Cluster(1).String()), NodeID: int32(number)}
		submit(t, s, shared, r)
		if code := read[*kmsg.ApiVersionsResponse](t, r, (*frames)[0]).ErrorCode; code != want.code {
			t.Errorf("connection for broker %d: code %d, want %d", number, code, want.code)
		}
		cluster.apply(t, catalog.Enlist{Node: 6, Level: catalog.NewestLevel})
		submit(t, s, shared, &kmsg.ApiVersionsRequest{})

		at.Node, at.Kafka.Port = 6, 2
		cluster.apply(t, at)
		next := kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.ApiVersionsRequest{}, 8)[4:]
		if _, err := s.Take(next, shared.Bytes.Hold(), time.Time{}); (err != nil) != want.closed {
			t.Errorf("connection for broker %d, after the swap: %v", number, err)
		}
	}
}
