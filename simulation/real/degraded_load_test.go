package real

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// offer is the load of one producer.
type offer struct {
	every           time.Duration // between two records; 0 sends as fast as inFlight allows
	bytes, inFlight int
}

var (
	lightLoad = offer{every: 20 * time.Millisecond, bytes: 2000, inFlight: 10_000}
	overload  = offer{bytes: 10_000, inFlight: 1000}
	// diskOverload saturates slow disks. With much more in flight, a write takes 5 s, which is a stall.
	diskOverload = offer{bytes: 10_000, inFlight: 150}
)

// never is the latency of a record that was not acknowledged.
const never = time.Hour

// timing is when a record was due, and how long its acknowledgement took from then.
type timing struct{ sent, took time.Duration }

// timings is ordered by the time of sending.
type timings []timing

// percentile returns a percentile of the latencies of the records that were sent in a period.
func (all timings) percentile(p int, from, to time.Duration) time.Duration {
	var took []time.Duration
	for _, t := range all {
		if t.sent >= from && t.sent < to {
			took = append(took, t.took)
		}
	}
	if len(took) == 0 {
		return never
	}
	slices.Sort(took)
	return took[(len(took)*p-1)/100].Round(time.Millisecond)
}

const latencyWindow, windowStep = 5 * time.Second, 100 * time.Millisecond

// recovery returns the time after from, from which a percentile is within limit in every window.
func (all timings) recovery(p int, limit, from, to time.Duration) time.Duration {
	recovered := never
	for at := (to - from - latencyWindow).Truncate(windowStep); at >= 0; at -= windowStep {
		if all.percentile(p, from+at, from+at+latencyWindow) > limit {
			break
		}
		recovered = at
	}
	return recovered
}

func TestRecoveryCountsRelapses(t *testing.T) {
	for relapse, want := range map[int]time.Duration{0: 6500 * time.Millisecond, 20: 20500 * time.Millisecond, 29: never} {
		var all timings
		for at := time.Duration(0); at < 30*time.Second; at += windowStep {
			all = append(all, timing{sent: at})
			if second := int(at.Seconds()); second < 7 || second == relapse {
				all[len(all)-1].took = never
			}
		}
		if got := all.recovery(90, time.Second, 0, 30*time.Second); got != want {
			t.Errorf("relapse in second %d: recovered after %v, want %v", relapse, got, want)
		}
	}
}

// timedProducer drives a client program of cmd/dev/interop, whose doc.go describes the protocol.
type timedProducer struct {
	name    string
	now     func() time.Duration
	slots   chan struct{} // has an element for each record in flight
	started atomic.Bool   // the first record was acknowledged; the others wait for that

	mu      sync.Mutex
	records timings // by key
}

// produce starts librdkafka and the Java client, and waits for their first records.
func (c *benchCluster) produce(o offer) {
	installed := filepath.Join(*benchBinaries, "interop")
	jars := filepath.Join(installed, "java-4.4.0")
	c.startProducer("librdkafka", o, filepath.Join(installed, "python/bin/python"), "-B",
		"../../cmd/dev/interop/clients/python/librdkafka_client.py")
	c.startProducer("Java", o, "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx512m",
		"-cp", jars+":"+jars+"/*", "Client")
	if c.await(c.chronicle.now(), 2*settleTimeout, func() bool {
		return c.producers[0].started.Load() && c.producers[1].started.Load()
	}) == never {
		c.t.Fatal("a producer's first record was not acknowledged")
	}
}

func (c *benchCluster) startProducer(name string, o offer, program string, arguments ...string) {
	log, err := os.Create(filepath.Join(c.directory, name+".log"))
	c.must(err)
	defer log.Close()
	arguments = append(arguments, strings.Join(c.kafkaListeners(), ","), topicName, name, "0")
	command := exec.CommandContext(c.ctx, program, arguments...)
	command.Stderr, command.SysProcAttr = log, childAttributes()
	commands, err := command.StdinPipe()
	c.must(err)
	events, err := command.StdoutPipe()
	c.must(err)
	c.must(command.Start())
	p := &timedProducer{name: name, now: c.chronicle.now, slots: make(chan struct{}, o.inFlight)}
	c.producers = append(c.producers, p)
	c.working.Go(func() { p.send(c.ctx, commands, o) })
	c.working.Go(func() {
		p.receive(events)
		if err := command.Wait(); c.ctx.Err() == nil {
			c.t.Errorf("%s exited: %v", name, err)
		}
	})
}

func (p *timedProducer) send(ctx context.Context, commands io.Writer, o offer) {
	for key, due := 0, p.now(); ; key, due = key+1, due+o.every {
		select {
		case p.slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		for key == 1 && !p.started.Load() && ctx.Err() == nil {
			sleep(ctx, beat)
		}
		if o.every == 0 || key == 1 {
			due = p.now()
		}
		if wait := due - p.now(); wait > 0 {
			sleep(ctx, wait)
		}
		p.mu.Lock()
		p.records = append(p.records, timing{due, never})
		p.mu.Unlock()
		if _, err := fmt.Fprintln(commands, "send only", key, o.bytes); err != nil {
			return
		}
	}
}

func (p *timedProducer) receive(events io.Reader) {
	for lines := bufio.NewScanner(events); lines.Scan(); {
		var outcome string
		var key int
		if _, err := fmt.Sscan(lines.Text(), &outcome, &key); err != nil {
			continue
		}
		<-p.slots
		if outcome == "ack" {
			p.started.Store(true)
			p.mu.Lock()
			p.records[key].took = p.now() - p.records[key].sent
			p.mu.Unlock()
		}
	}
}

// sentBefore waits for the records that were sent before a time, and returns them.
func (p *timedProducer) sentBefore(ctx context.Context, end time.Duration) timings {
	for ; ; sleep(ctx, time.Second) {
		p.mu.Lock()
		all := slices.DeleteFunc(slices.Clone(p.records), func(t timing) bool { return t.sent >= end })
		p.mu.Unlock()
		waiting := slices.ContainsFunc(all, func(t timing) bool { return t.took == never })
		if !waiting || p.now() > end+settleTimeout || ctx.Err() != nil {
			return all
		}
	}
}
