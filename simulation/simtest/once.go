package simtest

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"troupe/simulation"
	"troupe/simulation/internal/appcheck"
	"troupe/simulation/internal/overlay"
	"troupe/simulation/internal/stage"
	"troupe/simulation/timeline"
)

// Config describes a run of [Once].
type Config struct {
	// Seed is the seed of the run. If it is 0, the scenario's seed applies, which defaults to 1.
	Seed uint64
	// Scenario has the cluster's settings, as for [Run]. It may also script the faults.
	Scenario string
	// Trace, if set, receives a line for each event.
	Trace io.Writer
}

// Result is the outcome of a run of [Once].
type Result struct {
	// Err is nil if the run passed.
	Err error
	// Check names the failure: a built-in check such as "lost", or "test", "panic", "invalid",
	// "scenario", "goroutine-leak", "stopped-clock", "real-network" or "troupe-bug". It is empty if
	// the run passed.
	Check string
	// Notes lists findings that did not fail the run, and likely mistakes in the test.
	Notes []string
	// Hash covers the whole history. Two runs with the same hash did the same.
	Hash string
	// Scenario has the seed, the settings and the faults, as the text of a scenario file.
	Scenario string
	// Simulated is the virtual time that the run took.
	Simulated time.Duration
	// Produced counts the records in all topics, Processed the calls of [Process.Processed], and Committed
	// the records that each group or queue has committed or accepted.
	Produced, Processed, Committed int
}

// Once runs test once, in this process, and returns the result instead of failing t. Most tests
// should use [Run].
//
// Once replaces [crypto/rand.Reader] and [net.DefaultResolver] while it runs, so do not use it in
// parallel tests. Clients that keep channels or timers in global variables, such as Sarama, work
// only in a process's first run.
func Once(t *testing.T, c Config, test func(*Sim) error) Result {
	t.Helper()
	o, err := readOptions()
	var scenario *simulation.Scenario
	if err == nil {
		scenario, err = simulation.ParseHostedScenario("settings", c.Scenario)
	}
	if err != nil {
		return invalid(err).result()
	}
	scenario.Seed = cmp.Or(c.Seed, scenario.Seed)
	r := &bubble{config: stage.Config{Scenario: scenario}, test: test}
	if c.Trace != nil {
		r.config.Recorder = timeline.NewRecorder(timeline.Options{Text: c.Trace})
	}
	return r.watch(t, o.stall).result()
}

// An outcome is the result of one run.
type outcome struct {
	Failure   *stage.Failure `json:",omitempty"`
	Idle      *stage.Failure `json:",omitempty"` // applies if every run of the test has it
	Totals    appcheck.Totals
	Notes     []string `json:",omitempty"`
	Hash      string   // empty if the run did not end normally
	Scenario  string
	Simulated time.Duration
	Events    []timeline.Event `json:",omitempty"`
	Dropped   string           `json:",omitempty"` // the recorder's notice, if Events is incomplete

	// These are set for a run in a child process.
	cpu    time.Duration
	output string
}

func invalid(err error) *outcome {
	return &outcome{Failure: &stage.Failure{Check: stage.CheckInvalid, Message: err.Error()}}
}

func (o *outcome) result() Result {
	r := Result{Notes: o.Notes, Hash: o.Hash, Scenario: o.Scenario, Simulated: o.Simulated}
	r.Produced, r.Processed, r.Committed = o.Totals.Produced, o.Totals.Processed, o.Totals.Committed
	if o.Failure != nil {
		r.Err, r.Check = o.Failure, o.Failure.Check
	}
	return r
}

// A bubble executes one run in a synctest bubble.
type bubble struct {
	config stage.Config
	test   func(*Sim) error
}

// oneRun is held during a run, because it changes global state.
var oneRun sync.Mutex

// watch executes the run, but gives up if its clock stops for longer than stall, unless that is 0.
// The goroutines of such a run stay blocked.
func (b *bubble) watch(t *testing.T, stall time.Duration) *outcome {
	oneRun.Lock()
	defer oneRun.Unlock()
	defer prepareProcess()()
	defer prepareRuntime(b.config.Scenario.Seed)()
	if stall == 0 {
		return b.run(t)
	}
	var progress atomic.Int64
	var scenario atomic.Pointer[simulation.Scenario]
	var id atomic.Pointer[string]
	scenario.Store(b.config.Scenario)
	b.config.Planned = scenario.Store
	b.config.Progress = func() {
		if progress.Add(1) == 1 {
			own := currentGoroutine().bubble
			id.Store(&own)
		}
	}
	done := make(chan *outcome, 1)
	go func() {
		o := &outcome{Failure: stage.Failed(stage.CheckTest, "the testing package ended the run")}
		defer func() { done <- o }()
		o = b.run(t)
	}()
	ticker := time.NewTicker(stall)
	defer ticker.Stop()
	for seen := int64(0); ; {
		select {
		case o := <-done:
			return o
		case <-ticker.C:
		}
		if now := progress.Load(); now != seen || now == 0 {
			seen = now
			continue
		}
		stuck := inBubble(allGoroutines(), *id.Load())
		return &outcome{Failure: stoppedClock(stuck), Scenario: scenario.Load().String()}
	}
}

