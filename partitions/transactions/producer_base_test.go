package transactions

import (
	"math"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestProducerIDsDifferBetweenClusters(t *testing.T) {
	seen := map[id.Producer]bool{}
	for _, cluster := range []id.Cluster{0x5e1f_93a2_77c0_14db, 0xa904_1b6e_d2f8_3c51, math.MaxUint64} {
		h := newHarness(t, Limits{})
		old := h.init().Producer // without a catalog, it is stored as by a release that has no base
		if version := h.machine.Snapshot()[0]; version != 1 || h.end != 1 {
			t.Fatalf("without a base: snapshot version %d, %d commands", version, h.end)
		}
		h.c.Know(&catalog.State{Cluster: cluster, Level: catalog.MinLevel})
		last := old
		for _, name := range []string{"a", "b"} {
			p := ask[*Initialized](h, &Init{ID: name, TimeoutMillis: 1000, Writer: NoWriter}, nil).Writer.Producer
			if seen[p] || p <= last || p >= 1<<53 {
				t.Errorf("cluster %v: id %d follows %d; seen: %v", cluster, p, last, seen[p])
			}
			seen[p], last = true, p
			h.failOver() // the next coordinator has only the snapshot
		}
		if again := h.init().Producer; again != old {
			t.Errorf("an existing producer's id changed from %d to %d", old, again)
		}
	}
}
