package demotion

import (
	"math/rand/v2"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const ms = time.Millisecond

// cluster runs a detector on made-up reports of the brokers 1 to n.
type cluster struct {
	detector Detector
	state    *catalog.State
	now      time.Duration
	// A round trip takes 1 ms plus the delay of both ends, and a write 1 ms plus disk.
	delay, disk, started map[id.Node]time.Duration
	behind, down         id.Node
	demotions            int
}

func newCluster(n id.Node) *cluster {
	c := &cluster{
		detector: Detector{DemoteAfter: 5 * time.Second, PromoteAfter: 30 * time.Second},
		state:    &catalog.State{Level: catalog.MinLevel, Nodes: map[id.Node]*catalog.Node{}}, now: 24 * time.Hour,
		delay: map[id.Node]time.Duration{}, disk: map[id.Node]time.Duration{}, started: map[id.Node]time.Duration{},
	}
	for i := range n {
		c.state.Nodes[i+1] = &catalog.Node{State: catalog.Active}
	}
	return c
}

func (c *cluster) reports() (all []*Report) {
	for _, n := range c.state.NodeIDs() {
		r := &Report{Node: n, Uptime: c.now - c.started[n], Write: ms + c.disk[n]}
		for _, p := range c.state.NodeIDs() {
			if p != n && p != c.down {
				r.Peers = append(r.Peers, Peer{Node: p, RoundTrip: ms + c.delay[n] + c.delay[p], Behind: p == c.behind})
			}
		}
		if n != c.down {
			all = append(all, r)
		}
	}
	return all
}

// run runs rounds of a second, and returns the broker that is then demoted.
func (c *cluster) run(seconds int) id.Node {
	for range seconds {
		c.now += time.Second
		c.detector.Observe(c.state, c.reports(), time.Second)
		command, due := c.detector.Next(c.state, id.Timestamp(c.now.Milliseconds()))
		if n := c.state.Nodes[c.state.SlowBroker()]; due && n != nil {
			n.Demotion = catalog.Demotion{Strikes: n.Demotion.Strikes, SlowUntil: command.At}
		}
		if n := c.state.Nodes[command.Node]; due && n != nil {
			n.Demotion = catalog.Demotion{Cause: partitions.DemotedSlow, Strikes: command.Strikes}
			c.demotions++
		}
	}
	return c.state.SlowBroker()
}

func TestWhichBrokerIsDemoted(t *testing.T) {
	for _, test := range []struct {
		name          string
		brokers, want id.Node
		fault         func(*cluster)
	}{
		{"a disk", 3, 2, func(c *cluster) { c.disk[2] = 100 * ms }},
		{"links", 3, 3, func(c *cluster) { c.delay[3] = 100 * ms }},
		{"below the floor", 3, 0, func(c *cluster) { c.disk[2] = 20 * ms }},
		{"twice as slow", 3, 0, func(c *cluster) { c.disk[1], c.disk[2], c.disk[3] = 400*ms, 200*ms, 200*ms }},
		{"two of three", 3, 0, func(c *cluster) { c.disk[1], c.disk[2] = 100*ms, 100*ms }},
		{"two of five", 5, 2, func(c *cluster) { c.disk[1], c.disk[2] = 100*ms, 200*ms }},
		{"the only one that writes", 3, 0, func(c *cluster) { c.disk[1], c.disk[2], c.disk[3] = 100*ms, -ms, -ms }},
		{"one of three is down", 3, 0, func(c *cluster) { c.disk[1], c.down = 100*ms, 2 }},
		{"one of five is down", 5, 1, func(c *cluster) { c.disk[1], c.down = 100*ms, 2 }},
		{"behind since its restart", 3, 0, func(c *cluster) { c.disk[1], c.behind, c.started[1] = 100*ms, 1, c.now }},
		{"behind because it is slow", 3, 1, func(c *cluster) { c.disk[1], c.behind = 100*ms, 1 }},
	} {
		c := newCluster(test.brokers)
		c.run(1)
		test.fault(c)
		if early, got := c.run(4), c.run(120); early != 0 || got != test.want || c.demotions > 1 {
			t.Errorf("%s: broker %d after 4 s, and %d after %d demotions; want %d", test.name, early, got, c.demotions, test.want)
		}
	}
}

func TestProbationDoublesAndIsForgotten(t *testing.T) {
	c := newCluster(3)
	for _, step := range []struct{ quiet, probation int }{{0, 30}, {0, 60}, {3000, 120}, {3600, 30}} {
		c.run(step.quiet)
		c.disk[1] = 100 * ms
		c.run(10)
		c.disk[1] = 0
		if before, after := c.run(step.probation), c.run(3); before != 1 || after != 0 {
			t.Fatalf("%+v: broker %d is demoted just before the end, and %d after it", step, before, after)
		}
	}
}

func TestTurningItOffEndsTheDemotion(t *testing.T) {
	c := newCluster(3)
	c.disk[1] = 100 * ms
	before := c.run(10)
	c.state.ClusterSettings = map[string]string{catalog.AutoDemotionEnable: "false"}
	if after := c.run(1); before != 1 || after != 0 || c.run(60) != 0 {
		t.Errorf("broker %d was demoted before, and %d after", before, after)
	}
}

func TestNoRhythmCausesMoreThanEightDemotionsAnHour(t *testing.T) {
	for seed := range uint64(20) {
		r, c := rand.New(rand.NewPCG(seed, 0)), newCluster(3)
		on, off := 6+r.IntN(20), 1+r.IntN(450)
		for second := range 3600 {
			if c.disk[1] = 0; second%(on+off) < on {
				c.disk[1] = 100 * ms
			}
			c.run(1)
		}
		if c.demotions < 1 || c.demotions > 8 {
			t.Errorf("slow for %d s, then healthy for %d s: %d demotions", on, off, c.demotions)
		}
	}
}
