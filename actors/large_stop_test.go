package actors

import (
	"testing"
	"testing/synctest"
	"time"

	"troupe/simulation/testenv"
)

func TestHandOverGoesOnWhileManyLeadershipsMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		left := []int{10_000, 6000, 6000 - minHandOvers, 6000 - 2*minHandOvers + 1}
		next := func() (n int) {
			n, left = left[0], left[1:]
			return n
		}
		began, renewals := time.Now(), 0
		complete := awaitHandOvers(RealClock{}, nil, next, func() { renewals++ })
		if took := time.Since(began); complete || renewals != 2 || took != 3*HandOverTime {
			t.Errorf("complete: %t after %v and %d renewals", complete, took, renewals)
		}
	})
}

func TestYieldReachesEveryPartitionInTurn(t *testing.T) {
	testenv.Long(t)
	c := newCluster(t, 3, Limits{})
	c.create(c.brokers[0], "wide", maxYielding+100, c.brokers...)
	c.pass(3 * time.Second)
	yields := c.brokers[0].node
	if n := yields.leaderships(); n <= maxYielding/4 {
		t.Fatalf("it leads only %d partitions", n)
	}
	done := false
	yields.Yield(func() { done = true })
	c.until("yielded", func() bool { return done })
	for _, a := range yields.routing.published.Load().addresses() {
		if a.partition.Topic == c.brokers[0].node.Router().Catalog().Topic("wide").ID && a.leading() {
			t.Fatalf("it still leads %v", a.partition)
		}
	}
}

func TestStopWithManyReplicasSavesOnlyLongReplays(t *testing.T) {
	testenv.Long(t)
	w := newWorld(t)
	topic := w.create("wide", manyReplicas)
	w.produce(at(topic, 0), "short")
	w.produce(at(topic, 1), string(make([]byte, shortReplayBytes)))
	stopped := false
	w.node.Stop(func() { stopped = true })
	w.run()
	if short, long := w.memory(topic, 0).checkpoints, w.memory(topic, 1).checkpoints; !stopped || short != 0 || long != 1 {
		t.Fatalf("stopped: %t, with %d and %d checkpoints; want 0 and 1", stopped, short, long)
	}
	w.crash()
	if f := w.fetch(at(topic, 0), 0); f.HighWatermark != 1 {
		t.Errorf("after the stop: %+v", f)
	}
}

func TestLeadershipDoesNotReturnDuringALongStop(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	r.lead.node.Yield(func() {})
	if r.pass(30 * time.Second); r.termOf(r.second) != r.term+1 {
		t.Errorf("the term went from %d to %d", r.term, r.termOf(r.second))
	}
}
