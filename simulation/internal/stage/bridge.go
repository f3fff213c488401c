package stage

import (
	"crypto/rand"
	"io"
	mathrand "math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"troupe/simulation/internal/hosting"
)

// bridge carries work between the simulator's goroutine and those of the processes.
type bridge struct {
	cluster hosting.Cluster
	start   time.Time // what the processes' clock shows at time zero
	// settle returns when all other goroutines are blocked. It is nil in real time.
	settle func()
	// random is crypto/rand.Reader while the processes run in virtual time.
	random    io.Reader
	progress  func()
	collector *collector // nil if garbage is collected automatically
	timer     *time.Timer
	turns     int
	// wakeups unblock goroutines of the processes, when the cluster is next idle.
	wakeups []func()

	posted chan struct{} // holds a token after a call of post
	mu     sync.Mutex    // guards the fields below
	steps  []posting
	notes  []note
	closed bool // nothing more is queued
}

// A posting is work for the cluster. Simultaneous postings run in the order of their keys, which
// hides the order in which their goroutines ran.
type posting struct {
	key string
	run func()
}

// A note is work that only observes. It takes no step, so adding one does not change a run's history.
type note struct {
	at  time.Duration
	run func()
}

// progressEvery is the number of turns between two calls of Config.Progress.
const progressEvery = 512

// post queues a step. Any goroutine may call it.
func (b *bridge) post(key string, run func()) {
	b.mu.Lock()
	if !b.closed {
		b.steps = append(b.steps, posting{key, run})
	}
	b.mu.Unlock()
	select {
	case b.posted <- struct{}{}:
	default:
	}
}

// note queues an observation. It runs before any step that is posted later. Any goroutine may call it.
func (b *bridge) note(run func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.closed {
		b.notes = append(b.notes, note{time.Since(b.start), run})
	}
}

// wake queues a function that unblocks other goroutines.
func (b *bridge) wake(f func()) { b.wakeups = append(b.wakeups, f) }

// outside implements hosting.Config.Outside.
func (b *bridge) outside(until time.Duration) (step func()) {
	if b.turns++; b.turns%progressEvery == 0 && b.progress != nil {
		b.progress()
	}
	if b.settle != nil {
		raft := rand.Reader
		rand.Reader = b.random
		defer func() { rand.Reader = raft }()
		b.collector.collectIfDue(until)
	}
	b.deliver()
	for {
		if step := b.collect(until); step != nil {
			b.cluster.Advance(min(until, time.Since(b.start)))
			return step
		}
		left := until - time.Since(b.start)
		if left <= 0 {
			return nil
		}
		b.timer.Reset(left)
		select {
		case <-b.timer.C:
		case <-b.posted:
			b.timer.Stop()
		}
		b.wait()
	}
}

func (b *bridge) wait() {
	if b.settle != nil {
		b.settle()
	}
}

// deliver runs the wakeups one at a time, after the processes' clock has caught up with the cluster's.
func (b *bridge) deliver() {
	if len(b.wakeups) == 0 {
		return
	}
	if b.settle != nil {
		time.Sleep(b.cluster.Now() - time.Since(b.start))
		b.settle()
	}
	for _, f := range b.wakeups {
		f()
		b.wait()
	}
	clear(b.wakeups)
	b.wakeups = b.wakeups[:0]
}

// collect runs the notes, at their times but no later than limit. It returns the postings as one step,
// or nil if there are none.
func (b *bridge) collect(limit time.Duration) (step func()) {
	b.mu.Lock()
	steps, notes := b.steps, b.notes
	b.steps, b.notes = nil, nil
	b.mu.Unlock()
	for _, n := range notes {
		b.cluster.Advance(min(n.at, limit))
		n.run()
	}
	if len(steps) == 0 {
		return nil
	}
	slices.SortStableFunc(steps, func(x, y posting) int { return strings.Compare(x.key, y.key) })
	return func() {
		for _, p := range steps {
			p.run()
		}
	}
}

// flushNotes runs the queued notes now.
func (b *bridge) flushNotes() {
	b.mu.Lock()
	notes := b.notes
	b.notes = nil
	b.mu.Unlock()
	for _, n := range notes {
		n.run()
	}
}

func (b *bridge) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed, b.steps, b.notes = true, nil, nil
}

// collector collects garbage at points that depend only on the run's history.
type collector struct {
	last  time.Duration
	bytes int // sent and received since then
}

// A collection is due after this much virtual time or this much traffic.
const (
	collectEvery = 20 * time.Second
	collectBytes = 16 << 20
)

func (c *collector) count(bytes int) {
	if c != nil {
		c.bytes += bytes
	}
}

func (c *collector) collectIfDue(now time.Duration) {
	if c != nil && (now > c.last+collectEvery || c.bytes > collectBytes) {
		c.last, c.bytes = now, 0
		runtime.GC()
	}
}

// seededReader is a source of reproducible bytes that is safe for concurrent use.
type seededReader struct {
	mu     sync.Mutex
	source *mathrand.ChaCha8
}

// Read implements io.Reader.
func (r *seededReader) Read(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.source.Read(b)
}
