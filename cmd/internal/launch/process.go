package launch

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

// Process is a running broker or client.
type Process struct {
	// Cmd is the started command. Its ProcessState is valid once Exited is closed.
	Cmd *exec.Cmd
	// Err is the result of Cmd.Wait, once Exited is closed.
	Err error

	logFile string
	exited  chan struct{}
}

// Start starts cmd. Output that cmd does not redirect is appended to a log file.
func Start(cmd *exec.Cmd, logFile string) (*Process, error) {
	log, err := os.OpenFile(logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close() // The child has its own descriptor.
	cmd.Stdout, cmd.Stderr = cmp.Or[io.Writer](cmd.Stdout, log), cmp.Or[io.Writer](cmd.Stderr, log)
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, Attributes(false))
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &Process{Cmd: cmd, logFile: logFile, exited: make(chan struct{})}
	go func() {
		p.Err = cmd.Wait()
		close(p.exited)
	}()
	return p, nil
}

// Exited returns a channel that is closed once the process has exited and its output is copied.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// Running reports whether the process has not exited yet.
func (p *Process) Running() bool {
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

// Signal sends a signal, unless the process has exited.
func (p *Process) Signal(s syscall.Signal) { _ = p.Cmd.Process.Signal(s) }

// Kill sends SIGKILL and waits for the process to exit.
func (p *Process) Kill() {
	p.Signal(syscall.SIGKILL)
	<-p.exited
}

// stopTimeout is how long Stop waits before it kills the process.
const stopTimeout = 15 * time.Second

// Stop sends SIGTERM and waits for the process to exit. It kills a process that takes too long.
func (p *Process) Stop() {
	p.Signal(syscall.SIGTERM)
	select {
	case <-p.exited:
	case <-time.After(stopTimeout):
		p.Kill()
	}
}

// AwaitListening waits until address accepts connections. It fails at once if the process exits.
func (p *Process) AwaitListening(ctx context.Context, address string) error {
	name := filepath.Base(p.Cmd.Path)
	for {
		if conn, err := new(net.Dialer).DialContext(ctx, "tcp", address); err == nil {
			return conn.Close()
		}
		select {
		case <-p.exited:
			return fmt.Errorf("%s exited before listening on %s (%v); see %s", name, address, p.Cmd.ProcessState, p.logFile)
		case <-ctx.Done():
			return fmt.Errorf("%s is not listening on %s: %w", name, address, ctx.Err())
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// Run runs cmd to its end, and includes its output in the error.
func Run(cmd *exec.Cmd) error {
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", filepath.Base(cmd.Path), err, output)
	}
	return nil
}
