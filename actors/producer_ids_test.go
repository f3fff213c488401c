package actors

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// TestProducerIDsDiffer issues the same serial numbers in several clusters, in several catalog epochs,
// and again after a rollback.
func TestProducerIDsDiffer(t *testing.T) {
	seen := map[id.Producer]bool{}
	for cluster := range id.Cluster(8) {
		for _, first := range []id.Producer{1, 1<<32 - 50, 1 + catalog.InheritedIDs, 1 + 5000*catalog.InheritedIDs} {
			for _, now := range []partitions.Moment{{Time: 1000}, {Time: 1001}, {Time: 1000, Elapsed: 1}} {
				for serial := first; serial < first+100; serial++ {
					p := producerID(cluster, serial, now)
					if seen[p] || p < 1000*catalog.InheritedIDs || p >= transactions.FirstProducer {
						t.Fatalf("cluster %v, serial number %d at %v: ID %d, seen: %v", cluster, serial, now, p, seen[p])
					}
					seen[p] = true
				}
			}
		}
	}
}

func TestBrokerIssuesItsClustersProducerIDs(t *testing.T) {
	w := newWorld(t)
	var got responses[id.Producer]
	w.node.Router().InitProducer(func(p id.Producer, _ int16, _ error) { got.take(p) })
	w.run()
	want := producerID(w.node.options.Cluster, 1, partitions.Moment{})
	if p := got.only(t); p&^producerSaltMask != want&^producerSaltMask {
		t.Errorf("got ID %x, want %x with any salt", p, want)
	}
}
