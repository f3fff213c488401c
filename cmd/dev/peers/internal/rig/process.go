package rig

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"troupe/cmd/internal/launch"
	"troupe/gateway/tools/task"
)

// Server is a broker process.
type Server struct{ *launch.Process }

// PID returns the process ID.
func (s *Server) PID() int { return s.Cmd.Process.Pid }

// StartTimeout is how long a server may take to listen.
const StartTimeout = 60 * time.Second

// StartServer runs cmd with its output in directory, and waits until it listens at address.
func StartServer(ctx context.Context, directory, address string, cmd *exec.Cmd) (*Server, error) {
	p, err := launch.Start(cmd, filepath.Join(directory, "server.log"))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, StartTimeout)
	defer cancel()
	if err := p.AwaitListening(ctx, address); err != nil {
		p.Stop()
		return nil, err
	}
	return &Server{p}, nil
}

// startBroker prepares and starts broker i of a cluster. Its log goes beside its data directory.
func startBroker(ctx context.Context, sys launch.System, brokers []launch.Broker, i int) (*Server, error) {
	if err := sys.Prepare(ctx, brokers, i); err != nil {
		return nil, err
	}
	b := brokers[i]
	return StartServer(ctx, filepath.Dir(b.Data), cmp.Or(b.Kafka, b.Native), sys.Command(brokers, i))
}

// Run runs a command to its end and returns its output, which it also saves in file.
func Run(ctx context.Context, file, name string, arguments ...string) (stdout, stderr string, err error) {
	return runWithInput(ctx, nil, file, name, arguments...)
}

// runWithInput is run with standard input.
func runWithInput(ctx context.Context, in io.Reader, file, name string, arguments ...string) (stdout, stderr string, err error) {
	command := exec.CommandContext(ctx, name, arguments...)
	command.Stdin = in
	var out, problems bytes.Buffer
	command.Stdout, command.Stderr = &out, &problems
	err = command.Run()
	kept := os.WriteFile(file, append(out.Bytes(), problems.Bytes()...), 0o644)
	if err != nil {
		return out.String(), problems.String(), fmt.Errorf("%s %s: %w: %s", filepath.Base(name), strings.Join(arguments[:min(2, len(arguments))], " "), err,
			LastLine(problems.String()+out.String()))
	}
	return out.String(), problems.String(), kept
}

// LastLine returns the last line of a program's output, which usually names the error.
func LastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return lines[len(lines)-1]
}

// SettleTimeout limits each wait for a cluster or a bucket to settle.
const SettleTimeout = 5 * time.Minute

// Await calls check until it returns nil, for up to SettleTimeout.
func Await(ctx context.Context, what string, check func() error) error {
	return AwaitFor(ctx, SettleTimeout, what, check)
}

// AwaitFor is Await with another limit.
func AwaitFor(ctx context.Context, limit time.Duration, what string, check func() error) error {
	for began := time.Now(); ; {
		err := check()
		switch {
		case err == nil:
			return nil
		case time.Since(began) > limit:
			return fmt.Errorf("%s: after %v: %w", what, limit, err)
		case task.Sleep(ctx, 250*time.Millisecond) != nil:
			return fmt.Errorf("%s: %w", what, errors.Join(ctx.Err(), err))
		}
	}
}
