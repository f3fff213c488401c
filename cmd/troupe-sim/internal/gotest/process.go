package gotest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"troupe/cmd/internal/launch"
)

// pipeTimeout limits the wait for the output of a process that has exited. A process that a test
// left behind can keep the pipe open.
const pipeTimeout = 2 * time.Second

// command returns a command that is killed, with all its descendants, when ctx is canceled.
func command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.SysProcAttr = launch.Attributes(true)
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = pipeTimeout
	return cmd
}

// goOutput runs the go command and returns its standard output. Its error includes the command's
// messages.
func goOutput(ctx context.Context, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := command(ctx, "go", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return nil, fmt.Errorf("the go command is not in PATH; install %s from https://go.dev/dl", releases[len(releases)-1])
	case err != nil && stderr.Len() > 0:
		return nil, errors.New(strings.TrimSpace(stderr.String()))
	case err != nil:
		return nil, fmt.Errorf("go %s: %w", args[0], err)
	}
	return out, nil
}

// findToolchain returns the toolchain that the go command selects in the current directory, which
// must be inside a module or workspace.
func findToolchain(ctx context.Context) (toolchain, error) {
	var t toolchain
	out, err := goOutput(ctx, "env", "-json", "GOVERSION", "GOROOT", "GOMODCACHE", "GOMOD", "GOWORK", "GOFLAGS")
	if err != nil {
		return t, err
	}
	if err := json.Unmarshal(out, &t); err != nil {
		return t, fmt.Errorf("cannot read the output of go env: %w", err)
	}
	if t.GOMOD == os.DevNull {
		t.GOMOD = ""
	}
	if t.GOMOD == "" && (t.GOWORK == "" || t.GOWORK == "off") {
		return t, errNoModule
	}
	return t, nil
}

var errNoModule = errors.New("the current directory is not in a Go module; change to your module, " +
	"or create one with `go mod init NAME`")
