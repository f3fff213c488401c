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
	"os/exec"
	"syscall"
	"time"

	"troupe/cmd/troupe/terminal"
)

// Process is a broker in a process of its own, so that it can be killed the way power fails: without a word.
type Process struct {
	command *exec.Cmd
	ReadyEvent
	Exited  chan struct{} // closed when it is gone
	Outcome error         // of the exit; to be read after Exited
}

// ReadyEvent is what a broker logs once it serves: where it is found, above all.
type ReadyEvent struct {
	Msg                               string
	Gateway, Peer, Gossip, HTTP, Data string
	Kafka, Node                       string
}

// StartTimeout bounds how long a broker may take from its start, recovery included, until it is ready, where the context has no deadline.
const StartTimeout = 30 * time.Second

// StartProcess runs `troupe serve` with this binary and returns when it is ready for clients. Its log is appended to the
// file named. The gateway may end in port 0 for a free one; the ports for other brokers are free ones unless more says where
// they are.
func StartProcess(ctx context.Context, data, gateway, log string, more ...string) (*Process, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	line := []string{"serve", "--data", data, "--gateway", gateway, "--peer", "127.0.0.1:0", "--gossip", "127.0.0.1:0", "--http", "", "--kafka", ""}
	p := &Process{command: exec.Command(self, append(line, more...)...), Exited: make(chan struct{})}
	p.command.SysProcAttr = ChildAttributes()
	problems, err := p.command.StderrPipe()
	if err != nil {
		return nil, err
	}
	file, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	if err := p.command.Start(); err != nil {
		file.Close()
		return nil, err
	}
	ready := make(chan ReadyEvent, 1)
	tail := make(chan []byte, 1)
	go func() {
		tail <- Follow(problems, file, ready)
		p.Outcome = errors.Join(p.command.Wait(), file.Close())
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
func withDeadline(ctx context.Context, within time.Duration) (context.Context, context.CancelFunc) {
	if _, has := ctx.Deadline(); has {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, within)
}

// Follow copies a broker's log to a file, tells once it is ready, and returns the last line.
func Follow(problems io.Reader, file io.Writer, ready chan<- ReadyEvent) (last []byte) {
	lines := bufio.NewReader(problems)
	for {
		line, err := lines.ReadBytes('\n')
		if len(line) > 0 {
			last = line
			_, _ = file.Write(line) // a log that cannot be kept is no reason to stop the broker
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

// PID names the process to the operating system.
func (p *Process) PID() int { return p.command.Process.Pid }

// ended tells that the process is gone.
func (p *Process) ended() bool {
	select {
	case <-p.Exited:
		return true
	default:
		return false
	}
}

// Kill is kill -9: the process gets no chance to finish anything. It returns when the process is gone.
func (p *Process) Kill() {
	_ = p.command.Process.Kill() // an error means that it is gone already
	<-p.Exited
}

// Drain asks the broker to stop in order, and returns when it has.
func (p *Process) Drain() error {
	if err := p.command.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-p.Exited
	return p.Outcome
}
