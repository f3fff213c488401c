package membership

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"troupe/partitions/id"
)

// TestRestartInPlaceIsSeenByWhoRemembersMore: a has seen more announcements from b's first start
// than its second has made yet. It learns of the second only through c, which never knew the first.
// a does not exchange state by itself.
func TestRestartInPlaceIsSeenByWhoRemembersMore(t *testing.T) {
	passive := quick
	passive.Probe, passive.Exchange = time.Hour, time.Hour
	a := open(t, Options{Self: Member{Node: 1, Cluster: ours}, Timing: passive})
	b := open(t, Options{Self: Member{Node: 2, Cluster: ours}, Timing: passive})
	for range 10 {
		if err := b.serf.SetTags(b.serf.LocalMember().Tags); err != nil { // one more announcement, not yet gossiped
			t.Fatal(err)
		}
	}
	if _, err := b.serf.Join([]string{a.Gossip()}, true); err != nil {
		t.Fatal(err)
	}
	a.awaitAlive(1, 2)
	b.Close()
	_ = a.serf.SetTags(a.serf.LocalMember().Tags) // returns once a has sent it, along with its queued gossip about b
	c := open(t, Options{Self: Member{Node: 3, Cluster: ours}, Timing: passive})
	b = open(t, Options{Self: Member{Node: 2, Incarnation: 2, Cluster: ours}, Timing: passive, Bind: b.Gossip(), Seeds: addresses([]*broker{c})})
	next := func(v *View) bool { m, _ := v.Member(2); return m.Alive && m.Incarnation == 2 }
	c.await("b's next start", next) // sometimes a too: its queued gossip may reach b's new start
	if _, err := a.serf.Join([]string{c.Gossip()}, true); err != nil {
		t.Fatal(err)
	}
	a.await("b's next start", next)
	if err := a.Admits(2, 2, 0); err != nil {
		t.Error(err)
	}
	for _, each := range []*broker{a, b, c} {
		for len(each.problems) > 0 {
			t.Errorf("a restart is a problem: %v", <-each.problems)
		}
	}
}

// TestRestartsSettle repeatedly kills and restarts two of four brokers, one at its address and one
// elsewhere, which then announce their addresses. In the end every broker knows and accepts the
// last start of each.
func TestRestartsSettle(t *testing.T) {
	const brokers, rounds = 4, 40
	var all [brokers]*broker
	var last [brokers]Member
	start := func(i int, incarnation uint64, bind string) {
		var others []string
		for _, b := range all {
			if b != nil && b != all[i] {
				others = append(others, b.Gossip())
			}
		}
		self := Member{Node: id.Node(i + 1), Incarnation: incarnation, Nonce: incarnation * 7, Cluster: ours}
		var err error
		if all[i], err = tryOpen(t, Options{Self: self, Bind: bind, Seeds: others}); err != nil { // another program has the port by now
			all[i] = open(t, Options{Self: self, Seeds: others})
		}
		self.Gateway, self.Peer, self.Gossip, self.Alive = "127.0.0.1:1", fmt.Sprint("127.0.0.1:", incarnation+1), all[i].Gossip(), true
		if err := all[i].SetAddresses(self.Gateway, self.Peer); err != nil {
			t.Fatal(err)
		}
		last[i] = self
	}
	for i := range all {
		start(i, 1, "")
	}
	for round := range rounds {
		here := round % brokers
		// a different one, or a start would be left running beside its successor
		elsewhere := (here + 1 + round/brokers%(brokers-1)) % brokers
		all[here].Close()
		all[elsewhere].Close()
		start(here, uint64(round+2), all[here].Gossip())
		start(elsewhere, uint64(round+2), "")
	}
	for _, b := range all {
		b.settles(last[:])
	}
}

// settles waits until a broker's view matches all. A flapping member may be shown as dead for a
// while.
func (b *broker) settles(all []Member) {
	b.t.Helper()
	views := make(chan *View, 1000)
	defer b.Subscribe(func(v *View) { views <- v })()
	limit := time.After(timeout)
	for {
		select {
		case v := <-views:
			if !slices.ContainsFunc(all, func(want Member) bool {
				got, _ := v.Member(want.Node)
				got.Alive, got.Left = true, false
				return got != want || b.Admits(want.Node, want.Incarnation, want.Nonce) != nil
			}) {
				return
			}
		case <-limit:
			b.t.Fatalf("node %v still sees\n%s", b.self.Node, describe(b.View()))
		}
	}
}
