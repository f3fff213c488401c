package stage

import (
	"cmp"
	"fmt"
	"hash"
	"hash/fnv"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"troupe/simulation"
	"troupe/simulation/internal/appcheck"
	"troupe/simulation/internal/hosting"
	"troupe/simulation/timeline"
)

// Config describes a run.
type Config struct {
	// Scenario has the seed, the settings and the faults. If it has no steps, the seed draws them.
	Scenario *simulation.Scenario
	// Scripted makes a scenario without steps a run without faults.
	Scripted bool
	// Recorder receives the events. It may be nil.
	Recorder *timeline.Recorder
	// Address returns the host and port of a listener. The default is broker-a:9092 for Kafka and
	// broker-a:9642 for the native protocol, and so on. It also applies where Address returns "".
	Address func(broker int, p hosting.Protocol) string
	// Planned, if set, receives the scenario at the start of each call of Faults.
	Planned func(*simulation.Scenario)
	// Progress, if set, is called regularly while time passes.
	Progress func()
	// OptOut says how the user allows a check, whose name replaces %s. It may be empty.
	OptOut string

	// RealTime makes the cluster follow the real clock. Otherwise, Open must be called in a synctest
	// bubble, and Wait must be synctest.Wait.
	RealTime bool
	Wait     func()
	// Collect makes the stage collect garbage, while the processes are blocked.
	Collect bool
}

// A Stage is a simulated cluster and the processes that use it. Only the goroutine that opened it
// may call its methods, unless they say otherwise.
type Stage struct {
	// Rules select the findings that fail the run.
	Rules appcheck.Rules

	config    Config
	cluster   hosting.Cluster
	bridge    bridge
	checker   *appcheck.Checker
	schedule  schedule
	listeners map[string]listener // by address; constant
	// hash covers what happens outside the cluster.
	hash     hash.Hash64
	failure  *Failure // the first one
	warnings []string
	stopped  atomic.Bool

	mu       sync.Mutex // guards local, and writes to programs and their current processes
	programs []*program
	local    map[string]*localListener // the newest at each address
}

type listener struct {
	broker   int
	protocol hosting.Protocol
}

// maxWarnings limits the distinct warnings that a run keeps.
const maxWarnings = 10

// Open starts a cluster. The caller must call Close.
func Open(c Config) (*Stage, error) {
	s := &Stage{
		config: c, listeners: map[string]listener{}, local: map[string]*localListener{}, hash: fnv.New64a(),
		schedule: schedule{scenario: c.Scenario, scripted: c.Scripted || len(c.Scenario.Steps()) > 0},
	}
	b := &s.bridge
	b.start, b.progress, b.posted, b.timer = time.Now(), c.Progress, make(chan struct{}, 1), time.NewTimer(time.Hour)
	if !c.RealTime {
		b.settle, b.random = c.Wait, &seededReader{source: seeded(c.Scenario.Seed, "crypto/rand")}
	}
	if c.Collect {
		b.collector = &collector{}
	}
	s.checker = appcheck.New(appcheck.Config{Now: s.Now, Record: s.Record})
	cluster, err := simulation.NewHost(c.Scenario, hosting.Config{
		Start: b.start, Recorder: c.Recorder, Address: s.address, Outside: b.outside, Committed: s.checker.Appended,
		RealTime: c.RealTime,
	})
	if err != nil {
		return nil, err
	}
	s.cluster, b.cluster = cluster, cluster
	for i := range cluster.Brokers() {
		for _, p := range []hosting.Protocol{hosting.Kafka, hosting.Native} {
			s.listeners[s.address(i, p)] = listener{i, p}
		}
	}
	return s, nil
}

func (s *Stage) address(broker int, p hosting.Protocol) string {
	chosen := ""
	if s.config.Address != nil {
		chosen = s.config.Address(broker, p)
	}
	return cmp.Or(chosen, fmt.Sprintf("broker-%c:%d", 'a'+broker, [...]int{hosting.Kafka: 9092, hosting.Native: 9642}[p]))
}

// Addresses returns the brokers' addresses for a protocol. Any goroutine may call it.
func (s *Stage) Addresses(p hosting.Protocol) []string {
	all := make([]string, s.cluster.Brokers())
	for i := range all {
		all[i] = s.address(i, p)
	}
	return all
}

