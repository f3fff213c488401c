package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"troupe/cmd/internal/launch"
)

// server is a broker process.
type server struct{ *launch.Process }

func (s *server) pid() int { return s.Cmd.Process.Pid }

// startTimeout is how long a server may take to listen.
const startTimeout = 60 * time.Second

// startServer runs cmd with its output in directory, and waits until it listens at address.
func startServer(ctx context.Context, directory, address string, cmd *exec.Cmd) (*server, error) {
	p, err := launch.Start(cmd, filepath.Join(directory, "server.log"))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := p.AwaitListening(ctx, address); err != nil {
		p.Stop()
		return nil, err
	}
	return &server{p}, nil
}

// startBroker prepares and starts broker i of a cluster. Its log goes beside its data directory.
func startBroker(ctx context.Context, sys launch.System, brokers []launch.Broker, i int) (*server, error) {
	if err := sys.Prepare(ctx, brokers, i); err != nil {
		return nil, err
	}
	b := brokers[i]
	return startServer(ctx, filepath.Dir(b.Data), cmp.Or(b.Kafka, b.Native), sys.Command(brokers, i))
}

// run runs a command to its end and returns its output, which it also saves in file.
func run(ctx context.Context, file, name string, arguments ...string) (stdout, stderr string, err error) {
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
			lastLine(problems.String()+out.String()))
	}
	return out.String(), problems.String(), kept
}

// lastLine returns the last line of a program's output, which usually names the error.
func lastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return lines[len(lines)-1]
}
