package membership

import (
	"context"
	"errors"
	"testing"
)

// TestCopyWaitsForTheOriginal: a copy of a directory cannot serve while the original is alive.
// Afterwards it can, like a broker that has moved.
func TestCopyWaitsForTheOriginal(t *testing.T) {
	a := member(t, 1)
	original := open(t, Options{Self: Member{Node: 2, Incarnation: 5, Nonce: 50, Cluster: ours}, Seeds: []string{a.Gossip()}})
	a.awaitAlive(1, 2)
	twin := open(t, Options{Self: Member{Node: 2, Incarnation: 6, Nonce: 60, Cluster: ours}, Seeds: []string{a.Gossip()}})
	soon, cancel := context.WithCancel(t.Context())
	refused := make(chan error, 1)
	go func() { refused <- twin.AwaitUncontested(soon) }()
	twin.awaitProblem(ErrContested)
	cancel()
	if err := <-refused; !errors.Is(err, context.Canceled) {
		t.Fatalf("the copy is let on: %v", err)
	}
	original.Close()
	if err := twin.AwaitUncontested(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestStartsAreLetOn covers a broker without seeds, one whose seeds do not respond, and one that is
// back at its address.
func TestStartsAreLetOn(t *testing.T) {
	alone := member(t, 1)
	if err := alone.AwaitUncontested(t.Context()); err != nil {
		t.Errorf("nobody else is known: %v", err)
	}
	b := member(t, 2, alone)
	alone.awaitAlive(1, 2)
	b.Close()
	b = open(t, Options{Self: Member{Node: 2, Incarnation: 2, Cluster: ours}, Bind: b.Gossip(), Seeds: []string{alone.Gossip()}})
	if err := b.AwaitUncontested(t.Context()); err != nil {
		t.Errorf("back where it was: %v", err)
	}
	alone.Close()
	if err := b.AwaitUncontested(t.Context()); err != nil {
		t.Errorf("nobody answers: %v", err)
	}
}

// TestCopiesThatBeginTogether starts two copies of one directory at once, and each first meets a
// different broker. The higher nonce yields. The other restarts with a higher incarnation, and both
// brokers accept it.
func TestCopiesThatBeginTogether(t *testing.T) {
	a, b := member(t, 1), member(t, 2)
	start := func(incarnation, nonce uint64, seed *broker, bind string) *broker {
		return open(t, Options{Self: Member{Node: 3, Incarnation: incarnation, Nonce: nonce, Cluster: ours}, Seeds: []string{seed.Gossip()}, Bind: bind})
	}
	low, high := start(5, 50, a, ""), start(5, 51, b, "")
	a.awaitAlive(1, 3)
	b.awaitAlive(2, 3)
	if _, err := a.serf.Join([]string{b.Gossip()}, true); err != nil {
		t.Fatal(err)
	}
	low.await("both others", func(v *View) bool { return len(v.Members()) == 3 })
	high.await("both others", func(v *View) bool { return len(v.Members()) == 3 })

	limit, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	outcome := make(chan error, 2)
	go func() { outcome <- low.AwaitUncontested(limit) }()
	ends, end := context.WithCancel(limit)
	go func() { outcome <- high.AwaitUncontested(ends) }()
	high.awaitStop(ErrTwin)
	end()
	if err := <-outcome; !errors.Is(err, context.Canceled) {
		t.Fatalf("the one that gives way: %v", err)
	}
	high.Close()
	if err := <-outcome; !errors.Is(err, ErrRivalEnded) {
		t.Fatalf("the one that goes on: %v", err)
	}
	low.unharmed(func(Member) bool { return false })
	low.Close()
	low = start(6, 60, a, low.Gossip())
	if err := low.AwaitUncontested(limit); err != nil {
		t.Fatal(err)
	}
	for _, each := range []*broker{a, b} {
		each.await("the later start", func(v *View) bool { m, _ := v.Member(3); return m.Alive && m.Incarnation == 6 })
	}
}

// TestCopyOfTheOnlyBroker starts a copy beside the only broker. The one that serves continues,
// whatever the nonces are.
func TestCopyOfTheOnlyBroker(t *testing.T) {
	self := Member{Node: 1, Incarnation: 5, Nonce: 51, Cluster: ours}
	original := open(t, Options{Self: self})
	if err := original.AwaitUncontested(t.Context()); err != nil {
		t.Fatal(err)
	}
	self.Nonce = 50
	twin := open(t, Options{Self: self, Seeds: []string{original.Gossip()}})
	ends, end := context.WithCancel(t.Context())
	outcome := make(chan error, 1)
	go func() { outcome <- twin.AwaitUncontested(ends) }()
	original.awaitProblem(ErrTwin)
	if err := original.SetAddresses("", "127.0.0.1:1"); err != nil { // it gets a peer address just after it may serve
		t.Fatal(err)
	}
	twin.awaitStop(ErrTwin)
	end()
	if err := <-outcome; !errors.Is(err, context.Canceled) {
		t.Errorf("the copy is let on: %v", err)
	}
	original.unharmed(func(Member) bool { return false })
}
