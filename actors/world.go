package actors

import (
	"context"
	"fmt"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions"
)

// This file has the seams of a real machine, and the calls that block. Simulations use none of it.

// NewStopwatch returns a reading of the machine's monotonic clock, for Seams.Stopwatch.
func NewStopwatch() func() time.Duration {
	began := time.Now()
	return func() time.Duration { return time.Since(began) }
}

// RealSeams returns the seams of a broker on a real machine. syncs is passed to NewJobQueue, and peers
// may be nil. Call release after the node has stopped, to end the goroutines that ran its actors and jobs.
func RealSeams(disk Disk, syncs int, peers Peers) (seams Seams, release func()) {
	return RealSeamsWithQueue(disk, env.NewJobQueue(syncs), peers)
}

// RealSeamsWithQueue is like RealSeams, with a pool that has the limits of an empty queue.
func RealSeamsWithQueue(disk Disk, queue JobQueue, peers Peers) (seams Seams, release func()) {
	crew := env.NewCrew()
	pool, stopPool := env.NewReusingPool(queue)
	return Seams{
		Clock: RealClock{}, Disk: disk, Pool: pool, Stopwatch: NewStopwatch(), Dispatcher: crew, Peers: peers,
	}, func() {
		crew.Stop()
		stopPool()
	}
}

// HandOverTime is how long a stopping broker waits for HandOver. It takes a moment if other brokers
// are alive.
const HandOverTime = 2 * time.Second

// Run starts the node and waits until it is ready. It returns the error of Start, of the startup
// itself, or of the context.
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

// HandOver calls Yield and waits until the leadership transfers are over. It returns the context's
// error if that ends first.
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

// minHandOvers is how many leaderships must move in each HandOverTime for HandOverAll to go on.
const minHandOvers = 100

// HandOverAll is like HandOver with a limit of HandOverTime, which it renews while many leaderships move.
// It calls progress before each renewal, and reports whether the transfers are over.
func (n *Node) HandOverAll(progress func()) bool {
	done := make(chan struct{})
	n.Yield(func() { close(done) })
	return awaitHandOvers(n.shared.seams.Clock, done, n.leaderships, progress)
}

func awaitHandOvers(clock Clock, done <-chan struct{}, leaderships func() int, progress func()) bool {
	for left := leaderships(); ; progress() {
		late := make(chan struct{})
		cancel := clock.After(HandOverTime, func() { close(late) })
		select {
		case <-done:
			cancel()
			return true
		case <-late:
		}
		before := left
		if left = leaderships(); before-left < minHandOvers {
			return false
		}
	}
}

func (n *Node) leaderships() (count int) {
	for _, a := range n.routing.published.Load().addresses() {
		if a.leads.Load() != 0 {
			count++
		}
	}
	return count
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
