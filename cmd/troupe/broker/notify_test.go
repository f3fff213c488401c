package broker

import (
	"log/slog"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"troupe/actors"
	"troupe/cmd/troupe/metrics"
	"troupe/wal/directory"
)

// listener plays systemd's side of the notify socket.
type listener struct {
	*net.UnixConn
	name string
}

func listenForNotes(t *testing.T) listener {
	t.Helper()
	name := filepath.Join(t.TempDir(), "notify")
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: name, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	return listener{socket, name}
}

// until returns all lines received up to and including the first message that contains line, or
// until the time has passed.
func (l listener) until(line string, within time.Duration) (lines []string) {
	_ = l.SetReadDeadline(time.Now().Add(within))
	buffer := make([]byte, 4096)
	for {
		n, err := l.Read(buffer)
		if err != nil {
			return lines
		}
		lines = append(lines, strings.Split(string(buffer[:n]), "\n")...)
		if strings.Contains("\n"+string(buffer[:n])+"\n", "\n"+line+"\n") {
			return lines
		}
	}
}

// TestNotify checks the messages to systemd from a broker's startup to its shutdown.
func TestNotify(t *testing.T) {
	systemd := listenForNotes(t)
	environment := map[string]string{"NOTIFY_SOCKET": systemd.name}
	n := newNotifier(func(name string) string { return environment[name] }, slog.New(slog.DiscardHandler))
	s := &httpServer{metrics: metrics.New("test", 1)}
	s.wait(openingData)
	n.begin(s)
	for _, reason := range []string{openingData, "still opening 2 of 7 partitions on this broker"} {
		s.wait(reason)
		if lines := systemd.until("STATUS="+reason, time.Minute); len(lines) == 0 || strings.Contains(strings.Join(lines, " "), "READY=1") {
			t.Fatalf("while %s: %q", reason, lines)
		}
	}
	s.wait("")
	if lines := systemd.until("READY=1", time.Minute); len(lines) == 0 || lines[len(lines)-1] != "READY=1" {
		t.Errorf("ready: %q", lines)
	}
	n.stopping(time.Minute)
	if lines := systemd.until("STOPPING=1", time.Minute); len(lines) != 3 || lines[2] != "EXTEND_TIMEOUT_USEC=60000000" {
		t.Errorf("at the end: %q", lines)
	}
}

func TestStartupEndsDespiteLaggingReplicas(t *testing.T) {
	systemd := listenForNotes(t)
	environment := map[string]string{"NOTIFY_SOCKET": systemd.name}
	n := newNotifier(func(name string) string { return environment[name] }, slog.New(slog.DiscardHandler))
	n.syncWait = time.Nanosecond
	s := &httpServer{}
	s.wait(openingData)
	n.begin(s)
	defer n.stopping(0)
	for _, reason := range []string{openingData, "1 partition on other brokers not in sync"} {
		s.wait(reason)
		if lines := systemd.until("STATUS="+reason, time.Minute); slices.Contains(lines, "READY=1") {
			t.Fatalf("before it serves clients: %q", lines)
		}
	}
	s.serving.Store(true)
	if lines := systemd.until("READY=1", 20*time.Second); !slices.Contains(lines, "READY=1") {
		t.Errorf("while it serves clients: %q", lines)
	}
}

// gate defers work while it is closed.
type gate struct {
	mu   sync.Mutex
	shut bool
	held []func()
}

// holds defers work if the gate is closed, and reports whether it did.
func (g *gate) holds(work func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.shut {
		g.held = append(g.held, work)
	}
	return g.shut
}

func (g *gate) set(shut bool) {
	g.mu.Lock()
	g.shut = shut
	held := g.held
	g.held = nil
	g.mu.Unlock()
	for _, work := range held {
		go work()
	}
}

// gatedCrew runs actors, and gatedPool their disk jobs, unless their gates are closed.
type dispatcher interface {
	Schedule(run func())
	Throughput() int
}

type gatedCrew struct {
	dispatcher
	gate
}

func (c *gatedCrew) Schedule(run func()) {
	if !c.holds(run) {
		c.dispatcher.Schedule(run)
	}
}

type gatedPool struct {
	actors.Pool
	gate
}

func (p *gatedPool) Run(kind actors.Work, job func()) {
	if !p.holds(job) {
		p.Pool.Run(kind, job)
	}
}

// TestWatchdog checks that the watchdog is fed while the disk hangs, but not while the actors do.
func TestWatchdog(t *testing.T) {
	directory, err := directory.OpenDirectory(t.TempDir(), directory.Options{Random: rand.New(rand.NewPCG(1, 2))})
	if err != nil {
		t.Fatal(err)
	}
	seams, release := actors.RealSeams(directory, 2, nil)
	defer release()
	crew, pool := &gatedCrew{dispatcher: seams.Dispatcher}, &gatedPool{Pool: seams.Pool}
	seams.Dispatcher, seams.Pool = crew, pool
	node, err := actors.NewNode(actors.Options{
		Seams:   seams,
		Cluster: 1, Node: directory.Identity().Node, Bootstrap: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := withTimeout(time.Minute, node.Shutdown); err != nil {
			t.Error(err)
		}
		directory.Close()
	}()

	systemd := listenForNotes(t)
	environment := map[string]string{"NOTIFY_SOCKET": systemd.name, "WATCHDOG_USEC": "400000"}
	n := newNotifier(func(name string) string { return environment[name] }, slog.New(slog.DiscardHandler))
	s := &httpServer{metrics: metrics.New("test", 1)}
	s.node.Store(node)
	n.begin(s)
	defer n.stopping(0)
	pool.set(true)
	for range 10 { // each after a quarter of the watchdog's time
		if lines := systemd.until("WATCHDOG=1", time.Minute); len(lines) == 0 {
			t.Fatal("the watchdog hears nothing while the disk hangs")
		}
	}
	pool.set(false)
	crew.set(true)
	if lines := systemd.until("nothing", time.Second); len(lines) > 1 { // one message may have been in flight
		t.Errorf("the watchdog hears %q while no actor runs", lines)
	}
	crew.set(false)
	if lines := systemd.until("WATCHDOG=1", time.Minute); len(lines) == 0 {
		t.Error("the watchdog hears nothing though actors run again")
	}
}
