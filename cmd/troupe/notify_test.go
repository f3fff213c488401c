package main

import (
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"troupe/simulation/testenv"
)

// TestServeNotifies starts a broker as systemd does, on data left by kill -9, and stops it.
func TestServeNotifies(t *testing.T) {
	testenv.Long(t)
	directory := t.TempDir()
	p := brokerAt(t, directory, "127.0.0.1:0")
	must(t, "", "topic", "create", "pets", "--broker", p.Gateway)
	must(t, "cat\ndog\n", "produce", "pets", "--broker", p.Gateway)
	p.Kill()

	until := systemd(t)
	t.Setenv("WATCHDOG_USEC", "2000000")
	p = processAt(t, directory, "127.0.0.1:0", "--http", "127.0.0.1:0")
	if p == nil {
		t.FailNow()
	}
	// a watchdog message may come first
	if output := until("READY=1"); !slices.Contains(output, "STATUS=the broker is opening its data directory") {
		t.Errorf("heard %q before it was ready", output)
	}
	resp, err := http.Get("http://" + p.HTTP + "/readyz")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Errorf("systemd takes it for ready, and /readyz says %s", resp.Status)
	}
	until("WATCHDOG=1")
	if err := p.Drain(); err != nil {
		t.Error(err)
	}
	until("STOPPING=1")
}

// systemd listens for the notifications of brokers that the test starts from now on. The returned
// function waits for a line with a given prefix, and returns all lines received.
func systemd(t *testing.T) (until func(line string) []string) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "notify")
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: name, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	_ = socket.SetReadDeadline(time.Now().Add(time.Minute))
	t.Setenv("NOTIFY_SOCKET", name)
	return func(line string) (output []string) {
		t.Helper()
		buffer := make([]byte, 4096)
		for !slices.ContainsFunc(output, func(s string) bool { return strings.HasPrefix(s, line) }) {
			n, err := socket.Read(buffer)
			if err != nil {
				t.Fatalf("%v; heard %q, want %s", err, output, line)
			}
			output = append(output, strings.Split(string(buffer[:n]), "\n")...)
		}
		return output
	}
}

// TestServeNotifiesOfDamage starts a broker on a damaged log while the other brokers are paused.
// Until they have repaired it, its status says what it is waiting for.
func TestServeNotifiesOfDamage(t *testing.T) {
	testenv.Long(t)
	members := cluster(t, 3)
	at, damaged := members[0].Gateway, members[2]
	must(t, "", "topic", "create", "hurt", "--replicas", "3", "--broker", at)
	must(t, "second\n"+strings.Repeat(strings.Repeat("0123456789abcdef", 1000)+"\n", 64), "produce", "hurt", "--broker", at, "--compression", "none")
	must(t, "", "cluster", "status", "--exit-when-healthy", "--brokers", "3", "--interval", "50ms", "--broker", at)
	if err := damaged.Drain(); err != nil {
		t.Fatal(err)
	}
	flip(t, filepath.Join(damaged.directory, "data"), "second")
	// Without these files, the start reads the segment that the stop has closed.
	terms, _ := filepath.Glob(filepath.Join(damaged.directory, "data", "replicas", "*", "terms"))
	for _, path := range terms {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}

	signalPeers := func(signal syscall.Signal) {
		for _, m := range members[:2] {
			if err := syscall.Kill(m.PID(), signal); err != nil {
				t.Fatal(err)
			}
		}
	}
	signalPeers(syscall.SIGSTOP) // a repair can otherwise end between two status reports
	until := systemd(t)
	damaged.restart(t, "--join", members[0].Gossip)
	for waits := false; !waits; {
		output := until("STATUS=")
		if slices.Contains(output, "READY=1") {
			t.Fatalf("before the repair, systemd heard %q", output)
		}
		waits = strings.Contains(strings.Join(output, "\n"), "on this broker not yet in sync since startup, including ")
	}
	signalPeers(syscall.SIGCONT)
	until("READY=1")
	log, err := os.ReadFile(filepath.Join(damaged.directory, "broker.log"))
	if !strings.Contains(string(log), `"partition recovered","partition":"hurt/0"`) {
		t.Errorf("the broker is ready, but its log reports no repair (read error: %v)", err)
	}
	if got := must(t, "", "consume", "hurt", "-n", "1", "--broker", damaged.Gateway); got != "second\n" {
		t.Errorf("it reads %q", got)
	}
}
