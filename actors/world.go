package actors

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// This file is the real world: everything here reads a clock, starts a goroutine or waits. A simulation uses none of it.

// RealClock is the machine's clocks.
type RealClock struct{}

// processBegan is where Moment.Elapsed is counted from.
var processBegan = time.Now()

// Now reads the wall clock and the monotonic clock.
func (RealClock) Now() partitions.Moment {
	now := time.Now()
	return partitions.Moment{Time: id.Timestamp(now.UnixMilli()), Elapsed: now.Sub(processBegan)}
}

// After calls f on a goroutine of its own after d.
func (RealClock) After(d time.Duration, f func()) (cancel func()) {
	t := time.AfterFunc(d, f)
	return func() { t.Stop() }
}

// NewStopwatch returns a reading of the machine's monotonic clock, for Seams.Stopwatch.
func NewStopwatch() func() time.Duration {
	began := time.Now()
	return func() time.Duration { return time.Since(began) }
}

// RealSeams returns the seams of a broker on a real machine. syncs is passed to NewPool, and peers
// may be nil. Call release after the node has stopped, to end the goroutines that ran its actors and jobs.
func RealSeams(disk Disk, syncs int, peers Peers) (seams Seams, release func()) {
	crew, pool := NewCrew(), &RealPool{queue: NewJobQueue(syncs), maxIdle: idleWorkers}
	return Seams{
			Clock: RealClock{}, Disk: disk, Pool: pool, Stopwatch: NewStopwatch(), Dispatcher: crew, Peers: peers,
		}, func() {
			crew.Stop()
			pool.stop()
		}
}

// HandOverTime is how long a stopping broker waits for HandOver. It takes a moment if other brokers
// are alive.
const HandOverTime = 2 * time.Second

// crewEach is how many actors a crew runs at once for each processor: actors do not block, but now and then one waits for a
// lock.
const crewEach = 4

// actorTurns is how many messages an actor handles before it lets others have the processor.
const actorTurns = 300

// Crew runs actors on goroutines that it keeps. Protoactor's own dispatcher starts one for every wake: its stack begins small
// and is copied as it grows, which costs more than the tick that an idle partition woke for.
type Crew struct {
	most int

	mu      sync.Mutex
	queue   []func()
	resting []chan func() // who has nothing to do; the last to rest is the first to be woken
	hands   int
	stopped bool // idle goroutines exit, so resting stays empty
}

// NewCrew makes a crew for the processors there are. Its goroutines last until Stop.
func NewCrew() *Crew { return &Crew{most: max(2, runtime.GOMAXPROCS(0)) * crewEach} }

// Throughput implements protoactor's Dispatcher.
func (c *Crew) Throughput() int { return actorTurns }

// Schedule implements protoactor's Dispatcher: run is called soon, on some goroutine.
func (c *Crew) Schedule(run func()) {
	c.mu.Lock()
	switch n := len(c.resting); {
	case n > 0:
		hand := c.resting[n-1]
		c.resting = c.resting[:n-1]
		c.mu.Unlock()
		hand <- run
		return
	case c.hands < c.most:
		c.hands++
		go c.work(run)
	default:
		c.queue = append(c.queue, run)
	}
	c.mu.Unlock()
}

// Stop makes the crew's goroutines exit once they are idle. Work scheduled later still runs.
func (c *Crew) Stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, hand := range c.resting {
		close(hand)
	}
	c.hands -= len(c.resting)
	c.resting, c.stopped = nil, true
}

func (c *Crew) work(run func()) {
	woken := make(chan func(), 1)
	for {
		run()
		c.mu.Lock()
		if len(c.queue) > 0 {
			run = c.queue[0]
			c.queue[0] = nil
			c.queue = c.queue[1:]
			c.mu.Unlock()
			continue
		}
		if c.stopped {
			c.hands--
			c.mu.Unlock()
			return
		}
		c.resting = append(c.resting, woken)
		c.mu.Unlock()
		if run = <-woken; run == nil {
			return
		}
		// Go runs whoever is woken last first: this actor would take up the one request that woke it, and then another turn and another
		// fsync for each of those that stand behind it. They get in first.
		runtime.Gosched()
	}
}

// Run starts the node and waits until it is ready. It returns Start's errors, what kept the node from getting ready, or
// the context's.
func (n *Node) Run(ctx context.Context) error {
	ready := make(chan error, 1)
	if err := n.Start(func(err error) { ready <- err }); err != nil {
		return err
	}
	select {
	case err := <-ready:
		return err
	case <-ctx.Done():
		return fmt.Errorf("start: %w: %w", partitions.ErrNotReady, ctx.Err())
	}
}

// HandOver has others lead what the node leads, as far as they can, and waits until they do. It returns the context's error if
// that takes longer.
func (n *Node) HandOver(ctx context.Context) error {
	done := make(chan struct{})
	n.Yield(func() { close(done) })
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("transfer leadership: %w", ctx.Err())
	}
}

// Shutdown stops the node and waits until it has stopped. It returns the context's error if that takes longer.
func (n *Node) Shutdown(ctx context.Context) error {
	done := make(chan struct{})
	n.Stop(func() { close(done) })
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("stop: %w", ctx.Err())
	}
}
