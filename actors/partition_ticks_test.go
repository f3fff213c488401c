package actors

import (
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// An idle replica that is awake takes one turn per heartbeat, and still notices in time that its leader is gone.
func TestIdleReplicasTakeOneTurnPerHeartbeat(t *testing.T) {
	c := newStoppedCluster(t, Limits{NoSleep: true}, make([]id.Level, 3)...)
	turns := map[id.Node]int{}
	c.configure = func(b *testBroker, o *Options) {
		o.Watch = func(r *replica.Replica) {
			if r.StateMachine() == nil {
				turns[b.id]++
			}
		}
	}
	c.startAll()
	p := at(c.create(c.brokers[0], "orders", 1, c.brokers...), 0)
	c.pass(5 * time.Second)
	leader := c.leader(p)
	term := leader.node.router.find(p).leads.Load()

	const heartbeats = 20
	clear(turns)
	c.pass(heartbeats * partitions.HeartbeatTicks * tickTime)
	for _, b := range c.brokers {
		if got := turns[b.id]; got < heartbeats || got > heartbeats*3/2 { // a leader also checks retention
			t.Errorf("broker %v took %d turns in %d heartbeats", b.id, got, heartbeats)
		}
	}
	if got := leader.node.router.find(p).leads.Load(); got != term {
		t.Fatalf("the leader of term %d now leads term %d", term, got)
	}

	firstCampaign, ticks := 0, 0
	c.lose = func(_, _ id.Node, frame []byte) bool {
		if kind, body, _ := openFrame(frame); kind == frameMessages && firstCampaign == 0 {
			all, _ := body.messages()
			for _, m := range all {
				if m.partition == p && m.message.Kind() == replica.KindPreVote {
					firstCampaign = ticks
				}
			}
		}
		return false
	}
	leader.kill()
	for ticks = 1; ticks <= 2*partitions.ElectionTicks; ticks++ {
		c.pass(tickTime)
	}
	if firstCampaign < partitions.ElectionTicks-partitions.HeartbeatTicks {
		t.Errorf("the first campaign began %d ticks after the leader died (0: not in time)", firstCampaign)
	}
}

func TestAcknowledgementAfterTheCommitWakesNobody(t *testing.T) {
	c := newStoppedCluster(t, Limits{NoSleep: true}, make([]id.Level, 3)...)
	c.startAll()
	p := at(c.create(c.brokers[0], "orders", 1, c.brokers...), 0)
	c.pass(5 * time.Second)
	leader := c.leader(p)
	slow, address := leader.other(), leader.node.router.find(p)
	c.hold = func(from, _ id.Node, _ []byte) bool { return from == slow.id }
	leader.produce(p, "first")
	c.releaseHeld()
	if address.inboxBytes.Load() == 0 {
		t.Error("the leader woke for an acknowledgement that it did not need")
	}
	status := leader.status(p)
	for _, peer := range status.Peers {
		if peer.Match != status.Applied {
			t.Errorf("the leader has applied entry %d, and reports %+v", status.Applied, peer)
		}
	}

	c.hold = func(_, to id.Node, _ []byte) bool { return to == slow.other().id }
	sent := leader.send(p, "second")
	if c.run(); len(sent.all) != 1 {
		t.Error("the leader did not wake for an acknowledgement that it needed")
	}
}
