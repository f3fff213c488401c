package main

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/local"
	"troupe/simulation/testenv"
)

// TestBrokersOutliveTheReader ends the reader of a command's output and log, as Ctrl-C does to
// `tee`. Brokers keep running and shut down gracefully on a signal. A demo without a reader ends
// and leaves nothing behind.
func TestBrokersOutliveTheReader(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	for _, c := range []struct {
		name, until string
		terminated  bool // it ends only on SIGTERM
		code        int
		arguments   []string
	}{
		{"serve", `"msg":"ready"`, true, cli.ExitOK, []string{"serve", "--gateway", "127.0.0.1:0", "--data"}},
		{"dev", "Ctrl-C to stop", true, cli.ExitOK, []string{"dev", "--nodes", "1", "--port", "0", "--data"}},
		{"demo --keep", "Ctrl-C to stop", true, cli.ExitOK, []string{"demo", "--keep", "--passes", "1", "--length", "0"}},
		{"demo", "2. Create", false, cli.ExitFailed, []string{"demo", "--length", "10m"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			temporary := t.TempDir()
			if c.arguments[len(c.arguments)-1] == "--data" {
				c.arguments = append(c.arguments, t.TempDir())
			}
			t.Setenv("TMPDIR", temporary)
			command, from := foreground(t, nil, c.arguments...)
			lines := bufio.NewScanner(from)
			for lines.Scan() && !strings.Contains(lines.Text(), c.until) {
				t.Log(lines.Text())
			}
			from.Close()
			if c.terminated {
				if err := command.Process.Signal(syscall.SIGTERM); err != nil {
					t.Fatal(err)
				}
			}
			if err := command.Wait(); command.ProcessState.ExitCode() != c.code {
				t.Errorf("it ended with %v, want exit %d", err, c.code)
			}
			if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
				t.Errorf("left behind: %v, %v", left, err)
			}
		})
	}
}

// foreground runs a command as a shell does, as another user if one is given, and returns a reader
// of its output and log.
func foreground(t *testing.T, user *syscall.Credential, arguments ...string) (*exec.Cmd, io.ReadCloser) {
	t.Helper()
	from, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer to.Close()
	command := exec.Command("/proc/self/exe", arguments...) // any user may run it by this name
	command.Stdout, command.Stderr = to, to
	command.SysProcAttr = local.ChildAttributes()
	command.SysProcAttr.Credential = user
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		from.Close()
		if command.ProcessState == nil {
			_ = command.Process.Kill()
			_ = command.Wait()
		}
	})
	return command, from
}
