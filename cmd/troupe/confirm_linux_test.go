package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// inTerminal runs a command line as an interactive shell does, with input already typed. It returns
// what the terminal shows, and the exit code. $T is this program.
func inTerminal(t *testing.T, broker, line, input string) (string, int) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	outer, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	check(err)
	defer outer.Close()
	check(unix.IoctlSetPointerInt(int(outer.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(int(outer.Fd()), unix.TIOCGPTN)
	check(err)
	inner, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	check(err)
	_, err = outer.WriteString(input)
	check(err)
	self, err := os.Executable()
	check(err)

	shell := exec.CommandContext(t.Context(), "sh", "-mc", line+"; exit $?") // -m turns on job control
	shell.Env = append(os.Environ(), "T="+self, "TROUPE_BROKER="+broker)
	shell.Stdin, shell.Stdout, shell.Stderr = inner, inner, inner
	shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	check(shell.Start())
	check(inner.Close())
	shown, _ := io.ReadAll(outer) // it ends with EIO
	_ = shell.Wait()
	return string(shown), shell.ProcessState.ExitCode()
}

func TestOnlyTypedCommandsAsk(t *testing.T) {
	testenv.Long(t)
	testenv.Need(t, "make")
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1), troupetest.WithTopic("empty", 1))
	c := transactionTest{t, b.Addr()}
	const trim = "$T topic trim orders --before end"
	for _, test := range []struct {
		line, input   string
		asks, deletes bool
	}{
		{trim, "n\n", true, false},
		{trim, "\n", true, false},
		{trim, "\x04", true, false},
		{trim + " 2>/dev/null", "n\n", true, false},
		{trim, "y\n", true, true},
		{"TROUPE_YES=0 " + trim, "n\n", true, false},
		{"$T topic alter orders --set cleanup.policy=compact", "n\n", true, false},
		{"$T topic delete orders", "n\n", true, false},
		{"$T topic delete empty", "n\n", false, false},
		{"$T topic alter orders --set retention.ms=7d", "n\n", false, false},
		{trim + " --dry-run", "n\n", false, false},
		{trim + " --yes", "n\n", false, true},
		{"TROUPE_YES=1 " + trim, "n\n", false, true},
		{trim + " --output json", "n\n", false, true},
		{trim + " </dev/null", "n\n", false, true},
		{trim + " >/dev/null", "n\n", false, true},
		{trim + " | cat", "n\n", false, true},
		{trim + " & wait", "n\n", false, true},
		{"sh " + privateFile(t, "script", []byte(trim+"\n")), "n\n", false, true},
		{"make -f " + privateFile(t, "Makefile", []byte("all:\n\t"+trim+"\n")), "n\n", false, true},
	} {
		c.run("a record\n", "produce orders", cli.ExitOK)
		shown, code := inTerminal(t, b.Addr(), test.line, test.input)
		deleted := must(t, "", "consume", "orders", "--until", "end", "--broker", b.Addr()) == ""
		declined := test.asks && !test.deletes
		if strings.Contains(shown, "[y/N]") != test.asks || deleted != test.deletes || (code != cli.ExitOK) != declined {
			t.Errorf("%+v: exit %d, deleted: %t\n%s", test, code, deleted, shown)
		}
	}
}

func TestLowerOffsetsRetentionAsks(t *testing.T) {
	testenv.Long(t)
	broker := strings.TrimPrefix(startBilling(t), "--broker=")
	for _, c := range []struct {
		minutes string
		asks    bool
	}{{"1", true}, {"60", false}, {"1 --yes", false}} {
		shown, code := inTerminal(t, broker, "$T cluster settings --set offsets.retention.minutes="+c.minutes, "n\n")
		if (code == cli.ExitFailed) != c.asks || strings.Contains(shown, "1 idle group: billing") == (c.minutes == "60") {
			t.Errorf("%s: exit %d\n%s", c.minutes, code, shown)
		}
	}
}

func TestRecordsCannotControlTheTerminal(t *testing.T) {
	testenv.Long(t)
	const value, escaped = "é\x1b]0;x\a\u009b", `é\x1b]0;x\x07\u009b`
	broker := troupetest.Start(t, troupetest.WithTopic("t", 1)).Addr()
	must(t, "k:"+value+"\n", "produce", "t", "--key-delimiter=:", "--broker="+broker)
	for line, want := range map[string]string{
		"consume t -n 1":                        escaped,
		"consume t -n 1 | cat":                  value,
		"consume t -n 1 --format '\x1b[1m%v'":   "\x1b[1m" + escaped,
		"consume t -n 1 --format json --decode": `\u0007\u009b`,
		"topic get t k":                         escaped,
		"topic describe '" + value + "'":        escaped,
		"group describe '" + value + "'":        escaped,
	} {
		if shown, _ := inTerminal(t, broker, "$T "+line, ""); !strings.Contains(shown, want) {
			t.Errorf("%q shows %q, want %q", line, shown, want)
		}
	}
}
