package acceptance

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// mistakes returns a module with the tests in testdata.
func mistakes(t *testing.T) module {
	m := emptyModule(t)
	m.write("sub/mistakes_test.go", m.read("testdata/mistakes_test.go"))
	m.write("sub/network_test.go", m.read("testdata/network_test.go"))
	m.succeed("go mod init example.com/mistakes")
	m.fail("troupe-sim test ./sub", "cannot build", "troupe-sim init")
	m.succeed("troupe-sim init")
	return m
}

func TestMistakesHaveClearMessages(t *testing.T) {
	m := mistakes(t)
	m.fail("troupe-sim test ./nowhere", "nowhere")
	m.fail("troupe-sim test ./sub -run Nothing", "no test matches -run Nothing")
	m.fail("troupe-sim test ./sub -run Ordinary", "do not call simtest.Run")
	out := m.fail("troupe-sim test ./sub -run 'ProcessID|Runtime' --seeds 2 --check-determinism",
		"TestProcessID, seed 1 is not deterministic")
	if strings.Contains(out, "TestRuntime, seed") || strings.Contains(out, "--- FAIL") {
		t.Errorf("the runtime is not deterministic:\n%s", out)
	}
	m.write("sub/broken_test.go", "package mistakes\n\nvar n int = missing\n")
	m.fail("troupe-sim test ./...", "cannot build the tests of example.com/mistakes/sub", "undefined: missing")
}

func TestMistakesCannotReachTheRealNetwork(t *testing.T) {
	results := mistakes(t).results("./sub -run Network --seed 1", 1)
	const dial, lookup = "app tried to dial tcp4 127.0.0.1:", "app tried to look up kafka.test."
	for test, want := range map[string]string{
		"dial": dial, "localhost": dial, "retry": dial, "fatal": dial, "shutdown": dial,
		"udp": "dial udp 127.0.0.1:", "listen": "listen on tcp 127.0.0.1:0", "packets": "listen on udp 127.0.0.1:0",
		"name": lookup, "host": lookup, "cname": lookup, "srv": lookup, "mx": lookup, "ns": lookup, "txt": lookup,
		"address": "look up 127.0.0.1",
	} {
		runs := results["TestNetwork/"+test]
		if len(runs) != 1 || runs[0].Check != "real-network" || !runs[0].Exact ||
			!strings.Contains(runs[0].Violation, want) || !strings.Contains(runs[0].Violation, "network_test.go") {
			t.Errorf("%s: got %+v; want %q and the caller's stack", test, runs, want)
		}
	}
	if runs := results["TestNetworkOptOut"]; len(runs) != 1 || runs[0].Check != "" {
		t.Errorf("with the opt-out: %+v", runs)
	}
}

func TestOnlyARunningProcessCanFail(t *testing.T) {
	results := mistakes(t).results("./sub -run Fatal --seed 1", 1)
	for test, runs := range results {
		if failed := runs[0].Check != ""; failed != strings.Contains(test, "isolate") || len(results) != 6 {
			t.Errorf("%s, one of %d tests: %+v", test, len(results), runs[0])
		}
	}
}

func TestPlainGoTestSkipsWhatItCannotRun(t *testing.T) {
	m := mistakes(t)
	if out := m.succeed("TROUPE_SIM_SEED=1 go test -vet=off -v ./sub -run Runtime"); !strings.Contains(out, "--- SKIP") {
		t.Error(out)
	}
}

func TestPrintedReplayCommandWorks(t *testing.T) {
	m := mistakes(t)
	out := m.fail("troupe-sim test ./sub -run Quoting", "replays exactly")
	replay := regexp.MustCompile(`(?m)^\s*replay\s+(troupe-sim .*)\n.*hash, (\w+)`).FindStringSubmatch(out)
	if replay == nil {
		t.Fatalf("no replay command in:\n%s", out)
	}
	m.fail(replay[1], "always fails", replay[2])
}

// All processes of the test hold the write end of a FIFO, so its reader sees when the last has ended.
func TestInterruptLeavesNothingBehind(t *testing.T) {
	m := mistakes(t)
	fifo, temp := filepath.Join(m.dir, "fifo"), t.TempDir()
	m.check(syscall.Mkfifo(fifo, 0o600))
	keep, err := os.OpenFile(fifo, os.O_RDWR, 0)
	m.check(err)
	defer keep.Close()
	reader, err := os.Open(fifo)
	m.check(err)
	defer reader.Close()

	var out strings.Builder
	cmd := m.command("exec troupe-sim test ./sub -run Spins --stall 1m")
	cmd.Env, cmd.Stdout, cmd.Stderr = append(cmd.Env, "FIFO="+fifo, "TMPDIR="+temp), &out, &out
	m.check(cmd.Start())
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait(); keep.Close() }()
	if _, err := bufio.NewReader(reader).ReadString('\n'); err != nil {
		t.Fatalf("the run did not start: %v\n%s", <-exited, &out)
	}
	m.check(cmd.Process.Signal(os.Interrupt))
	if err := <-exited; err == nil || !strings.Contains(out.String(), "interrupted") {
		t.Errorf("troupe-sim ended with %v:\n%s", err, &out)
	}
	m.check(reader.SetReadDeadline(time.Now().Add(time.Minute)))
	if _, err := io.ReadAll(reader); err != nil {
		t.Errorf("a process of the test is still running: %v", err)
	}
	if left, _ := os.ReadDir(temp); len(left) > 0 {
		t.Errorf("temporary files remain: %v", left)
	}
}
