package serve

import (
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"troupe/simulation/internal/stage"
)

const (
	// maxLateFailures is the number of failed exits after the last fault at which a command fails the run.
	maxLateFailures = 3
	// joinTime is how long a command has from its first connection to join its groups.
	joinTime = 5 * time.Second
	// maxLogBytes is the length at which the timeline truncates a line of output.
	maxLogBytes = 500
)

// A supervisor runs one command as a process of the stage. Without Args, it stands for clients that
// run elsewhere.
type supervisor struct {
	Command
	server *server
	ports  ports

	// firstConnection is when any instance first connected, or nil.
	firstConnection atomic.Pointer[time.Time]
	finished        atomic.Bool // it will not run again
	reports         atomic.Int64
	// malformed is the first line that resembles a report but is none.
	malformed              atomic.Pointer[string]
	failures, lateFailures atomic.Int64

	mu sync.Mutex // guards the fields below
	// child belongs to the instance current. It is nil if that has not started.
	child   *child
	current *stage.Process
	crashed *stage.Process // the last instance that was killed
	closed  bool           // no more children start
}

func (s *supervisor) program() stage.Program {
	p := stage.Program{Name: s.Name, Ports: s.ports.advertised(), Main: s.run, BeforeCrash: s.crash}
	if s.Args == nil {
		p.Main = func(p *stage.Process) { <-p.Context().Done() }
	} else if !s.Job {
		p.Crashes, p.Supervised = true, true
	}
	return p
}

// handle serves a connection. A line that the command wrote before a request reaches the checks
// before that request does.
func (s *supervisor) handle(c *net.TCPConn, broker int) {
	s.firstConnection.CompareAndSwap(nil, new(time.Now()))
	p := s.server.stage.Current(s.Name)
	relay(c, p, broker, func() {
		if child := s.childOf(p); child != nil {
			child.stdout.drain()
		}
	})
}

func (s *supervisor) connected() bool { return s.firstConnection.Load() != nil }

// starting reports whether the command may not have joined its groups yet.
func (s *supervisor) starting() bool {
	return !s.finished.Load() && (!s.connected() || time.Since(*s.firstConnection.Load()) < joinTime)
}

func (s *supervisor) childOf(p *stage.Process) *child {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current != p {
		return nil
	}
	return s.child
}

// run runs one instance until it exits.
func (s *supervisor) run(p *stage.Process) {
	c, err := s.start(p)
	if err != nil {
		s.server.fail(fmt.Sprintf("cannot start %s: %v", s.Name, err))
	}
	if c == nil {
		return
	}
	select {
	case <-c.exited:
	case <-p.Shutdown().Done():
		s.terminate(p, c)
	}
	s.mu.Lock()
	killed := s.crashed == p || s.closed
	s.mu.Unlock()
	if !killed {
		c.kill() // what it has left behind
	}
	if !killed && !p.Interrupted() {
		s.exited(p, c.command.ProcessState)
	}
}

// terminate sends SIGTERM to an instance, and waits until it has exited or was killed.
func (s *supervisor) terminate(p *stage.Process, c *child) {
	s.mu.Lock()
	if s.current == p && s.crashed != p && !s.closed {
		c.signal(syscall.SIGTERM)
	}
	s.mu.Unlock()
	<-c.exited
	<-c.stdout.ended // a shell exits before its children do
}

// start returns nil without an error if the instance has already crashed, or the run is over.
func (s *supervisor) start(p *stage.Process) (c *child, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.crashed == p || s.closed {
		return nil, nil
	}
	// Python would otherwise buffer its reports, and lose them in a crash.
	env := append(os.Environ(), BootstrapVariable+"="+s.ports.bootstrap(), ProcessVariable+"="+s.Name, "PYTHONUNBUFFERED=1")
	s.current = p
	s.child, err = startChild(s.Args, env, func(line string) { s.stdout(p, line) }, func(line string) { s.log(p, line) })
	return s.child, err
}

func (s *supervisor) exited(p *stage.Process, state *os.ProcessState) {
	if state.Success() {
		p.Retire()
		s.finished.Store(true)
		s.server.stopIfFinished()
		return
	}
	s.failures.Add(1)
	switch {
	case !s.connected():
		s.server.fail(fmt.Sprintf("%s failed before it connected to a broker: %v", s.Name, state))
	case s.Job:
		s.server.fail(fmt.Sprintf("%s failed: %v", s.Name, state))
	case s.server.healed.Load() && s.lateFailures.Add(1) >= maxLateFailures:
		s.server.fail(fmt.Sprintf("%s failed %d times after the last fault: %v", s.Name, maxLateFailures, state))
	default:
		s.log(p, fmt.Sprintf("(%v; restarting)", state))
	}
}

// crash kills an instance. Its last reports are passed on before it returns, while they still count.
func (s *supervisor) crash(p *stage.Process) {
	s.mu.Lock()
	s.crashed = p
	s.mu.Unlock()
	if c := s.childOf(p); c != nil {
		c.kill()
	}
}

// close stops the running instance, and prevents further ones.
func (s *supervisor) close() {
	s.mu.Lock()
	s.closed = true
	c := s.child
	s.mu.Unlock()
	if c == nil {
		return
	}
	select {
	case <-c.exited:
		c.kill()
	default:
		c.stop()
	}
}

func (s *supervisor) stdout(p *stage.Process, line string) {
	reports := parseReports(line)
	for _, r := range reports {
		s.reports.Add(1)
		p.Processed(r.group, r.topic, r.partition, r.offset)
	}
	if reports != nil || line == "" {
		return
	}
	if strings.HasPrefix(line, reportWord+" ") {
		s.malformed.CompareAndSwap(nil, &line)
	}
	s.log(p, line)
}

func (s *supervisor) log(p *stage.Process, line string) {
	p.Logf("%s", truncate(line))
	// A closed output must not fail the command.
	_, _ = fmt.Fprintf(s.server.config.Output, "%s | %s\n", s.Name, line)
}

func truncate(line string) string {
	if len(line) <= maxLogBytes {
		return line
	}
	return strings.ToValidUTF8(line[:maxLogBytes], "") + "..."
}

// notes returns what a reader of the verdict should know about the command.
func (s *supervisor) notes() (notes []string) {
	if line := s.malformed.Load(); line != nil {
		notes = append(notes, fmt.Sprintf("%s printed %q, which is not a report: the form is "+
			"\"processed TOPIC PARTITION OFFSET [GROUP]\"", s.Name, truncate(*line)))
	}
	if !s.connected() && len(s.server.supervisors) > 1 {
		notes = append(notes, s.Name+" never connected to a broker")
	}
	if n := s.failures.Load(); n > 0 && !s.Job && s.connected() {
		notes = append(notes, fmt.Sprintf("%s exited with an error and was restarted (count: %d)", s.Name, n))
	}
	return notes
}
