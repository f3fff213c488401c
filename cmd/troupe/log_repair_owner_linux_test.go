package main

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/simulation/testenv"
)

// The ID of an unprivileged user that owns nothing else.
const nobody = 65534

// TestRootsRepairLocksNobodyOut checks that another user's broker starts after root has repaired
// its logs. If it may not read a log, it exits immediately with the owner and the remedy.
func TestRootsRepairLocksNobodyOut(t *testing.T) {
	if os.Geteuid() != 0 {
		testenv.Unsupported(t, "only root can run a broker as another user")
	}
	directory := t.TempDir()
	data := filepath.Join(directory, "data")
	for _, path := range []string{filepath.Dir(directory), directory} {
		if err := os.Chmod(path, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(data, 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(data, nobody, nobody); err != nil {
		t.Fatal(err)
	}
	start := func(until string) *exec.Cmd {
		c, from := foreground(t, &syscall.Credential{Uid: nobody, Gid: nobody}, "serve", "--gateway", "127.0.0.1:0", "--data", data)
		lines := bufio.NewScanner(from)
		for lines.Scan() {
			t.Log(lines.Text())
			if strings.Contains(lines.Text(), until) {
				return c
			}
		}
		t.Fatalf("the broker does not say %q", until)
		return nil
	}
	stop := func(c *exec.Cmd) {
		if err := c.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		if err := c.Wait(); err != nil {
			t.Fatal(err)
		}
	}
	stop(start(`"msg":"ready"`))
	must(t, "", "log", "repair", data)
	stop(start(`"msg":"ready"`))
	hardState := filepath.Join(data, "replicas", "t1-p0-r1", "hardstate")
	if err := os.Chown(hardState, 0, 0); err != nil {
		t.Fatal(err)
	}
	c := start(hardState + " is owned by root with mode -rw-------, so nobody cannot use it; run `chown -R nobody " + data + "`")
	c.Wait()
	if c.ProcessState.ExitCode() != cli.ExitFailed {
		t.Errorf("it ended with %v", c.ProcessState)
	}
}
