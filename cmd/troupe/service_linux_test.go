package main

import (
	"bufio"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
)

// unitValues returns the space-separated values of a directive in the packaged systemd unit.
func unitValues(t *testing.T, directive string) (values []string) {
	t.Helper()
	unit, err := os.ReadFile("../dev/packages/system/troupe.service")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(unit)) {
		if value, ok := strings.CutPrefix(line, directive+"="); ok {
			values = append(values, strings.Fields(value)...)
		}
	}
	return values
}

// The watchdog's SIGABRT ends the process the same way as a panic. The unit must restart the broker
// after it, and not after a usage error.
func TestUnitRestartsAfterCrash(t *testing.T) {
	for _, variable := range unitValues(t, "Environment") {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	final := unitValues(t, "RestartPreventExitStatus")
	if !slices.Equal(final, []string{strconv.Itoa(cli.ExitUsage)}) || !slices.Equal(unitValues(t, "LimitCORE"), []string{"0"}) {
		t.Fatalf("RestartPreventExitStatus=%v, LimitCORE=%v", final, unitValues(t, "LimitCORE"))
	}
	broker, output := foreground(t, nil, "serve", "--gateway", "127.0.0.1:0", "--data", t.TempDir())
	if err := unix.Prlimit(broker.Process.Pid, unix.RLIMIT_CORE, &unix.Rlimit{}, nil); err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(output); lines.Scan() && !strings.Contains(lines.Text(), `"msg":"ready"`); {
	}
	if err := broker.Process.Signal(syscall.SIGABRT); err != nil {
		t.Fatal(err)
	}
	_, _ = io.Copy(io.Discard, output)
	_ = broker.Wait()
	if status := broker.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != syscall.SIGABRT {
		t.Errorf("the broker ended with %v, want SIGABRT", broker.ProcessState)
	}
}

// On a full disk the broker is not ready, but `systemctl start` must return.
func TestStartCompletesOnFullDisk(t *testing.T) {
	directory := t.TempDir()
	p := brokerAt(t, directory, "127.0.0.1:0")
	must(t, "", "topic", "create", "pets", "--broker", p.Gateway)
	p.Kill()
	until := systemd(t)
	p = processAt(t, directory, "127.0.0.1:0", "--http", "127.0.0.1:0", "--set", "data.reserve_bytes=1000000GiB")
	if p == nil {
		t.FailNow()
	}
	until("READY=1")
	await(t, p.Gateway, "unready", func(*client.Client) (bool, error) {
		status, body := get(t, p.HTTP, "/readyz")
		return status == http.StatusServiceUnavailable && strings.Contains(body, "disk"), nil
	})
	must(t, "", "topic", "delete", "pets", "--broker", p.Gateway)
}

func TestVersionFlag(t *testing.T) {
	for _, output := range []string{"table", "json"} {
		if got, want := must(t, "", "--version", "--output", output), must(t, "", "version", "--output", output); got != want {
			t.Errorf("--version printed %q, want %q", got, want)
		}
	}
	if got := must(t, ""); !strings.Contains(got, "Available Commands") {
		t.Errorf("without arguments: %q", got)
	}
}

// A broker with an unrelated variable starts and warns. Its copy can be verified without write access.
func TestUnrelatedVariableAndReadOnlyLogs(t *testing.T) {
	t.Setenv("TROUPE_VERSION", "1")
	directory := t.TempDir()
	p := brokerAt(t, directory, "127.0.0.1:0")
	must(t, "", "topic", "create", "pets", "--broker", p.Gateway)
	must(t, "cat\n", "produce", "pets", "--broker", p.Gateway)
	if err := p.Drain(); err != nil {
		t.Fatal(err)
	}
	log, err := os.ReadFile(filepath.Join(directory, "broker.log"))
	if err != nil || !regexp.MustCompile(`"WARN".*TROUPE_VERSION`).Match(log) {
		t.Errorf("no warning in the log (%v):\n%s", err, log)
	}

	data := filepath.Join(directory, "data")
	chmod := func(mode, path string) {
		if output, err := exec.Command("chmod", "-R", mode, path).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
	}
	var user *syscall.Credential
	if os.Geteuid() == 0 { // root ignores file modes
		user = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	defer chmod("u+w", data)
	for _, lockFile := range []bool{true, false} {
		if !lockFile {
			chmod("u+w", data)
			if err := os.Remove(filepath.Join(data, "lock")); err != nil {
				t.Fatal(err)
			}
		}
		chmod("a+rX", filepath.Dir(directory))
		chmod("a-w", data)
		for _, verb := range []string{"verify", "dump"} {
			command, from := foreground(t, user, "log", verb, data)
			output, _ := io.ReadAll(from)
			if err := command.Wait(); err != nil || !strings.Contains(string(output), "pets/0") {
				t.Errorf("log %s, lock file %v: %v\n%s", verb, lockFile, err, output)
			}
		}
	}
}
