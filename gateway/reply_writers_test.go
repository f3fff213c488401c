package gateway

import (
	"runtime"
	"slices"
	"sync"
	"testing"
)

func TestParkedWritersAreReusedBoundedAndEnd(t *testing.T) {
	w := &replyWriters{}
	newBroken := func() *connection {
		c := &connection{broken: true}
		c.changed, c.busy = sync.NewCond(&c.mu), true
		return c
	}
	awaitParked := func(n int) []chan *connection {
		for ; ; runtime.Gosched() {
			w.mu.Lock()
			parked := slices.Clone(w.parked)
			w.mu.Unlock()
			if len(parked) >= n {
				return parked
			}
		}
	}
	w.setParking(true)
	var writers sync.WaitGroup
	for range maxParkedWriters {
		writers.Go(func() { w.work(newBroken()) })
	}
	before := awaitParked(maxParkedWriters)
	if w.park(make(chan *connection)) {
		t.Fatalf("more than %d writers may park", maxParkedWriters)
	}

	c := newBroken()
	c.mu.Lock() // keeps its writer from finishing
	w.start(c)
	if left := len(awaitParked(0)); left != maxParkedWriters-1 {
		t.Errorf("%d writers are still parked, want all but one", left)
	}
	c.mu.Unlock()
	c.awaitReplies()
	if !slices.Equal(awaitParked(maxParkedWriters), before) {
		t.Error("another writer has parked")
	}

	w.setParking(false)
	writers.Wait()
	if w.park(make(chan *connection)) {
		t.Error("a writer may park although the server has no connection")
	}
}
