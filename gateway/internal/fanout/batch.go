package fanout

import (
	"sync"
	"time"

	"troupe/gateway/exchange"
)

// Batch sends many requests to the broker, with a bounded number in flight and a deadline.
// Requests are queued in lanes, one per destination, so that a destination that hangs does not
// delay the others.
type Batch[Req, Resp any] struct {
	Window int // max requests in flight per lane
	Send   func(Req, func(Resp))
	// Collect receives each response under mu. It is not called after done.
	Collect func(Req, Resp)

	mu      sync.Mutex
	pending int                 // requests without a response, sent or not
	done    func(timedOut bool) // nil once it has been called
}

// lane is the queue of one destination. Batch.mu guards it.
type lane[Req any] struct {
	queue    []Req
	inFlight int
	// pumping is set while a goroutine sends from this lane. A response that arrives before Send
	// returns leaves the next request to that goroutine instead of recursing.
	pumping bool
}

// Run sends the requests. It calls done once, when all have a response or the timeout has passed.
func (f *Batch[Req, Resp]) Run(b exchange.Clock, lanes [][]Req, timeout time.Duration, done func(timedOut bool)) {
	f.done = done
	for _, queue := range lanes {
		f.pending += len(queue)
	}
	for _, queue := range lanes {
		f.pump(&lane[Req]{queue: queue})
	}
	f.mu.Lock()
	complete := f.pending == 0
	f.mu.Unlock()
	if complete {
		f.finish()
		return
	}
	b.After(timeout, f.finish)
}

func (f *Batch[Req, Resp]) pump(l *lane[Req]) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if l.pumping {
		return
	}
	l.pumping = true
	for f.done != nil && len(l.queue) > 0 && l.inFlight < f.Window {
		req := l.queue[0]
		l.queue = l.queue[1:]
		l.inFlight++
		f.mu.Unlock()
		f.Send(req, func(resp Resp) { f.receive(l, req, resp) })
		f.mu.Lock()
	}
	l.pumping = false
}

func (f *Batch[Req, Resp]) receive(l *lane[Req], req Req, resp Resp) {
	f.mu.Lock()
	if f.done != nil {
		f.Collect(req, resp)
	}
	l.inFlight--
	f.pending--
	last := f.pending == 0
	f.mu.Unlock()
	if last {
		f.finish()
		return
	}
	f.pump(l)
}

func (f *Batch[Req, Resp]) finish() {
	f.mu.Lock()
	done, timedOut := f.done, f.pending > 0
	f.done, f.Collect = nil, nil // the timer keeps f alive, but should not keep the results
	f.mu.Unlock()
	if done != nil {
		done(timedOut)
	}
}
