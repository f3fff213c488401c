package stage

import (
	"context"
	"fmt"
	"runtime/debug"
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

// A Program is an application that the stage runs as a process.
type Program struct {
	// Name identifies the process in scenarios and timelines.
	Name string
	// Main runs on a new goroutine at every start. When it returns, the process has exited.
	Main func(*Process)
	// Crashes lets the seed draw crashes and stops for the process, and move its partitions. A scenario can do
	// that to any process. The checks expect such a service to work for as long as it runs.
	Crashes bool
	// Supervised restarts the process after it exits.
	Supervised bool
	// Ports is as in hosting.Machine.
	Ports map[int32]int32
	// BeforeCrash, if set, runs on the simulator's goroutine just before a crash takes effect.
	BeforeCrash func(*Process)
}

const (
	// restartDelay is the time between the exit of a supervised process and its next start.
	restartDelay = time.Second
	maxPrograms  = 1000
	maxNameBytes = 200
)

// program is the state of a Program that outlives its processes.
type program struct {
	Program
	machine hosting.Machine
	current *Process // written under Stage.mu
	starts  int
	deaf    int  // the number of faults that drop its responses
	dialed  bool // one of its processes has connected to a broker
}

// A Process is one instance of a Program, from its start until it exits or crashes. Any goroutine
// may call its methods.
type Process struct {
	stage   *Stage
	program *program
	key     string // unique in the run
	ctx     context.Context
	cancel  context.CancelFunc
	retired atomic.Bool

	shutdown        context.Context // derived from ctx
	requestShutdown context.CancelFunc
	interrupted     atomic.Bool  // a crash or a stop has begun
	countdown       atomic.Int64 // effects until an aimed crash, if positive
	cutOff          atomic.Bool  // it ends in this instant, and can have no more effects and write no more bytes
	refused         atomic.Bool  // it has tried an effect since

	// Only the simulator's goroutine uses these.
	observer *appcheck.Process
	conns    []*conn
	ended    bool
	onEnd    func() // schedules the restart; set before interrupted

	mu    sync.Mutex // guards the fields below
	dead  bool       // as ended, and also set when the stage is closed
	dials map[string]int
}

// Add starts a program. An invalid name fails the run.
func (s *Stage) Add(p Program) {
	if err := s.checkName(p.Name); err != nil {
		s.Fail(&Failure{Check: CheckInvalid, Message: err.Error()})
		return
	}
	machine := hosting.Machine{Name: p.Name, Zone: len(s.programs) % s.cluster.Brokers(), Ports: p.Ports}
	added := &program{Program: p, machine: machine}
	s.mu.Lock()
	s.programs = append(s.programs, added)
	s.mu.Unlock()
	s.start(added)
}

func (s *Stage) checkName(name string) error {
	switch err := simulation.CheckProcessName(name); {
	case err != nil:
		return err
	case len(name) > maxNameBytes:
		return fmt.Errorf("invalid process name %q: the limit is %d bytes", name, maxNameBytes)
	case s.find(name) != nil:
		return fmt.Errorf("two processes are named %q; give each its own name", name)
	case len(s.programs) == maxPrograms:
		return fmt.Errorf("cannot start %s: the limit is %d processes", name, maxPrograms)
	}
	return nil
}

func (s *Stage) find(name string) *program {
	if i := slices.IndexFunc(s.programs, func(p *program) bool { return p.Name == name }); i >= 0 {
		return s.programs[i]
	}
	return nil
}

// Current returns the newest instance of a program, or nil. Any goroutine may call it.
func (s *Stage) Current(name string) *Process {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.find(name); p != nil {
		return p.current
	}
	return nil
}

func (s *Stage) start(of *program) {
	of.starts++
	p := &Process{
		stage: s, program: of, key: fmt.Sprintf("%s %d", of.Name, of.starts), observer: s.checker.Start(of.Name),
		dials: map[string]int{},
	}
	p.ctx, p.cancel = context.WithCancel(context.WithValue(context.Background(), stageKey{}, s))
	p.shutdown, p.requestShutdown = context.WithCancel(p.ctx)
	p.observer.Service = of.Crashes
	s.mu.Lock()
	of.current = p
	s.mu.Unlock()
	s.record(timeline.Event{
		Kind: timeline.KindUp, Source: of.Name, What: "start", Detail: fmt.Sprintf("start number %d", of.starts),
	})
	s.bridge.wake(func() { go p.run() })
}

func (p *Process) run() {
	defer func() {
		var failure *Failure
		if reason := recover(); reason != nil {
			failure = Panicked(p.Name(), reason, debug.Stack())
		}
		p.postExit(failure)
	}()
	p.program.Main(p)
}

func (p *Process) postExit(failure *Failure) {
	// The key sorts after those of its connections, so that its last writes come first.
	p.stage.bridge.post(p.key+"~", func() { p.exit(failure) })
}

// exit handles the return of Main. After a crash it does nothing, even for a panic: a real process
// would not have run that code.
func (p *Process) exit(failure *Failure) {
	if p.ended {
		return
	}
	s := p.stage
	p.end()
	s.record(timeline.Event{Kind: timeline.KindExit, Source: p.Name()})
	if p.Interrupted() && !p.retired.Load() {
		if failure != nil { // many programs treat a canceled context like any other fatal error
			headline, _, _ := strings.Cut(failure.Message, "\n")
			s.warn("after it was asked to stop, %s", headline)
		}
		p.observer.ExitForRestart()
		p.onEnd()
		return
	}
	s.Fail(failure)
	if !p.program.Supervised || p.retired.Load() {
		p.observer.Exit()
		return
	}
	p.observer.ExitForRestart()
	s.cluster.After(restartDelay, func() { s.start(p.program) })
}

// Retire declares that the program has finished for good, and that Main is about to return. The checks
// learn of it even if the stage is stopped before that.
func (p *Process) Retire() {
	p.retired.Store(true)
	p.observe(p.observer.Exit)
}

// end closes the process's connections, as its operating system would, and cancels its context.
func (p *Process) end() {
	p.ended = true
	p.markDead()
	p.stage.bridge.flushNotes()
	for len(p.conns) > 0 {
		p.conns[0].release()
	}
	p.stage.bridge.wake(p.cancel)
}

func (p *Process) markDead() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dead = true
}

