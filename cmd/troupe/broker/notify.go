package broker

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"troupe/actors"
)

// notifier tells systemd how the broker is, on the socket that it names in the environment; sd_notify(3) has the words. Where a unit has
// a watchdog, it hears from it as long as the partitions' actors answer: a process in which they no longer do is ended and started anew.
type notifier struct {
	socket   net.Conn      // nil: nobody listens
	watchdog time.Duration // the longest time between two signs of life; 0: any
	end      context.CancelFunc
	telling  sync.WaitGroup
}

const (
	// calmInterval is the time between two looks at a broker that is ready.
	calmInterval = 5 * time.Second
	// extendEvery is the time between two requests for more time to start, and extendBy how much each asks for.
	extendEvery, extendBy = 5 * time.Second, 60 * time.Second
	// watchdogLooks is how often the partitions are asked until the watchdog would bite: one answer is enough.
	watchdogLooks = 4
)

// newNotifier finds out who wants to be told.
func newNotifier(environment func(string) string, log *slog.Logger) *notifier {
	n := &notifier{end: func() {}}
	name := environment("NOTIFY_SOCKET")
	if name == "" {
		return n
	}
	socket, err := net.Dial("unixgram", name)
	if err != nil {
		log.Warn("cannot connect to systemd's notify socket; readiness will not be reported",
			"NOTIFY_SOCKET", name, "error", err)
		return n
	}
	n.socket = socket
	if microseconds, err := strconv.ParseInt(environment("WATCHDOG_USEC"), 10, 64); err == nil {
		n.watchdog = time.Duration(microseconds) * time.Microsecond
	}
	return n
}

// say sends one message. One that nobody takes is lost: the next says more.
func (n *notifier) say(lines ...string) {
	if n.socket != nil && len(lines) > 0 {
		_ = n.socket.SetWriteDeadline(time.Now().Add(time.Second))
		_, _ = n.socket.Write([]byte(strings.Join(lines, "\n")))
	}
}

func extend(by time.Duration) string { return fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", by.Microseconds()) }

// begin tells what /readyz tells, and that the partitions answer, until stopping is called.
func (n *notifier) begin(s *httpServer) {
	if n.socket == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	n.end = cancel
	n.telling.Go(func() { n.tellReady(ctx, s) })
	if n.watchdog > 0 {
		n.telling.Go(func() { n.tellAlive(ctx, s) })
	}
}

func (n *notifier) tellReady(ctx context.Context, s *httpServer) {
	ticker := time.NewTicker(catchUpInterval)
	defer ticker.Stop()
	ready, last := false, ""
	var extended time.Time
	for {
		var lines []string
		reasons := s.reasons()
		if status := cmp.Or(strings.Join(reasons, "; "), s.expected(), "serving clients"); status != last {
			last = status
			lines = append(lines, "STATUS="+status)
		}
		switch {
		case ready:
		case len(reasons) == 0 || needsOperator(s):
			ready = true
			lines = append(lines, "READY=1")
			ticker.Reset(calmInterval)
		case time.Since(extended) >= extendEvery: // however long it takes, it is at work
			extended = time.Now()
			lines = append(lines, extend(extendBy))
		}
		n.say(lines...)
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// needsOperator reports whether startup has gone as far as it can, because the disk is full or the
// broker is fenced. It serves reads, but cannot become ready until an operator acts.
func needsOperator(s *httpServer) bool {
	node := s.node.Load()
	return s.serving.Load() && node != nil && (node.Full() != "" || node.Fenced() != "")
}

func (n *notifier) tellAlive(ctx context.Context, s *httpServer) {
	ticker := time.NewTicker(n.watchdog / watchdogLooks)
	defer ticker.Stop()
	for {
		if node := s.node.Load(); node == nil || actorsAnswer(node, n.watchdog/watchdogLooks) {
			n.say("WATCHDOG=1")
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// actorsAnswer tells whether most partitions say in time how they are. They do so whatever their disks do, which work beside them; and one
// that does not is no reason to stop all others.
func actorsAnswer(node *actors.Node, within time.Duration) bool {
	answered := make(chan actors.Observation, 1)
	giveUp := node.Observe(func(o actors.Observation) { answered <- o })
	defer time.AfterFunc(within, giveUp).Stop()
	seen := <-answered
	return seen.Silent <= len(seen.Partitions)
}

// stopping says that the broker stops in order, and may take so long.
func (n *notifier) stopping(atMost time.Duration) {
	n.end()
	n.telling.Wait()
	n.say("STOPPING=1", "STATUS=the broker is stopping", extend(atMost))
}