// prepareProcess guards the default resolver, and makes stack dumps show the goroutines' labels.
func prepareProcess() (restore func()) {
	resolver, settings := net.DefaultResolver, os.Getenv("GODEBUG")
	net.DefaultResolver = guarded(resolver)
	_ = os.Setenv("GODEBUG", strings.TrimPrefix(settings+",tracebacklabels=1", ",")) // the name is valid
	return func() {
		net.DefaultResolver = resolver
		_ = os.Setenv("GODEBUG", settings)
	}
}

// prepareRuntime makes the runtime deterministic, if it has the overlay.
func prepareRuntime(seed uint64) (restore func()) {
	random := rand.Reader // a run that is abandoned cannot restore it
	if !overlay.Active() {
		return func() { rand.Reader = random }
	}
	// The stage collects garbage at reproducible points. The limit applies if that is too seldom, for
	// example in a loop that never blocks.
	percent, limit := debug.SetGCPercent(-1), debug.SetMemoryLimit(-1)
	debug.SetMemoryLimit(min(limit, simulation.MaxRunBytes))
	runtime.GC()
	unseed := overlay.Seed(seed)
	return func() {
		unseed()
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(limit)
		rand.Reader = random
	}
}

// run executes the run.
func (b *bubble) run(t *testing.T) (o *outcome) {
	failedBefore := t.Failed()
	defer func() {
		// synctest panics if goroutines remain. The outcome reports them already.
		if reason := recover(); reason != nil && (o == nil || !strings.HasPrefix(fmt.Sprint(reason), "deadlock:")) {
			panic(reason)
		}
		if o != nil && o.Failure == nil && t.Failed() && !failedBefore {
			o.Failure = stage.Failed(stage.CheckTest, "the test was marked as failed, as with t.Error")
		}
	}()
	synctest.Test(t, func(*testing.T) { o = b.simulate() })
	return o
}

func (b *bubble) simulate() *outcome {
	c := b.config
	c.Wait, c.Collect, c.OptOut = synctest.Wait, overlay.Active(), `call s.Allow("%s")`
	if c.Progress == nil {
		c.Progress = func() {}
	}
	c.Progress()
	// Some clients seed their random numbers from the clock.
	time.Sleep(time.Duration(c.Scenario.Seed%1000) * time.Millisecond)
	st, err := stage.Open(c)
	if err != nil {
		return invalid(err)
	}
	s := &Sim{stage: st, seed: c.Scenario.Seed, over: make(chan struct{})}
	s.guard = &guard{stage: st, bubble: currentGoroutine().bubble}
	activeGuard.Store(s.guard)
	defer activeGuard.CompareAndSwap(s.guard, nil)
	s.serve(b.test)
	st.Settle(settleLimit)
	failure, notes := st.Verdict(true)
	o := &outcome{Failure: failure, Hash: st.Hash(), Scenario: st.Scenario().String(), Simulated: st.Now()}
	o.Totals, o.Idle = st.Totals(), st.Idle()
	for _, n := range notes {
		o.Notes = append(o.Notes, n.String())
	}
	o.Notes = append(o.Notes, st.Warnings()...)
	close(s.over)
	st.Close()
	synctest.Wait()
	go s.cleanUp()
	left := awaitGoroutines(c.Progress)
	o.Failure = cmp.Or(o.Failure, s.guard.failure.Load()) // a refusal can follow the verdict
	if len(left) > 0 && !s.allowLeaks && !s.aborted.Load() && o.Failure == nil {
		o.Failure = leaked(left)
	}
	if err := c.Recorder.Flush(); err != nil {
		o.Notes = append(o.Notes, "cannot write the trace: "+err.Error())
	}
	return o
}

// exitLimit is how long goroutines have to end after a run. A client can take minutes to give up on
// leaving its group.
const exitLimit = 15 * time.Minute

// awaitGoroutines waits for the bubble's other goroutines to end, and returns those that remain.
func awaitGoroutines(progress func()) []goroutine {
	for waited := time.Duration(0); ; {
		synctest.Wait()
		left := bubbleGoroutines()
		if len(left) == 0 || waited >= exitLimit {
			return left
		}
		pause := min(waited+time.Second, time.Minute)
		time.Sleep(pause)
		waited += pause
		progress()
	}
}
