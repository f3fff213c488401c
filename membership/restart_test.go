package membership

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"troupe/partitions/id"
)

// TestRestartInPlaceIsSeenByWhoRemembersMore: of b's first start a has heard more than its next one has said yet, and meets that through
// c alone, which has never known another. By itself a asks nobody.
func TestRestartInPlaceIsSeenByWhoRemembersMore(t *testing.T) {
	passive := quick
	passive.Probe, passive.Exchange = time.Hour, time.Hour
	a := open(t, Options{Self: Member{Node: 1, Cluster: ours}, Timing: passive})
	b := open(t, Options{Self: Member{Node: 2, Cluster: ours}, Timing: passive})
	for range 10 {
		if err := b.serf.SetTags(b.serf.LocalMember().Tags); err != nil { // a word more, which nobody hears yet
			t.Fatal(err)
		}
	}
	if _, err := b.serf.Join([]string{a.Gossip()}, true); err != nil {
		t.Fatal(err)
	}
	a.awaitAlive(1, 2)
	b.Close()
	_ = a.serf.SetTags(a.serf.LocalMember().Tags) // returns when a has sent it, and whatever it still had to pass on about b
	c := open(t, Options{Self: Member{Node: 3, Cluster: ours}, Timing: passive})
	b = open(t, Options{Self: Member{Node: 2, Incarnation: 2, Cluster: ours}, Timing: passive, Bind: b.Gossip(), Seeds: addresses([]*broker{c})})
	next := func(v *View) bool { m, _ := v.Member(2); return m.Alive && m.Incarnation == 2 }
	c.await("b's next start", next) // and a too, now and then: what it still had to say may come to where b is again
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

// TestRestartsSettle restarts two of four brokers at a time without a word, one where it was and one elsewhere, and has them say where
// they are reached as they come back. In the end everybody knows the last start of each, and takes it for the node.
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
		elsewhere := (here + 1 + round/brokers%(brokers-1)) % brokers // another one: a start that nobody ends would live on beside the next
		all[here].Close()
		all[elsewhere].Close()
		start(here, uint64(round+2), all[here].Gossip())
		start(elsewhere, uint64(round+2), "")
	}
	for _, b := range all {
		b.settles(last[:])
	}
}

// settles waits until a broker knows all as they are. Who was found dead now and then may be shown so for a while longer.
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
			b.t.Fatalf("node %v still sees\n%s", b.self.Node, updateLater(b.View()))
		}
	}
}
