package actors

import (
	"testing"
	"time"

	"troupe/actors/admin"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestShrinkingOntoADamagedReplicaKeepsAllRecords(t *testing.T) {
	for name, found := range map[string]*partitions.Damage{
		"unnoticed":    nil,
		"quarantined":  {Kind: partitions.DamageHole, Index: 4, Reason: "a flipped bit"},
		"unrepairable": {Kind: partitions.DamageAmnesia, Reason: "no vote"},
	} {
		for _, stays := range []int{0, 2} {
			t.Run(name, func(t *testing.T) {
				newest := catalog.NewestLevel
				c := newMixedCluster(t, Limits{}, newest, newest, newest)
				p := at(c.create(c.brokers[0], "t", 1, c.brokers...), 0)
				c.settled("grown", everywhere(3))
				for _, v := range []string{"a", "b", "c", "d"} {
					if a := c.brokers[1].produce(p, v); a.Err != nil {
						t.Fatal(a.Err)
					}
				}
				c.pass(time.Second)
				b := c.brokers[stays]
				b.memoryOf(p).corruptBatches(1, 4)
				if found != nil {
					b.kill()
					b.memoryOf(p).damage = found
					c.leader(catalog.Partition())
				}
				var done responses[error]
				shrink := catalog.Assign{Partition: p, Nodes: []id.Node{b.id}, If: catalog.AnyVersion, Pinned: true}
				admin.New(c.brokers[1].node.Router()).Assign(shrink, func(_ *catalog.Topic, err error) { done.take(err) })
				c.until("assigned", func() bool { return len(done.all) == 1 })
				if done.all[0] != nil {
					t.Fatal(done.all[0])
				}
				if found != nil {
					b.start()
				}
				c.until("shrunk", func() bool {
					return len(c.brokers[1].disk.Replicas(p)) == 0 && len(b.disk.Replicas(p)) == 1
				})
				if bad := b.memoryOf(p).bad; len(bad) > 0 {
					t.Errorf("the only replica has damaged entries: %v", bad)
				}
				f := b.fetch(p, 0)
				if d := cmp.Diff([]string{"a", "b", "c", "d"}, values(t, f.Batches)); d != "" || f.Err != nil {
					t.Errorf("%v (-want +got):\n%s", f.Err, d)
				}
			})
		}
	}
}
