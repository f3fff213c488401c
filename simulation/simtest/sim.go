package simtest

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"troupe/simulation/internal/appcheck"
	"troupe/simulation/internal/hosting"
	"troupe/simulation/internal/overlay"
	"troupe/simulation/internal/stage"
)

// A Sim is one run: a simulated cluster, and the processes that use it. Only the test function's
// goroutine may call its methods. If the run fails during a call, that goroutine exits, as it does
// with [testing.T.FailNow].
//
// Time also passes while the test function calls [time.Sleep] or waits for a channel.
type Sim struct {
	stage *stage.Stage
	guard *guard
	seed  uint64
	over  chan struct{} // closed when the run has ended
	// effects serializes the functions that are passed to Process.Effect.
	effects sync.Mutex
	// aborted is set once a panic or os.Exit has ended a single goroutine. Others may wait for it for ever.
	aborted atomic.Bool

	// Only the simulator's goroutine uses these.
	calls      []call
	returned   bool // the test function has ended
	allowLeaks bool
	cleanups   []func()
}

// A call is a method's work for the simulator's goroutine.
type call struct {
	run  func()
	done chan struct{}
}

const (
	// maxBlocked is how long the test function may be blocked outside the methods of Sim.
	maxBlocked = 10 * time.Minute
	// settleLimit is how long groups have to catch up, and transactions to end, after the test function.
	settleLimit = 2 * time.Minute
	// pollEvery is how often Eventually checks its condition.
	pollEvery = 250 * time.Millisecond
)

// serve runs the test function on a new goroutine, and the cluster on this one, until the test
// function has ended or the run has failed.
func (s *Sim) serve(test func(*Sim) error) {
	s.stage.Wake(func() { go s.runTest(test) })
	for !s.returned && !s.stage.Over() {
		if len(s.calls) == 0 {
			s.stage.Run(maxBlocked, func() bool { return s.returned || len(s.calls) > 0 })
		}
		if s.returned || s.stage.Over() {
			return
		}
		if len(s.calls) == 0 {
			s.stage.Fail(blockedTest(bubbleGoroutines()))
			return
		}
		c := s.calls[0]
		s.calls = s.calls[1:]
		if c.run(); !s.stage.Over() {
			s.stage.Wake(func() { close(c.done) })
		}
	}
}

func (s *Sim) runTest(test func(*Sim) error) {
	failure := stage.Failed(stage.CheckTest, "the test function exited without returning, as with t.Fatal or t.Skip")
	defer func() {
		if reason := recover(); reason != nil {
			failure = stage.Panicked("the test function", reason, debug.Stack())
		}
		s.stage.Post(func() {
			s.returned = true
			s.stage.Fail(failure)
		})
	}()
	if err := test(s); err != nil {
		failure = stage.Failed(stage.CheckTest, err.Error())
	} else {
		failure = nil
	}
}

// do runs f on the simulator's goroutine. The caller then continues while all processes are blocked.
func (s *Sim) do(f func()) {
	c := call{f, make(chan struct{})}
	s.stage.Post(func() { s.calls = append(s.calls, c) })
	select {
	case <-c.done:
	case <-s.over:
		runtime.Goexit()
	}
}

// Seed returns the seed of the run, from which a test can derive its own random input.
func (s *Sim) Seed() uint64 { return s.seed }

// Brokers returns the brokers' Kafka addresses: broker-a:9092, broker-b:9092 and so on.
func (s *Sim) Brokers() []string { return s.stage.Addresses(hosting.Kafka) }

// NativeBrokers returns the brokers' addresses for Troupe's own client: broker-a:9642 and so on.
func (s *Sim) NativeBrokers() []string { return s.stage.Addresses(hosting.Native) }

// Go starts a process that runs main once. Seeds give it network faults, but do not crash it. When
// main returns, the process exits: its connections close and its context is canceled.
//
// The name identifies the process in scenarios, reports and timelines. It must be one word, and
// unique in the run. Processes are placed beside the brokers in turn, the first beside broker-a, and
// a network partition puts a process on its broker's side.
func (s *Sim) Go(name string, main func(*Process)) { s.start(stage.Program{Name: name}, main) }

