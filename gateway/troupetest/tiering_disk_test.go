package troupetest_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// Broker 0 has a small disk. The records fill a quarter of a segment, and half of that disk.
func TestShortDiskStartsUploads(t *testing.T) {
	testenv.Long(t)
	for name, leader := range map[string]int{"leader": 0, "follower": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := troupetest.WithStore(new(troupetest.Store))
			cluster := troupetest.StartCluster(t, 3, store, troupetest.WithDiskBytes(32<<20, 1<<40, 1<<40))
			o := rackCluster{cluster, t}
			c := cluster.Client(t, client.WithLinger(0))
			settings := map[string]string{"remote.storage.enable": "true", "retention.ms": "-1", "local.retention.ms": "1"}
			if _, err := c.CreateTopic(t.Context(), "orders", 1, settings); err != nil {
				t.Fatal(err)
			}
			move := &protocol.AssignReplicasRequest{Topic: "orders", If: protocol.AnyAssignment}
			for i := range 3 {
				move.Nodes = append(move.Nodes, cluster.Broker((leader+i)%3).Inside().Cluster().Self)
			}
			if _, err := c.AssignReplicas(t.Context(), move); err != nil {
				t.Fatal(err)
			}
			o.until("the preferred replica leads", func() bool { return cluster.Leader("orders", 0) == leader })
			value := make([]byte, 512<<10)
			_, _ = rand.NewChaCha8([32]byte{}).Read(value)
			for range 32 {
				r := &client.Record{Topic: "orders", Value: value, Timestamp: time.Now().Add(-time.Minute)}
				if err := c.ProduceSync(t.Context(), r); err != nil {
					t.Fatal(err)
				}
			}
			var state *protocol.TierState
			o.until("records are uploaded", func() bool {
				d, err := c.DescribeTopic(t.Context(), "orders")
				if err != nil {
					t.Fatal(err)
				}
				state = d.Partitions[0].Tier
				return state != nil && state.Segments > 0
			})
			if state.Bytes/state.Segments < 2<<20 {
				t.Errorf("the segments are needlessly small: %+v", state)
			}
		})
	}
}
