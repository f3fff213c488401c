package env

import (
	"runtime"
	"sync"

	"troupe/partitions/sizing"
)

// actorTurns is how many messages an actor handles before it yields the CPU.
const actorTurns = 300

// Crew is a protoactor dispatcher that reuses its goroutines. The default dispatcher starts one for
// every wake-up, and growing its stack costs more than the tick that an idle partition woke for.
//
// Workers take actors from one queue, and only one worker is being woken at a time. So a burst of
// actors costs its sender one wake-up, and further workers join only as fast as they get a CPU.
//
// Invariant: while actors are queued, a worker is waking or all maxWorkers are busy. So an actor
// that blocks does not stall the others.
type Crew struct {
	maxWorkers int

	mu      sync.Mutex
	queue   fifo[func()]    // the actors that wait for a worker
	idle    []chan struct{} // idle workers; the last to become idle is woken first
	workers int
	waking  bool // a worker was woken or started, and has not looked at the queue yet
	stopped bool // idle goroutines exit, so idle stays empty
}

// NewCrew creates a Crew that is sized for GOMAXPROCS. Its goroutines run until Stop.
func NewCrew() *Crew { return &Crew{maxWorkers: sizing.ForThreads(runtime.GOMAXPROCS(0)).Actors} }

// Throughput implements protoactor's Dispatcher.
func (c *Crew) Throughput() int { return actorTurns }

// Schedule implements protoactor's Dispatcher: run is called soon, on some goroutine.
func (c *Crew) Schedule(run func()) {
	c.mu.Lock()
	c.queue.push(run)
	c.wakeAndUnlock()
}

// wakeAndUnlock wakes or starts a worker if the invariant requires one. The caller holds mu.
func (c *Crew) wakeAndUnlock() {
	switch n := len(c.idle); {
	case c.waking || c.queue.len() == 0:
	case n > 0:
		worker := c.idle[n-1]
		c.idle, c.waking = c.idle[:n-1], true
		c.mu.Unlock()
		worker <- struct{}{}
		return
	case c.workers < c.maxWorkers:
		c.workers++
		c.waking = true
		go c.work()
	}
	c.mu.Unlock()
}

// Stop makes the crew's goroutines exit once they are idle. Work scheduled later still runs.
func (c *Crew) Stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, worker := range c.idle {
		close(worker)
	}
	c.workers -= len(c.idle)
	c.idle, c.stopped = nil, true
}

func (c *Crew) work() {
	woken := make(chan struct{}, 1)
	for {
		c.mu.Lock()
		c.waking = false
		for c.queue.len() > 0 {
			run := c.queue.pop()
			c.wakeAndUnlock()
			run()
			c.mu.Lock()
		}
		if c.stopped {
			c.workers--
			c.mu.Unlock()
			return
		}
		c.idle = append(c.idle, woken)
		c.mu.Unlock()
		if _, ok := <-woken; !ok {
			return
		}
		// Go runs the most recently woken goroutine first. An actor would then handle only the
		// request that woke it, and need another turn and another fsync for each one that follows.
		// Yielding lets them queue up first.
		runtime.Gosched()
	}
}