// Now returns the time since the cluster became ready.
func (s *Stage) Now() time.Duration {
	if s.cluster == nil {
		return 0 // it is being set up
	}
	return s.cluster.Now()
}

// Scenario returns the run's scenario, with the steps that have been drawn so far.
func (s *Stage) Scenario() *simulation.Scenario { return s.schedule.scenario }

// Hash covers the whole history of the run so far.
func (s *Stage) Hash() string { return fmt.Sprintf("%016x", s.cluster.Hash()^s.hash.Sum64()) }

// record adds an event to the timeline and to the hash.
func (s *Stage) record(e timeline.Event) {
	fmt.Fprintln(s.hash, e.Kind, e.Source, e.What, e.Detail)
	s.cluster.Record(e)
}

// Record adds an event to the timeline. It does not change the hash.
func (s *Stage) Record(e timeline.Event) {
	if s.cluster != nil { // the checker has no events while the cluster is set up
		s.cluster.Record(e)
	}
}

// warn notes a likely mistake, which does not fail the run but may explain a failure.
func (s *Stage) warn(format string, arguments ...any) {
	if text := fmt.Sprintf(format, arguments...); len(s.warnings) < maxWarnings && !slices.Contains(s.warnings, text) {
		s.warnings = append(s.warnings, text)
	}
}

// Warnings returns the likely mistakes of the application or the scenario.
func (s *Stage) Warnings() []string {
	all := slices.Clone(s.warnings)
	dialed := slices.ContainsFunc(s.programs, func(p *program) bool { return p.dialed })
	if len(all) == 0 && len(s.programs) > 0 && !dialed {
		all = append(all, "no process connected to a simulated broker")
	}
	if topics := s.cluster.Uncompacted(); len(topics) > 0 {
		all = append(all, fmt.Sprintf("compaction needs real files, so it never ran for %s; add the setting \"disk real\"",
			strings.Join(topics, ", ")))
	}
	return all
}

// Fail ends the run with a failure, unless f is nil or the run has already failed.
func (s *Stage) Fail(f *Failure) { s.failure = cmp.Or(s.failure, f) }

// Stop makes the current and all later calls that run the cluster return. Any goroutine may call it.
func (s *Stage) Stop() {
	s.stopped.Store(true)
	s.bridge.post("", func() {})
}

// Over reports whether the run has failed or was stopped.
func (s *Stage) Over() bool {
	return s.failure != nil || s.cluster.Violation() != nil || s.stopped.Load()
}

// Run runs the cluster and the processes for d, or until done returns true or the run is over.
func (s *Stage) Run(d time.Duration, done func() bool) {
	d = min(max(d, 0), forever)
	s.cluster.Run(s.cluster.Now()+d, func() bool { return s.failure != nil || s.stopped.Load() || done() })
}

// forever is longer than any run, and short enough that adding it to a time does not overflow.
const forever = 100 * 365 * 24 * time.Hour

// Sleep runs the cluster and the processes for d, or until the run is over.
func (s *Stage) Sleep(d time.Duration) { s.Run(d, func() bool { return false }) }

// pollEvery is how often Settle checks for progress.
const pollEvery = 250 * time.Millisecond

// Settle runs until the consumer groups have caught up and open transactions have ended, but for no
// longer than limit.
func (s *Stage) Settle(limit time.Duration) {
	for end := s.Now() + limit; !s.Over() && s.Pending() != "" && s.Now() < end; {
		s.Sleep(pollEvery)
	}
}

// Pending describes what Settle would wait for, or returns "".
func (s *Stage) Pending() string {
	s.bridge.flushNotes()
	return s.checker.Pending()
}

// Post runs f as a step of the cluster. Any goroutine may call it.
func (s *Stage) Post(f func()) { s.bridge.post("", f) }

// Wake runs f when the processes next run. In virtual time, the goroutines that f starts or unblocks
// then run alone.
func (s *Stage) Wake(f func()) { s.bridge.wake(f) }

// Close ends all processes, without telling the checks, and releases the cluster.
func (s *Stage) Close() {
	s.bridge.close()
	s.bridge.timer.Stop()
	s.cluster.Close()
	for _, p := range s.programs {
		p.current.markDead()
	}
	for _, f := range s.bridge.wakeups { // they cancel the contexts of earlier processes
		f()
	}
	s.bridge.wakeups = nil
	for _, p := range s.programs {
		p.current.cancel()
	}
}
