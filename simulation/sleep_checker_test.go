package simulation

import (
	"testing"
	"time"

	"troupe/partitions"
)

// TestEndedReplicaDoesNotSleep stops a broker on a stalled disk. Its replicas end in their sleep, and
// their logs stay open for longer than a replica may sleep without its leader.
func TestEndedReplicaDoesNotSleep(t *testing.T) {
	s, err := ParseScenario("x", "brokers 3\ntopic idle\n0s heal")
	must(t, err)
	w := newWorld(s.config(nil))
	t.Cleanup(w.cluster.close)
	t.Cleanup(w.takeRandomness())
	c := &degradedCluster{T: t, script: s.newScript(w), world: w}
	if !c.script.setUp() {
		t.Fatal(w.broken)
	}
	newSleepChecker(w, &hooks{}).start()
	c.run(5 * time.Second)

	var broker *Broker
	var follower *recordedLog
	for _, b := range w.cluster.brokers {
		for _, l := range b.logs.logs {
			if l.owner.Sleep().Status().Asleep && l.raft.Role == partitions.RoleFollower {
				broker, follower = b, l
			}
		}
	}
	if follower == nil {
		t.Fatal("no follower sleeps")
	}
	c.do("slow " + broker.name + " disk 20s")
	broker.stop()
	c.run(8 * time.Second) // it first waits for transfers and for a last checkpoint
	c.do("pause leader")
	c.run(3 * maxOrphanedSleep)
	if asleep := follower.owner.Sleep().Status().Asleep; !asleep || !follower.ended || follower.closed {
		t.Errorf("asleep %v, ended %v, closed %v; want the first two", asleep, follower.ended, follower.closed)
	}
}
