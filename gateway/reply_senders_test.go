package gateway

import (
	"runtime"
	"sync"
	"testing"
)

func TestParkedSenderIsReusedAndEnds(t *testing.T) {
	s := &replySenders{working: 1}
	awaitParked := func() chan struct{} {
		for ; ; runtime.Gosched() {
			s.mu.Lock()
			parked := s.parked
			s.mu.Unlock()
			if parked != nil {
				return parked
			}
		}
	}
	s.setParking(true)
	ended := make(chan struct{})
	go func() {
		s.work()
		close(ended)
	}()
	first := awaitParked()
	c := &connection{broken: true}
	c.changed = sync.NewCond(&c.mu)
	s.add(c)
	if awaitParked() != first {
		t.Error("a reply started another sender")
	}
	s.setParking(false)
	<-ended
}
