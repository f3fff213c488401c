package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"troupe/cmd/internal/launch"
	"troupe/cmd/troupe/internal/cli"
)

// temporaryBroker is `troupe serve --temporary` as the child of a shell.
type temporaryBroker struct {
	Kafka, Registry, Gateway, Data string
	PID                            int

	parent *exec.Cmd
	output *bufio.Reader
}

// startInShell runs a script in which $0 is the program.
func startInShell(t *testing.T, environment []string, script string, args ...string) *temporaryBroker {
	t.Helper()
	self, err := os.Executable()
	from, to, pipeErr := os.Pipe()
	if err := errors.Join(err, pipeErr, from.SetReadDeadline(time.Now().Add(time.Minute))); err != nil {
		t.Fatal(err)
	}
	b := &temporaryBroker{output: bufio.NewReader(from)}
	b.parent = exec.Command("sh", append([]string{"-c", script, self}, args...)...)
	b.parent.Env, b.parent.Stdout, b.parent.Stderr = append(os.Environ(), environment...), to, os.Stderr
	b.parent.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := errors.Join(b.parent.Start(), to.Close()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = errors.Join(syscall.Kill(-b.parent.Process.Pid, syscall.SIGKILL), b.parent.Wait(), from.Close())
	})
	return b
}

func startTemporary(t *testing.T, environment []string, flags ...string) *temporaryBroker {
	t.Helper()
	b := startInShell(t, environment, `"$0" serve --temporary "$@"; echo "exit $?"`, flags...)
	if line, _ := b.output.ReadBytes('\n'); json.Unmarshal(line, b) != nil || b.Kafka == "" || b.Registry == "" || b.PID <= 0 {
		t.Fatalf("it printed %q", line)
	}
	return b
}

// endWith sends a signal to a process, and returns the rest of the output once the broker has exited.
func (b *temporaryBroker) endWith(t *testing.T, pid int, signal syscall.Signal) string {
	t.Helper()
	killErr := syscall.Kill(pid, signal)
	rest, err := io.ReadAll(b.output)
	if err := errors.Join(killErr, err); err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(rest))
}

func TestTemporaryBrokersCleanUp(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	environment := []string{"TMPDIR=" + parent, "TROUPE_DATA_DIRECTORY=" + filepath.Join(parent, "real"), "TROUPE_CONFIG=/missing"}
	stopped, orphaned := startTemporary(t, environment), startTemporary(t, environment)
	for _, b := range []*temporaryBroker{stopped, orphaned} {
		must(t, "", "topic", "create", "pets", "--broker", b.Gateway)
		if filepath.Dir(b.Data) != parent {
			t.Errorf("its data is in %s", b.Data)
		}
	}
	if rest := stopped.endWith(t, stopped.PID, syscall.SIGTERM); rest != "exit 0" {
		t.Errorf("after SIGTERM: %q", rest)
	}
	orphaned.endWith(t, orphaned.parent.Process.Pid, syscall.SIGKILL)
	if left, err := os.ReadDir(parent); err != nil || len(left) > 0 {
		t.Errorf("they left %v: %v", left, err)
	}
}

func TestTemporaryBrokerCleansUpDespiteRepeatedSignals(t *testing.T) {
	b := startTemporary(t, []string{"TMPDIR=" + t.TempDir()})
	process, err := os.FindProcess(b.PID)
	for err == nil { // until it has exited
		err = process.Signal(syscall.SIGTERM)
	}
	if _, err := os.Stat(b.Data); !os.IsNotExist(err) {
		t.Errorf("it left its directory: %v", err)
	}
}

func TestTemporaryBrokerKeepsAGivenDirectory(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	for _, verb := range []string{"create", "describe"} {
		b := startTemporary(t, nil, "--data", data)
		must(t, "", "topic", verb, "pets", "--broker", b.Gateway)
		b.endWith(t, b.PID, syscall.SIGTERM)
	}
}

func TestTemporaryBrokerAdvertisesTheAddressInAFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "address")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("32768")
	wantExit(t, cli.ExitUsage, "--kafka-advertise-file", "serve", "--temporary", "--kafka-advertise-file", file)
	write("localhost:32768\n")
	b := startTemporary(t, nil, "--kafka-advertise-file", file)
	if b.Kafka != "localhost:32768" {
		t.Errorf("it advertises %s", b.Kafka)
	}
	b.endWith(t, b.PID, syscall.SIGTERM)
}

// The brokers of `troupe dev` rely on this where the kernel has no parent-death signal.
func TestBrokerStopsWithItsParent(t *testing.T) {
	t.Parallel()
	script := launch.ParentVariable + `=$$ "$0" serve --data "$1" --gateway $2 --peer $2 --gossip $2 --http $2 ` +
		`--kafka $2 --registry $2 2>&1; :`
	b := startInShell(t, nil, script, t.TempDir(), "127.0.0.1:0")
	for line := ""; !strings.Contains(line, "memory_limit"); {
		var err error
		if line, err = b.output.ReadString('\n'); err != nil {
			t.Fatal(err)
		}
	}
	if rest := b.endWith(t, b.parent.Process.Pid, syscall.SIGKILL); !strings.Contains(rest, "stopped") {
		t.Errorf("it logged %q", rest)
	}
}

func TestTemporaryBrokerRefusals(t *testing.T) {
	for flags, want := range map[string]string{
		"--kafka 0.0.0.0:0": "add --insecure", "--registry :0": "add --insecure", "--join 127.0.0.1:1": "--join",
		"--kafka-listeners host=0.0.0.0:19092": "add --insecure", "--config troupe.yaml": "--set",
		"--kafka-advertise-file f --kafka-advertise localhost:1": "cannot be used with",
	} {
		wantExit(t, cli.ExitUsage, want, strings.Fields("serve --temporary "+flags)...)
	}
}
