package simulation

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/testenv"
)

const (
	largeBrokers, largeRacks = 30, 3
	// largeTimeout limits the moves after a change. Then nothing may move for largeRest.
	largeTimeout, largeRest = 3 * time.Minute, 10 * time.Second
)

// TestLargeClusters runs TROUPE_CLUSTERS clusters, with the seeds from TROUPE_SEED on.
func TestLargeClusters(t *testing.T) {
	if os.Getenv("TROUPE_CLUSTERS") == "" {
		testenv.Elsewhere(t, "large-clusters")
	}
	count, err := strconv.ParseUint(os.Getenv("TROUPE_CLUSTERS"), 10, 64)
	if err != nil || count == 0 {
		t.Fatal("TROUPE_CLUSTERS must be a positive number")
	}
	first, err := strconv.ParseUint(cmp.Or(os.Getenv("TROUPE_SEED"), "1"), 10, 64)
	must(t, err)
	for seed := first; seed < first+count; seed++ {
		if !t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) { newLargeCluster(t, seed).change() }) {
			t.Logf("to repeat: make large-clusters SEEDS=1 SEED=%d", seed)
		}
	}
}

// largeCluster is a script with more brokers and partitions than a scenario file can have.
type largeCluster struct {
	*script
	t    *testing.T
	draw *rand.Rand
}

// newLargeCluster starts one broker in each rack, and a producer and a consumer for each topic.
func newLargeCluster(t *testing.T, seed uint64) *largeCluster {
	s, err := ParseScenario(t.Name(), "brokers 3\nreplace 20s\ntopic wide\ntopic medium\ntopic narrow\n0s expect up all")
	must(t, err)
	draw := engine.NewStreams(seed).Named("large cluster")
	s.Seed, s.machines = seed, largeBrokers
	for i, limit := range []int{64, 32, 8} {
		s.topics[i].partitions = engine.Between(draw, limit/2, limit)
	}
	w := newWorld(s.config(nil))
	t.Cleanup(w.cluster.close)
	t.Cleanup(w.takeRandomness())
	w.options.Racks = largeRacks
	c := &largeCluster{script: s.newScript(w), t: t, draw: draw}
	c.setUp()
	c.check(nil)
	for _, topic := range s.topics {
		c.check(c.do("produce " + topic.name + " every 2s"))
		c.check(c.do("consume " + topic.name))
	}
	return c
}

// change grows and shrinks the cluster, and takes a rack away before or after it shrinks.
func (c *largeCluster) change() {
	all := c.world.cluster.brokers
	some := largeRacks * engine.Between(c.draw, 4, 9)
	c.each(all[largeRacks:some], c.join)
	c.settles("grown", c.imbalance)
	c.each(all[some:], c.join)
	c.interrupt()
	c.settles("grown again", c.imbalance)
	stages := []func(){c.loseRack, c.shrink}
	for _, i := range c.draw.Perm(len(stages)) {
		stages[i]()
	}
	c.world.settle(c.admin)
	c.check(nil)
}

// interrupt cuts the power of the catalog's leader and of a random broker, in turn, while replicas move.
func (c *largeCluster) interrupt() {
	c.pass(time.Duration(engine.Between(c.draw, 500, 4000)) * time.Millisecond)
	leader, _ := c.world.cluster.leads(catalog.Partition())
	for _, b := range []*Broker{leader, c.world.cluster.any()} {
		if b != nil && b.Up() && c.world.operator.taskFor(b.identity) == nil {
			c.check(b.kill(true))
			c.pass(time.Duration(engine.Between(c.draw, 100, 3000)) * time.Millisecond)
			c.check(c.start(b))
		}
	}
}

// loseRack cuts a rack's power until its replicas are rebuilt in the other racks.
func (c *largeCluster) loseRack() {
	lost := c.inRack(c.draw.IntN(largeRacks))
	c.each(lost, func(b *Broker) error { return b.kill(true) })
	for _, topic := range c.Scenario.topics {
		c.check(c.do("expect writes " + topic.name + " within 15s"))
	}
	c.settles("rack lost", c.misplacement)
	c.each(lost, c.start)
	c.settles("rack back", c.imbalance)
}

// shrink decommissions the same number of brokers in each rack, all at once.
func (c *largeCluster) shrink() {
	var leaving []*Broker
	count := engine.Between(c.draw, 1, 4)
	for rack := range largeRacks {
		brokers := c.inRack(rack)
		for _, i := range c.draw.Perm(len(brokers))[:count] {
			leaving = append(leaving, brokers[i])
		}
	}
	c.each(leaving, c.decommission)
	c.interrupt()
	c.settles("shrunk", func(s *catalog.State) string {
		if i := slices.IndexFunc(leaving, func(b *Broker) bool { return !b.absent }); i >= 0 {
			return leaving[i].name + " is still in the cluster"
		}
		return c.imbalance(s)
	})
}

