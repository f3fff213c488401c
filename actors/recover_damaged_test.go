package actors

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// Salvage implements salvageDisk for logs whose entries are all readable.
func (d *memoryDisk) Salvage(p id.Partition, r id.Replica) (partitions.Log, []partitions.Hole, error) {
	log, err := d.Open(p, r)
	if l, ok := log.(*memoryLog); ok {
		l.found.Damage = nil
	}
	return log, nil, err
}

func (d *walDisk) Salvage(p id.Partition, r id.Replica) (partitions.Log, []partitions.Hole, error) {
	return d.of(p).Salvage(p, r)
}

// loseJournal crashes brokers and restarts them with all their replicas of a partition damaged.
func (c *testCluster) loseJournal(p id.Partition, brokers ...*testBroker) {
	for _, b := range brokers {
		b.kill()
		for _, r := range b.disk.Replicas(p) {
			b.disk.replicas[r].damage = &partitions.Damage{Kind: partitions.DamageAmnesia, File: journalLostFile, Reason: "no journal"}
		}
	}
	for _, b := range brokers {
		b.start()
	}
	c.pass(10 * time.Second)
}

// recoverable returns three brokers at the newest level, with a partition that has the records a to d.
func recoverable(t *testing.T) (*testCluster, id.Partition) {
	c, p := replicated(t)
	for _, b := range c.brokers {
		b.upgrade(catalog.NewestLevel)
	}
	c.until("at the newest level", func() bool {
		return !slices.ContainsFunc(c.brokers, func(b *testBroker) bool { return b.level() < catalog.NewestLevel })
	})
	c.leader(p)
	c.pass(time.Second)
	return c, p
}

func (c *testCluster) expectRecovered(p id.Partition, next id.Offset, records ...string) {
	c.t.Helper()
	c.leader(p)
	if a := c.brokers[0].produce(p, "after"); a.Err != nil || a.Base != next {
		c.t.Fatalf("%+v, want offset %d", a, next)
	}
	c.settled("three replicas again", func(s *catalog.State) bool {
		a, _ := s.Assignment(p)
		return len(a.Replicas) == 3
	})
	if d := cmp.Diff(append(records, "after"), c.brokers[1].everything(p)); d != "" {
		c.t.Errorf("records (-want +got):\n%s", d)
	}
}

func TestRecoverWithoutIntactReplica(t *testing.T) {
	testenv.Long(t)
	c, p := recoverable(t)
	behind := c.brokers[0]
	behind.kill()
	if a := c.leader(p).produce(p, "e"); a.Err != nil {
		t.Fatal(a.Err)
	}
	behind.memoryOf(p).damage = &partitions.Damage{Kind: partitions.DamageAmnesia, File: journalLostFile, Reason: "no journal"}
	c.loseJournal(p, c.brokers[1:]...)
	var unreachable responses[[]id.Node]
	c.brokers[1].node.Router().PlanRecovery(p, 0, func(plan partitions.RecoveryPlan, _ error) { unreachable.take(plan.Unreachable) })
	c.until("planned", func() bool { return len(unreachable.all) > 0 })
	if got := unreachable.only(t); !slices.Equal(got, []id.Node{behind.id}) {
		t.Errorf("unreachable: %v", got)
	}
	behind.start()
	c.pass(10 * time.Second)
	for _, b := range c.brokers {
		problems := strings.Join(b.node.Problems(), "\n")
		if strings.Contains(problems, "automatic") || !strings.Contains(problems, "`troupe partition recover t/0 --accept-loss`") {
			t.Errorf("broker %d: %s", b.id, problems)
		}
	}
	c.must(behind.recover(p, 0))
	c.expectRecovered(p, 5+partitions.InheritedOffsets, "a", "b", "c", "d", "e")
}

// The heir's log is lost. It may have handed out offsets that no other replica knows of.
func TestRecoverAgainFromAReplacedReplica(t *testing.T) {
	c, p := recoverable(t)
	c.loseJournal(p, c.brokers...)
	b := c.brokers[0]
	old := b.disk.Replicas(p)[0]
	b.disk.onOpen = func(r id.Replica) error {
		if r != old {
			return partitions.ErrDamaged
		}
		return nil
	}
	c.must(c.brokers[1].recover(p, b.id))
	c.pass(5 * time.Second)
	b.disk.onOpen = nil
	c.must(b.recover(p, c.brokers[2].id))
	c.expectRecovered(p, 4+2*partitions.InheritedOffsets, "a", "b", "c", "d")
}
