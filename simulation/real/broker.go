package real

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/id"
)

// broker is one process of the cluster. It keeps its addresses and directory across restarts.
type broker struct {
	name                  string
	site                  site   // where it is in the network
	directory             string // holds its data, and can be a file system of its own
	log                   string // the log file of all its starts
	gateway, peer, gossip string
	kafka                 string  // its Kafka listener, or ""
	rest                  string  // its REST listener, or ""
	http                  string  // its metrics listener, or ""
	moves                 int     // how often it has moved to other ports
	program               program // of its next start
	starts                int
	arguments             []string // of every start
	environment           []string // additional variables
	volume                *volume  // holds directory, or is nil

	mu      sync.Mutex
	process *exec.Cmd
	exited  chan struct{} // closed when process is gone
	wanted  bool          // it should be running, so an exit is a violation
	node    id.Node       // as of its last successful start
}

// program is a broker binary.
type program struct {
	path      string
	arguments []string // specific to this binary
}

// startTimeout limits the time from a broker's start, recovery included, until it responds.
const startTimeout = 60 * time.Second

func (b *broker) data() string { return filepath.Join(b.directory, "data") }

// allowFounding lets the next start found a cluster on an empty directory, without --join. A broker with
// a secret needs troupe init for that.
func (b *broker) allowFounding(ctx context.Context) error {
	if !slices.Contains(b.arguments, "--secret-file") {
		return nil
	}
	if output, err := exec.CommandContext(ctx, b.program.path, "init", b.data()).CombinedOutput(); err != nil {
		return fmt.Errorf("troupe init: %w: %s", err, output)
	}
	return nil
}

// spawn starts the process with additional arguments.
func (b *broker) spawn(more ...string) error {
	b.starts++
	line := []string{"serve", "--data", b.data(), "--gateway", b.gateway, "--peer", b.peer, "--gossip", b.gossip, "--http", b.http,
		"--set", "data.reserve_bytes=" + reserve}
	line = b.site.within(slices.Concat([]string{b.program.path}, line, b.arguments, b.program.arguments, more))
	log, err := os.OpenFile(b.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close() // the process has its own descriptor
	command := exec.Command(line[0], line[1:]...)
	command.Stderr = log
	command.Env = slices.Concat(os.Environ(), []string{"TROUPE_CONFIG="}, b.environment)
	command.SysProcAttr = childAttributes()
	if err := command.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	b.mu.Lock()
	b.process, b.exited, b.wanted = command, exited, true
	b.mu.Unlock()
	go func() {
		_ = command.Wait() // its log shows how it ended
		close(exited)
	}()
	return nil
}

// start spawns the process and waits until it responds.
func (b *broker) start(ctx context.Context, more ...string) error {
	if err := b.spawn(more...); err != nil {
		return err
	}
	return b.await(ctx)
}

// await waits until the broker responds.
func (b *broker) await(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		self, err := b.nodeID(ctx)
		if err == nil {
			b.mu.Lock()
			b.node = self
			b.mu.Unlock()
			return nil
		}
		select {
		case <-b.gone():
			return fmt.Errorf("%s exited before it was ready; end of its log: %s", b.name, b.logTail())
		case <-ctx.Done():
			return fmt.Errorf("%s was not ready after %v (%w); end of its log: %s",
				b.name, startTimeout, err, b.logTail())
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// nodeID requests the broker's node ID, over a new connection.
func (b *broker) nodeID(ctx context.Context) (id.Node, error) {
	c, err := client.New(client.WithBroker(b.gateway), client.WithDialTimeout(time.Second), client.WithRequestTimeout(2*time.Second))
	if err != nil {
		return 0, err
	}
	defer c.Close()
	cluster, err := c.DescribeCluster(ctx)
	if err != nil {
		return 0, err
	}
	return cluster.Self, nil
}

func (b *broker) gone() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.exited
}

// died reports whether the process has exited unexpectedly.
func (b *broker) died() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	select {
	case <-b.exited:
		return b.wanted
	default:
		return false
	}
}

// allowExit makes an exit no violation until the next start.
func (b *broker) allowExit() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wanted = false
}

// signal sends a signal. It is not an error if the process has exited.
func (b *broker) signal(s syscall.Signal) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if s == syscall.SIGKILL || s == syscall.SIGTERM || s == syscall.SIGQUIT {
		b.wanted = false
	}
	if b.process != nil {
		_ = b.process.Process.Signal(s)
	}
}

// kill sends SIGKILL and waits for the process to exit.
func (b *broker) kill() {
	b.signal(syscall.SIGKILL)
	if gone := b.gone(); gone != nil {
		<-gone
	}
}

// stopTimeout limits a graceful stop. It is longer than the broker's own shutdown timeouts.
const stopTimeout = 45 * time.Second

// errSlowStop means that a broker did not stop in time.
var errSlowStop = errors.New("the process did not stop")

// stop sends SIGTERM and waits for the process to exit.
func (b *broker) stop() error {
	b.signal(syscall.SIGTERM)
	select {
	case <-b.gone():
		return nil
	case <-time.After(stopTimeout):
		b.kill()
		return fmt.Errorf("%s: %w within %v of SIGTERM; end of its log: %s",
			b.name, errSlowStop, stopTimeout, b.logTail())
	}
}

// logTail returns the last lines of the broker's log.
func (b *broker) logTail() string {
	text, err := os.ReadFile(b.log)
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-3):], "\n")
}
