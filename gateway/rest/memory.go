package rest

import (
	"net/http"
	"time"
)

// This port has no budget of its own. A body is charged to the broker's from its first large buffer until the
// response is sent. A response's records stay in the hold of the native request that has read them.

// reserve waits until the request holds n bytes for its body, or its time for that is over.
func (c *call) reserve(n int) error { return c.reserveWithin(n, c.memoryWait) }

func (c *call) reserveWithin(n int, wait time.Duration) error {
	if n <= smallBytes {
		return nil
	}
	block := func(granted <-chan struct{}) {
		select {
		case <-granted:
		case <-time.After(wait):
		case <-c.r.Context().Done():
		}
	}
	if !c.body.Reserve(n, block) {
		return errNoMemory("request bodies", c.memory.BulkLimit())
	}
	return nil
}

func errNoMemory(of string, limit int) *failure {
	return failf(http.StatusTooManyRequests, "THROTTLED", "this broker is short of memory: it allows %d MiB for the %s "+
		"in progress; retry later", limit>>20, of)
}

// evictIfStalled fails a blocked write once other clients lack memory, if the call holds some. It does so until
// stop is called.
func (c *call) evictIfStalled() (stop func()) {
	// The response to a write grows with its records, so the body's memory counts too.
	if c.body.Bytes() == 0 && (c.session == nil || !c.session.Holding()) {
		return func() {}
	}
	done, ended := make(chan struct{}), make(chan struct{})
	timer := time.AfterFunc(shortWriteTimeout, func() {
		defer close(ended)
		for !c.Port.MemoryShort(shortWriteTimeout) {
			select {
			case <-done:
				return
			case <-time.After(shortWriteTimeout / 4):
			}
		}
		c.setWriteDeadline(time.Now())
	})
	return func() {
		if !timer.Stop() {
			close(done)
			<-ended
		}
	}
}
