package main

import (
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"troupe/simulation/testenv"
)

// TestCrashes kills a broker with SIGKILL twenty times at random points while several producers
// write. Afterwards, every acknowledged record must be present once, and each key's records in
// order.
//
// The points are counts of acknowledgements, not times, so that records are in flight at every kill
// however fast the machine is.
func TestCrashes(t *testing.T) {
	testenv.Long(t)
	rounds := 20
	if testenv.Reduced() {
		rounds = 4
	}
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	moments := rand.New(rand.NewPCG(seed, 0))

	directory := t.TempDir()
	p := brokerAt(t, directory, "127.0.0.1:0")
	gateway := p.Gateway
	must(t, "", "topic", "create", "crash", "--partitions", strconv.Itoa(crashPartitions), "--broker", gateway)

	w := startWriters(t, gateway)
	for range rounds {
		w.awaitAcknowledged(t, 1+moments.IntN(3000))
		p.Kill()
		p = brokerAt(t, directory, gateway)
	}
	w.awaitAcknowledged(t, 1)
	w.finish()
	for number, s := range w.verify(t, gateway) {
		if s.Failed > 0 || s.Acknowledged != s.Sent {
			t.Errorf("producer %d: of %d records %d were acknowledged and %d failed; restarts are short, so none should fail",
				number, s.Sent, s.Acknowledged, s.Failed)
		}
	}
}

// TestThreeBrokers produces to a cluster of three while the leader is killed with SIGKILL, restarts
// and catches up, and the next leader then stops gracefully. No acknowledged record may be missing,
// duplicated or out of order.
func TestThreeBrokers(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	must(t, "", "topic", "create", "crash", "--replicas", "3", "--broker", members[0].Gateway)
	w := startWriters(t, members[1].Gateway)
	w.awaitAcknowledged(t, 500)

	leader := ledBy(t, members[2].Gateway, "crash", members)
	rest := other(members, leader)
	began := time.Now()
	leader.Kill()
	w.awaitAcknowledged(t, 500+4*500) // more than were in flight
	t.Logf("writes went on %v after a SIGKILL", time.Since(began).Round(time.Millisecond))
	leader.restart(t)
	awaitTopic(t, rest.Gateway, "crash", "caught up", fullyInSync)

	leader = ledBy(t, rest.Gateway, "crash", members)
	rest = other(members, leader)
	slowest := w.longestGap(func() {
		if err := leader.Drain(); err != nil {
			t.Errorf("SIGTERM: %v", err)
		}
		w.awaitAcknowledged(t, 500+4*500)
	})
	t.Logf("an orderly stop of the leader kept a write waiting for at most %v", slowest.Round(time.Millisecond))
	w.finish()
	w.verify(t, rest.Gateway)
}

// maxBetweenKills limits the records that are acknowledged between two kills, or between a kill and
// the next start.
const maxBetweenKills = 5000

// TestKillsUnderLoad kills one broker after another with SIGKILL at random points under load,
// whatever it leads and whether or not the previous one has caught up. No acknowledged record may
// be missing, duplicated or out of order.
func TestKillsUnderLoad(t *testing.T) {
	testenv.Long(t)
	rounds := 8
	if testenv.Reduced() {
		rounds = 3
	}
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	moments := rand.New(rand.NewPCG(seed, 0))
	members := cluster(t, 3)
	must(t, "", "topic", "create", "crash", "--replicas", "3", "--partitions", strconv.Itoa(crashPartitions), "--broker", members[0].Gateway)
	w := startWriters(t, members[0].Gateway)
	for range rounds {
		w.awaitAcknowledged(t, 1+moments.IntN(maxBetweenKills))
		m := members[moments.IntN(len(members))]
		m.Kill()
		if moments.IntN(2) == 0 {
			w.awaitAcknowledged(t, 1+moments.IntN(maxBetweenKills))
		}
		m.restart(t)
		if m.Process == nil {
			t.FailNow()
		}
	}
	w.awaitAcknowledged(t, 1)
	w.finish()
	awaitTopic(t, members[1].Gateway, "crash", "caught up", fullyInSync)
	w.verify(t, members[2].Gateway)
}

// TestRestartOfAll kills every broker and restarts them without --join. They must use the saved
// addresses.
func TestRestartOfAll(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	must(t, "", "topic", "create", "pets", "--replicas", "3", "--broker", members[0].Gateway)
	must(t, "cat\ndog\n", "produce", "pets", "--broker", members[1].Gateway)
	for _, m := range members {
		m.Kill()
	}
	var starting sync.WaitGroup
	for _, m := range members { // concurrently, because one alone has no quorum
		starting.Go(func() { m.restart(t) })
	}
	starting.Wait()
	if t.Failed() {
		return
	}
	awaitTopic(t, members[2].Gateway, "pets", "whole again", fullyInSync)
	if got := must(t, "", "consume", "pets", "--until", "end", "--broker", members[0].Gateway); got != "cat\ndog\n" {
		t.Errorf("after the restart: %q", got)
	}
}
