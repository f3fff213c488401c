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

// notifier reports the broker's state to systemd on the socket named in the environment; see
// sd_notify(3). If the unit has a watchdog, the notifier feeds it as long as the partition actors
// respond, so systemd restarts a process in which they hang.
type notifier struct {
	socket    net.Conn      // nil if systemd is not listening
	watchdog  time.Duration // max time between keep-alive messages; 0 if there is no watchdog
	syncWait  time.Duration // see maxSyncWait
	end       context.CancelFunc
	reporting sync.WaitGroup
}

const (
	// readyInterval is the time between status checks once the broker is ready.
	readyInterval = 5 * time.Second
	// maxSyncWait is how long a broker that serves clients waits for replicas to catch up before it
	// reports that it has started. They may take hours or need an operator, and a package upgrade blocks.
	maxSyncWait = time.Minute
	// During startup, the notifier asks every extendEvery to extend the timeout by extendBy.
	extendEvery, extendBy = 5 * time.Second, 60 * time.Second
	// watchdogChecks is how often the partitions are checked per watchdog period. One success is
	// enough.
	watchdogChecks = 4
)

// newNotifier connects to systemd's socket, if the environment names one.
func newNotifier(environment func(string) string, log *slog.Logger) *notifier {
	n := &notifier{syncWait: maxSyncWait, end: func() {}}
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

// send sends one message. Errors are ignored, since a later message supersedes it.
func (n *notifier) send(lines ...string) {
	if n.socket != nil && len(lines) > 0 {
		_ = n.socket.SetWriteDeadline(time.Now().Add(time.Second))
		_, _ = n.socket.Write([]byte(strings.Join(lines, "\n")))
	}
}

func extend(by time.Duration) string { return fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", by.Microseconds()) }

// begin reports the progress of the startup, and feeds the watchdog until stopping is called.
func (n *notifier) begin(s *httpServer) {
	if n.socket == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	n.end = cancel
	n.reporting.Go(func() { n.reportReady(ctx, s) })
	if n.watchdog > 0 {
		n.reporting.Go(func() { n.feedWatchdog(ctx, s) })
	}
}

func (n *notifier) reportReady(ctx context.Context, s *httpServer) {
	ticker := time.NewTicker(catchUpInterval)
	defer ticker.Stop()
	ready, last := false, ""
	var extended, serving time.Time
	for {
		var lines []string
		reasons := s.reasons()
		if status := cmp.Or(strings.Join(reasons, "; "), s.expected(), "serving clients"); status != last {
			last = status
			lines = append(lines, "STATUS="+status)
		}
		if serving.IsZero() && s.serving.Load() {
			serving = time.Now()
		}
		switch {
		case ready:
		case len(reasons) == 0 || needsOperator(s) || !serving.IsZero() && time.Since(serving) >= n.syncWait:
			ready = true
			lines = append(lines, "READY=1")
			ticker.Reset(readyInterval)
		case time.Since(extended) >= extendEvery: // opening the data has no time limit
			extended = time.Now()
			lines = append(lines, extend(extendBy))
		}
		n.send(lines...)
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// needsOperator reports whether startup has gone as far as it can, because the disk is full or the
// broker is fenced or removed. It serves reads, but cannot become ready until an operator acts.
func needsOperator(s *httpServer) bool {
	node := s.node.Load()
	return s.serving.Load() && node != nil && (node.Full() != "" || node.Fenced() != "" || node.Removed())
}

func (n *notifier) feedWatchdog(ctx context.Context, s *httpServer) {
	ticker := time.NewTicker(n.watchdog / watchdogChecks)
	defer ticker.Stop()
	for {
		if node := s.node.Load(); node == nil || actorsRespond(node, n.watchdog/watchdogChecks) {
			n.send("WATCHDOG=1")
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// actorsRespond reports whether at least half of the partitions report their status within the
// timeout. A slow disk does not delay them, because disk I/O runs outside the actors. One stuck
// partition is no reason to stop all the others.
func actorsRespond(node *actors.Node, timeout time.Duration) bool {
	observed := make(chan actors.Observation, 1)
	cancel := node.Observe(func(o actors.Observation) { observed <- o })
	defer time.AfterFunc(timeout, cancel).Stop()
	seen := <-observed
	return seen.Silent <= len(seen.Partitions)
}

// restarting ends the reports of a broker whose process goes on. After STOPPING, systemd would kill it.
func (n *notifier) restarting() {
	n.end()
	n.reporting.Wait()
	n.send("STATUS=the broker is restarting", "WATCHDOG=1")
}

// stopping reports that the broker is shutting down gracefully, which may take up to atMost.
func (n *notifier) stopping(atMost time.Duration) {
	n.end()
	n.reporting.Wait()
	n.send("STOPPING=1", "STATUS=the broker is stopping", extend(atMost))
}