// observe queues a note unless the process has ended, and reports whether it did.
func (p *Process) observe(f func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.dead {
		p.stage.bridge.note(f)
	}
	return !p.dead
}

// Name returns the name of the program.
func (p *Process) Name() string { return p.program.Name }

// Context returns a context that is canceled when the process ends or the stage is closed.
func (p *Process) Context() context.Context { return p.ctx }

// Effect records an effect outside the cluster. It reports whether the process is still running.
func (p *Process) Effect(what string) bool {
	if p.cutOff.Load() {
		p.refused.Store(true)
		return false
	}
	running := p.observe(func() {
		p.observer.Affected()
		p.stage.record(timeline.Event{Kind: timeline.KindInfo, Source: p.Name(), What: "effect", Detail: what})
	})
	if running {
		p.countEffect(what)
	}
	return running
}

// Processed reports that the process has handled a record. If group is empty, it is inferred. A
// record that does not exist fails the run.
func (p *Process) Processed(group, topic string, partition int32, offset int64) {
	refused := p.refused.Load()
	p.observe(func() {
		p.observer.CutShort = refused
		fmt.Fprintln(p.stage.hash, p.key, topic, partition, offset)
		if err := p.observer.Processed(group, topic, partition, offset); err != nil {
			p.stage.Fail(&Failure{Check: CheckInvalid, Message: err.Error()})
		}
	})
}

// Logf adds a line to the timeline. It does not change the run's hash.
func (p *Process) Logf(format string, arguments ...any) {
	e := timeline.Event{Kind: timeline.KindLog, Source: p.Name(), Detail: fmt.Sprintf(format, arguments...)}
	p.observe(func() { p.stage.cluster.Record(e) })
}