// settles waits until the placement has no flaw and has stopped changing.
func (c *largeCluster) settles(stage string, flaw func(*catalog.State) string) {
	now := c.world.scheduler.Now
	start, changed := now(), now()
	for version := id.Offset(0); now() < changed+largeRest; c.pass(time.Second) {
		s := c.world.operator.catalog()
		why := flaw(s)
		for _, at := range s.Partitions() {
			if a, _ := s.Assignment(at); a.Version > version {
				version, why = a.Version, cmp.Or(why, fmt.Sprint(s.Name(at), " was just reassigned"))
			}
		}
		if why != "" {
			changed = now()
		}
		if changed > start+largeTimeout {
			c.t.Fatalf("%s: after %v, %s", stage, largeTimeout, why)
		}
	}
	c.t.Logf("%s: %d brokers settled in %v", stage, len(c.running()), changed-start)
}

// misplacement describes a partition that is moving, lacks a replica, or is not spread over the
// racks that are up. It returns "" if there is none.
func (c *largeCluster) misplacement(s *catalog.State) string {
	rackOf, racks := map[id.Node]string{}, map[string]bool{}
	for _, b := range c.running() {
		rackOf[b.identity], racks[b.rack()] = b.rack(), true
	}
	for _, at := range s.Partitions() {
		a, _ := s.Assignment(at)
		if a.Moving() || len(a.Replicas) < c.replicas(at) {
			return fmt.Sprintf("%v has the assignment %+v", s.Name(at), a)
		}
		held := map[string]int{}
		for _, r := range a.Replicas {
			rack, up := rackOf[r.Node]
			if !up {
				return fmt.Sprintf("%v has a replica on %s, which is down", s.Name(at), c.world.names.node(r.Node))
			}
			if held[rack]++; held[rack] > roundedShare(len(a.Replicas), len(racks)) {
				return fmt.Sprintf("%v has %d replicas in %s", s.Name(at), held[rack], rack)
			}
		}
	}
	return ""
}

// imbalance is like misplacement, but also requires even shares of each topic and of all partitions.
func (c *largeCluster) imbalance(s *catalog.State) string {
	why := c.misplacement(s)
	for t := range s.Topics.Values() {
		own := slices.DeleteFunc(slices.Clone(s.Partitions()), func(at id.Partition) bool { return at.Topic != t.ID })
		why = cmp.Or(why, c.unevenShare(s, string(t.Name), own))
	}
	return cmp.Or(why, c.unevenShare(s, "all topics", s.Partitions()))
}

// unevenShare describes a broker whose replicas or actual leaders among some partitions are more than
// one away from its share, rounded either way. It returns "" if there is none.
func (c *largeCluster) unevenShare(s *catalog.State, name string, among []id.Partition) string {
	held, led, replicas := map[id.Node]int{}, map[*Broker]int{}, 0
	for _, at := range among {
		leader, _ := c.world.cluster.leads(at)
		if led[leader]++; leader == nil {
			return fmt.Sprint(s.Name(at), " has no leader")
		}
		a, _ := s.Assignment(at)
		for _, r := range a.Replicas {
			held[r.Node]++
			replicas++
		}
	}
	brokers := c.running()
	off := func(has, total int) bool {
		return has > roundedShare(total, len(brokers))+1 || has < total/len(brokers)-1
	}
	for _, b := range brokers {
		if off(held[b.identity], replicas) || off(led[b], len(among)) {
			return fmt.Sprintf("%s, one of %d brokers, has %d of %d replicas and %d of %d leaders of %s",
				b.name, len(brokers), held[b.identity], replicas, led[b], len(among), name)
		}
	}
	return ""
}

func roundedShare(total, among int) int { return (total + among - 1) / among }

// running returns the brokers that should be up.
func (c *largeCluster) running() []*Broker {
	return slices.DeleteFunc(c.world.cluster.present(), func(b *Broker) bool { return b.staysDown })
}

func (c *largeCluster) inRack(rack int) []*Broker {
	return slices.DeleteFunc(c.running(), func(b *Broker) bool { return b.rack() != rackName(rack) })
}

func (c *largeCluster) each(brokers []*Broker, do func(*Broker) error) {
	for _, b := range brokers {
		c.check(do(b))
	}
}

func (c *largeCluster) pass(d time.Duration) {
	c.wait(d, c.world.over)
	c.check(nil)
}

// check ends the test after a violation or an error.
func (c *largeCluster) check(err error) {
	c.t.Helper()
	if c.world.over() {
		c.t.Fatalf("at %v: %v", c.world.scheduler.Now(), c.world.broken)
	}
	must(c.t, err)
}
