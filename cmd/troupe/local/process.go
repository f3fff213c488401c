package local

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"troupe/cmd/internal/launch"
	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/terminal"
)

// Process is a broker in its own process, so that it can be killed abruptly.
type Process struct {
	child *launch.Process
	ReadyEvent
	Exited  chan struct{} // closed when the process has exited
	Outcome error         // the exit error; read it only after Exited is closed
}

// ReadyEvent is the log entry in which a broker reports that it is ready, with its addresses.
type ReadyEvent struct {
	Msg                               string
	Gateway, Peer, Gossip, HTTP, Data string
	Kafka, Registry, Node             string
	REST                              string
}

// StartTimeout limits a broker's startup, including recovery, if the context has no deadline.
const StartTimeout = 30 * time.Second

// StartProcess runs `troupe serve` with this binary and returns when it is ready for clients. Its
// log is appended to the named file. The gateway address may use port 0. The peer and gossip ports
// are free ones unless the arguments in more set them.
func StartProcess(ctx context.Context, data, gateway, log string, more ...string) (*Process, error) {
	return start(ctx, []launch.Broker{{Data: data, Native: gateway, Peer: anyPort, Gossip: anyPort}}, 0, log, more)
}

const anyPort = "127.0.0.1:0"

// ChildAttributes returns the attributes for a child broker. It gets its own process group, so that
// Ctrl-C reaches only this process. On Linux it is killed when this process exits.
func ChildAttributes() *syscall.SysProcAttr { return launch.Attributes(true) }

func start(ctx context.Context, cluster []launch.Broker, i int, log string, flags []string) (*Process, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	file, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	command := launch.Troupe{Binary: self, Flags: flags}.Command(cluster, i)
	// Local brokers share the machine, so they stay small. A later variable or a flag overrides this.
	command.Env = append([]string{"TROUPE_SERVE_SIZING_MEMORY=" + config.SmallSizingMemory}, command.Env...)
	command.Env = append(command.Env, fmt.Sprintf("%s=%d", launch.ParentVariable, os.Getpid()))
	stderr, pipe := io.Pipe()
	command.Stderr, command.SysProcAttr = pipe, ChildAttributes()
	p, began := &Process{Exited: make(chan struct{})}, time.Now()
	if p.child, err = launch.Start(command, log); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	go func() { <-p.child.Exited(); pipe.Close() }()
	ready, tail := make(chan ReadyEvent, 1), make(chan []byte, 1)
	go func() {
		tail <- Follow(stderr, file, ready)
		p.Outcome = errors.Join(p.child.Err, file.Close())
		close(p.Exited)
	}()

	ctx, cancel := withDeadline(ctx, StartTimeout)
	defer cancel()
	select {
	case p.ReadyEvent = <-ready:
		return p, nil
	case last := <-tail:
		<-p.Exited
		return nil, fmt.Errorf("the broker did not start (%v); last log output: %s", p.Outcome, bytes.TrimSpace(last))
	case <-ctx.Done():
		p.Kill()
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return nil, fmt.Errorf("the broker was not ready after %v; see its log at %s",
				time.Since(began).Round(time.Second), log)
		}
		return nil, ctx.Err()
	}
}

// withDeadline gives a context a deadline, unless it has one.
func withDeadline(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if _, has := ctx.Deadline(); has {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, timeout)
}

// Follow copies a broker's log to file, sends the ready event when it appears, and returns the last
// line.
func Follow(stderr io.Reader, file io.Writer, ready chan<- ReadyEvent) (last []byte) {
	lines := bufio.NewReader(stderr)
	for {
		line, err := lines.ReadBytes('\n')
		if len(line) > 0 {
			last = line
			_, _ = file.Write(line) // failing to save the log is no reason to stop the broker
			var event ReadyEvent
			if json.Unmarshal(line, &event) == nil && event.Msg == terminal.ReadyMessage {
				select {
				case ready <- event:
				default:
				}
			}
		}
		if err != nil {
			return last
		}
	}
}

// PID returns the process ID.
func (p *Process) PID() int { return p.child.Cmd.Process.Pid }

// Kill sends SIGKILL and waits for the process to exit.
func (p *Process) Kill() {
	p.child.Kill()
	<-p.Exited
}

// Drain shuts the broker down gracefully and waits for it to exit.
func (p *Process) Drain() error { return p.stop(syscall.SIGTERM) }

func (p *Process) stop(signal syscall.Signal) error {
	p.child.Signal(signal)
	<-p.Exited
	return p.Outcome
}
