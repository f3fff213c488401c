package serve

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"troupe/simulation"
	"troupe/simulation/internal/hosting"
	"troupe/simulation/internal/stage"
	"troupe/simulation/timeline"
)

// CheckCommand is Result.Check if a command has failed, or has not connected or finished in time.
const CheckCommand = "command"

// pollInterval is how often a wait tests its condition.
const pollInterval = 20 * time.Millisecond

// Result is the outcome of a run.
type Result struct {
	// Check names the check that failed, and Message says how. Both are empty if none did.
	Check, Message string
	// Interrupted is set if the context ended the run. Then only the history so far was checked.
	Interrupted bool
	// Notes describe further findings, which may be harmless.
	Notes []string
	// Reports is the number of processed records that the commands have reported.
	Reports int64
	// Produced counts the records in all topics, and Committed those that each group or queue has committed.
	Produced, Committed int
	// Scenario has the faults, whether they were scripted or drawn.
	Scenario *simulation.Scenario
}

// server is one run.
type server struct {
	config      Config
	stage       *stage.Stage
	supervisors []*supervisor
	relays      sync.WaitGroup
	healed      atomic.Bool
	failure     atomic.Pointer[string] // the first failure of a command
}

// Run starts the cluster and the commands, injects the faults, heals them, and waits for the jobs to
// finish and the groups to catch up. It returns early if every command has exited, or if ctx is done.
// No process or listener outlives it.
//
// An error means that the run could not start. A process can have only one simulation at a time.
func Run(ctx context.Context, c Config) (*Result, error) {
	rules, err := c.validate()
	if err != nil {
		return nil, invalidError{err}
	}
	if c.Output == nil {
		c.Output = io.Discard
	}
	s := &server{config: c}
	s.stage, err = stage.Open(stage.Config{
		Scenario: c.Scenario, Recorder: c.Recorder, RealTime: true, Address: internalAddress, OptOut: "pass --allow %s",
	})
	if err != nil {
		return nil, err
	}
	defer s.close()
	s.stage.Rules = rules
	if err := s.start(); err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, s.stage.Stop)()
	s.run()
	return s.result(ctx.Err() != nil), nil
}

// start opens all ports before it starts any command.
func (s *server) start() error {
	commands := s.config.Commands
	if len(commands) == 0 {
		commands = []Command{{Name: externalName}}
	}
	brokers := len(s.stage.Addresses(hosting.Kafka))
	all, err := listen(s.config.Port, len(commands)*brokers)
	if err != nil {
		return err
	}
	for i, command := range commands {
		s.supervisors = append(s.supervisors, &supervisor{Command: command, server: s, ports: all[i*brokers:][:brokers]})
	}
	for _, p := range s.supervisors {
		if s.stage.Add(p.program()); s.stage.Current(p.Name) == nil {
			return nil // the stage has the failure
		}
		if s.config.Listening != nil {
			s.config.Listening(p.Name, p.ports.bootstrap())
		}
		p.ports.accept(&s.relays, p.handle)
	}
	return nil
}

func (s *server) run() {
	c := &s.config
	connected := func() bool { return s.find((*supervisor).connected) != nil }
	if len(c.Commands) == 0 {
		s.announce("waiting for the first client")
		for !s.await(c.Timeout, connected) {
		}
	} else if !s.await(c.Timeout, connected) {
		s.fail(fmt.Sprintf("no command connected within %v; the brokers' addresses are in $%s", c.Timeout, BootstrapVariable))
	}
	if s.stage.Over() {
		return
	}
	s.stage.Faults(c.Faults)
	s.healed.Store(true)
	unfinished := func() *supervisor { return s.find(func(p *supervisor) bool { return p.Job && !p.finished.Load() }) }
	s.await(c.Timeout, func() bool { return unfinished() == nil })
	if job := unfinished(); job != nil && !s.stage.Over() {
		s.fail(fmt.Sprintf("the job %s did not finish within %v after the last fault", job.Name, c.Timeout))
	}
	// After short faults, a consumer that has not started would have nothing to catch up with.
	s.await(min(c.Timeout, 2*joinTime), func() bool { return s.find((*supervisor).starting) == nil })
	if !s.stage.Over() {
		s.announce("waiting for the groups to catch up")
		s.stage.Settle(c.Timeout)
	}
}

// announce records the start of a phase.
func (s *server) announce(phase string) {
	s.stage.Record(timeline.Event{Kind: timeline.KindStep, Source: "scenario", What: "phase", Detail: phase})
}

// await runs the cluster until a condition holds or the run is over. It returns false after limit.
func (s *server) await(limit time.Duration, condition func() bool) bool {
	for end := time.Now().Add(limit); !s.stage.Over() && !condition(); s.stage.Sleep(pollInterval) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// find returns the first supervisor that matches, or nil.
func (s *server) find(match func(*supervisor) bool) *supervisor {
	if i := slices.IndexFunc(s.supervisors, match); i >= 0 {
		return s.supervisors[i]
	}
	return nil
}

// fail ends the run because of a command. Any goroutine may call it.
func (s *server) fail(message string) {
	s.failure.CompareAndSwap(nil, &message)
	s.stage.Stop()
}

// stopIfFinished ends the run if no command is left. Any goroutine may call it.
func (s *server) stopIfFinished() {
	switch {
	case s.find(func(p *supervisor) bool { return !p.finished.Load() }) != nil:
	case s.find((*supervisor).connected) == nil:
		s.fail("every command exited without connecting; the brokers' addresses are in $" + BootstrapVariable)
	default:
		s.stage.Stop()
	}
}

func (s *server) result(interrupted bool) *Result {
	r := &Result{Interrupted: interrupted, Scenario: s.stage.Scenario()}
	for _, p := range s.supervisors {
		if c := p.childOf(s.stage.Current(p.Name)); c != nil {
			c.stdout.drain()
		}
	}
	if message := s.failure.Load(); message != nil {
		s.stage.Fail(&stage.Failure{Check: CheckCommand, Message: *message})
	}
	failure, notes := s.stage.Verdict(!interrupted)
	if failure == nil && !interrupted {
		failure = s.stage.Idle()
	}
	totals := s.stage.Totals()
	r.Produced, r.Committed = totals.Produced, totals.Committed
	if failure != nil {
		r.Check, r.Message = failure.Check, failure.Message
	}
	if r.Check == CheckCommand {
		notes = s.stage.Findings(false) // the failed checks too, which may explain it
	} else {
		r.Notes = s.stage.Warnings()
	}
	for _, note := range notes {
		r.Notes = append(r.Notes, note.String())
	}
	for _, p := range s.supervisors {
		r.Reports, r.Notes = r.Reports+p.reports.Load(), append(r.Notes, p.notes()...)
	}
	return r
}

// close stops the commands before it breaks their connections, so that they log no errors.
func (s *server) close() {
	var stopping sync.WaitGroup
	for _, p := range s.supervisors {
		stopping.Go(p.close)
	}
	stopping.Wait()
	for _, p := range s.supervisors {
		p.ports.close()
	}
	s.stage.Close()
	s.relays.Wait()
}