// Service is like [Sim.Go], but seeds also crash the process, stop it gracefully, and move its partitions
// to other consumers. After a crash or a stop, or a second after main has returned, main runs again with
// a new Process. [Run] fails if no service does any work with any seed.
func (s *Sim) Service(name string, main func(*Process)) {
	s.start(stage.Program{Name: name, Crashes: true, Supervised: true}, main)
}

func (s *Sim) start(program stage.Program, main func(*Process)) {
	program.Main = func(p *stage.Process) {
		labelGoroutines(p.Name())
		overlay.OnFatal(func(reason any) bool {
			s.aborted.Store(true)
			return p.Abort(reason)
		})
		main(&Process{sim: s, process: p})
	}
	s.do(func() { s.stage.Add(program) })
}

// Faults injects faults for d, and then ends them all: brokers and processes restart, and the
// network heals. The seed chooses the faults in advance, among the processes that have been started,
// unless the run has a scenario. A scenario's times count only the time within calls of Faults.
//
// If d is a minute or more, every fourth seed has one fault of 50 to 70 s, which outlasts clients'
// usual timeouts.
func (s *Sim) Faults(d time.Duration) { s.do(func() { s.stage.Faults(d) }) }

// Sleep lets d of virtual time pass.
func (s *Sim) Sleep(d time.Duration) { s.do(func() { s.stage.Sleep(d) }) }

// Eventually calls check every 250 ms of virtual time until it returns nil. Once limit has passed, it
// returns the last error. All processes are blocked while check runs, unless check blocks.
func (s *Sim) Eventually(limit time.Duration, check func() error) error {
	for start := time.Now(); ; s.Sleep(pollEvery) {
		if err := check(); err == nil {
			return nil
		} else if time.Since(start) >= limit {
			return fmt.Errorf("still after %v: %w", limit, err)
		}
	}
}

// Cleanup registers a function that releases what the processes share, such as a database. It runs after
// the groups have caught up and all contexts are canceled, and before the check for leaked goroutines.
// Functions run in the reverse order of their registration.
func (s *Sim) Cleanup(f func()) { s.do(func() { s.cleanups = append(s.cleanups, f) }) }

func (s *Sim) cleanUp() {
	for _, f := range slices.Backward(s.cleanups) {
		f()
	}
}

// RequireOrder fails the run unless the records of each key reach their partition of a topic in the order
// of their numbers. Gaps and repeats are allowed. number extracts one from a record's value, and must not
// block. Call RequireOrder before the producers start.
func (s *Sim) RequireOrder(topic string, number func(value []byte) int) {
	s.do(func() { s.stage.RequireOrder(topic, number) })
}

// ExactlyOnce makes duplicates fail the run: a record that a group processes twice, or that a
// producer's retry appends twice. By default, the checks require only at-least-once processing.
func (s *Sim) ExactlyOnce() { s.do(func() { s.stage.Rules.ExactlyOnce = true }) }

// Forbid makes every finding of the named checks fail the run, such as "processed-after-revocation".
// By default, some findings are only noted, because a correct application can cause them.
func (s *Sim) Forbid(checks ...string) {
	s.do(func() { s.stage.Rules.Forbid = append(s.stage.Rules.Forbid, s.kinds(checks, false)...) })
}

// Allow keeps the named checks from failing the run, such as "never-caught-up" or "goroutine-leak".
// With "real-network", real sockets and name lookups work from then on.
func (s *Sim) Allow(checks ...string) {
	s.do(func() { s.stage.Rules.Allow = append(s.stage.Rules.Allow, s.kinds(checks, true)...) })
}

// kinds parses the names of checks, and applies those of this package. An unknown name fails the run.
func (s *Sim) kinds(names []string, allow bool) (kinds []appcheck.Kind) {
	for _, name := range names {
		if name == checkLeak {
			s.allowLeaks = allow
		} else if name == checkNetwork {
			s.guard.allowed.Store(allow)
		} else if kind, err := appcheck.ParseKind(name); err == nil {
			kinds = append(kinds, kind)
		} else {
			s.stage.Fail(stage.Failed(stage.CheckInvalid, fmt.Sprintf("%v, %s, %s", err, checkLeak, checkNetwork)))
		}
	}
	return kinds
}
