package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os/exec"
	"sync"
	"time"

	"troupe/cmd/internal/launch"
	"troupe/gateway/tools/task"
)

// The steady load is 10 records of 100 bytes per second and client.
const (
	steadyInterval = 200 * time.Millisecond
	steadyRecords  = 2
	steadyBytes    = 100
)

// session is the runner's connection to one client program.
type session struct {
	client
	// commands is written to the program in order. A send is queued while mu is held, so the program
	// gets keys in increasing order.
	commands chan string
	// onEvent handles a line of the program's output. By default it adds the line to history.
	onEvent func(line string) error
	// restart starts the program again after it has died. The history continues.
	restart func(context.Context) error

	mu      sync.Mutex
	history history
	steady  bool     // The steady load is on.
	failure *outcome // It is set once the client has died or stalled, which ends its scenario.
	// Sends use the producers from firstProducer on, and the steady load uses steadyProducers of them.
	firstProducer, steadyProducers int
}

// maxQueuedCommands holds the largest burst and an hour of steady load for a blocked client.
const maxQueuedCommands = 1 << 16

func newSession(c client) *session {
	s := &session{client: c, steadyProducers: 1, commands: make(chan string, maxQueuedCommands), history: history{
		deliveredFrom: map[int]int{},
	}}
	s.onEvent = func(line string) error { return inspect(s, func(h *history) error { return h.apply(line) }) }
	return s
}

// start runs the client program and returns a function that kills it.
func (s *session) start(ctx context.Context, argv []string, logFile string) (stop func(), err error) {
	cmd := exec.Command(argv[0], argv[1:]...)
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	events, stdout := io.Pipe()
	cmd.Stdout = stdout
	p, err := launch.Start(cmd, logFile)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	tasks.Go(func() { s.writeCommands(ctx, stdin) })
	tasks.Go(func() { s.sendSteadily(ctx) })
	tasks.Go(func() { s.readEvents(events) })
	tasks.Go(func() {
		<-p.Exited()
		events.Close()
		if ctx.Err() == nil {
			s.fail(died, fmt.Sprintf("%v; see %s", cmd.ProcessState, logFile))
		}
	})
	return func() {
		cancel()
		p.Kill()
		tasks.Wait()
	}, nil
}

func (s *session) writeCommands(ctx context.Context, w io.Writer) {
	for {
		select {
		case command := <-s.commands:
			if _, err := fmt.Fprintln(w, command); err != nil {
				return // The program has exited.
			}
		case <-ctx.Done():
			return
		}
	}
}

func (s *session) readEvents(r io.Reader) {
	for lines := bufio.NewScanner(r); lines.Scan(); {
		if err := s.onEvent(lines.Text()); err != nil {
			s.fail(misread, err.Error())
		}
	}
	_, _ = io.Copy(io.Discard, r) // After an overlong line, keep the program from blocking.
}

func (s *session) sendSteadily(ctx context.Context) {
	for task.Sleep(ctx, steadyInterval) == nil {
		s.mu.Lock()
		if s.steady {
			s.sendLocked(s.steadyProducers, steadyRecords, steadyBytes)
		}
		s.mu.Unlock()
	}
}

func (s *session) setSteady(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.steady = on
}

// setProducers selects the producers of the steady load.
func (s *session) setProducers(first, count int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.firstProducer, s.steadyProducers = first, count
}

// join starts the group's consumers.
func (s *session) join() {
	for member := range groupSize {
		s.command(fmt.Sprintf("join %d", member))
	}
}

// send queues count records of the given size, which several producers send in turn.
func (s *session) send(producers, count, size int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sendLocked(producers, count, size)
}

func (s *session) sendLocked(producers, count, size int) {
	for i := 0; i < count && s.failure == nil; i++ {
		producer := s.firstProducer + i%producers
		s.commandLocked(fmt.Sprintf("send %d %d %d", producer, len(s.history.sends), size))
		s.history.sends = append(s.history.sends, send{producer: producer})
	}
}

func (s *session) command(line string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.commandLocked(line)
}

func (s *session) commandLocked(line string) {
	select {
	case s.commands <- line:
	default:
		s.failure = &outcome{stalled, fmt.Sprintf("the client has not read %d commands", len(s.commands))}
	}
}

// update calls f with exclusive access to the history.
func (s *session) update(f func(*history)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(&s.history)
}

// inspect returns the result of f, which has exclusive access to the session's history.
func inspect[T any](s *session, f func(*history) T) (result T) {
	s.update(func(h *history) { result = f(h) })
	return result
}

// fail records the client's first failure.
func (s *session) fail(v verdict, detail string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure == nil {
		s.failure = &outcome{v, detail}
	}
}

// forgetFailure clears the failure of a program that has been stopped, and its unread commands.
func (s *session) forgetFailure() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure, s.commands = nil, make(chan string, maxQueuedCommands)
}

// failed returns the client's failure, or nil.
func (s *session) failed() *outcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failure
}

// await polls until condition returns nil or the client has failed. If that takes longer than the
// timeout, the client has stalled.
func (s *session) await(ctx context.Context, timeout time.Duration, step string, condition func() error) {
	err := retry(ctx, timeout, func(context.Context) error {
		if s.failed() != nil {
			return nil
		}
		return condition()
	})
	if err != nil {
		s.fail(stalled, fmt.Sprintf("%s: %v", step, err))
	}
}
