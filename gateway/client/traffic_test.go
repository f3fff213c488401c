package client_test

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/cmd/troupe/accesslog"
	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

const (
	trafficPartitions = 12
	// The environment variable countFor makes this test binary a counter of Example_traffic, for
	// the broker at that address. countAs is its instance ID; without one it is a new member each
	// time.
	countFor = "TEST_COUNT_FOR"
	countAs  = "TEST_COUNT_AS"
)

// countTraffic counts until its process ends or its standard input is closed, which means that its
// parent has exited.
func countTraffic(broker string) error {
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(1)
	}()
	c, err := client.New(client.WithBroker(broker))
	if err != nil {
		return err
	}
	defer c.Close()
	options := []client.GroupOption{client.GroupSession(6 * time.Second)} // the minimum that brokers accept
	if name := os.Getenv(countAs); name != "" {
		options = append(options, client.GroupInstance(name))
	}
	count := &counter{client: c, partitions: map[int32]*minute{}}
	return count.run(context.Background(), -1, options...)
}

// TestTrafficIsExact has three processes count a real web server's log as Example_traffic does.
// They are killed at random moments and restarted. One is suspended until the others have taken
// over, and then resumed. In the end the counts per minute and status must match the file.
//
// The moments are numbers of minutes counted, not times, so that each falls while there is
// something to count.
func TestTrafficIsExact(t *testing.T) {
	testenv.Long(t)
	broker := troupetest.Start(t, troupetest.WithTopic("requests", trafficPartitions), troupetest.WithTopic("traffic", trafficPartitions))
	c := broker.Client(t)
	want, ends := sendAccessLog(t, c)
	// A static member gets its partitions back at once. Those of a dynamic member wait until its
	// session expires.
	one, two, other := countingProcess(t, broker.Addr(), "one"), countingProcess(t, broker.Addr(), "two"), countingProcess(t, broker.Addr(), "")
	kills := []func(){one.kill, two.kill, one.kill, two.kill, one.kill, two.kill, one.kill, two.kill}

	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	moments := rand.New(rand.NewPCG(seed, 0))
	if err := c.Consume(t.Context(), "traffic", client.FromStart()); err != nil {
		t.Fatal(err)
	}
	got, counted, next := map[string]int{}, 0, 1
	for r, err := range c.Records(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		var m minute
		if err := json.Unmarshal(r.Value, &m); err != nil {
			t.Fatal(err)
		}
		for status, times := range m.Counts {
			got[m.Minute+" "+status] += times
		}
		if m.Next == ends[r.Partition] {
			delete(ends, r.Partition)
		}
		counted++
		if len(ends) == 0 {
			break
		}
		if counted >= next && len(kills) > 0 {
			kills[0]()
			kills, next = kills[1:], counted+1+moments.IntN(60)
		}
		if !other.stopped() && slices.Contains(dynamicPartitions(t, c), r.Partition) {
			other.stop()
		}
	}
	if len(kills) > 0 || !other.stopped() {
		t.Errorf("%d processes were to be killed yet when everything was counted; one is stopped: %v", len(kills), other.stopped())
	}
	other.resume()
	for len(dynamicPartitions(t, c)) == 0 { // until it or its replacement has rejoined the group
		if _, err := c.Ping(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	listed, err := c.ListOffsets(t.Context(), "traffic", client.FromEnd())
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range listed {
		counted -= int(p.Offset)
	}
	if counted != 0 {
		t.Errorf("who stood still counted %d minutes that others had counted", -counted)
	}
	if difference := cmp.Diff(want, got); difference != "" {
		t.Errorf("counted otherwise than the file has it (-file +group):\n%s", difference)
	}
}

// sendAccessLog produces the log, with each client's requests in one partition. It returns the
// counts per minute and status, and the number of lines in each partition. One more line follows in
// each, because a minute is written when the next one begins.
func sendAccessLog(t *testing.T, c *client.Client) (times map[string]int, ends map[int32]client.Offset) {
	lines, err := accesslog.Lines()
	if err != nil {
		t.Fatal(err)
	}
	times, ends = map[string]int{}, map[int32]client.Offset{}
	parts := regexp.MustCompile(`\[(.{17}):\d\d \+0000\] ".*?" (\d{3}) `)
	send := func(partition int32, line []byte) {
		r := &client.Record{Topic: "requests", Value: line}
		err := c.Produce(t.Context(), r.ToPartition(partition), func(_ *client.Record, err error) {
			if err != nil {
				t.Error(err)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, line := range lines {
		found := parts.FindSubmatch(line.Text)
		times[fmt.Sprintf("%s %s", found[1], found[2])]++
		partition := int32(crc32.ChecksumIEEE(line.Client) % trafficPartitions)
		ends[partition]++
		send(partition, line.Text)
	}
	for partition := range ends { // any order
		send(partition, []byte(`1.2.3.4 - - [01/Jan/2016:00:00:00 +0000] "GET / HTTP/1.1" 200 1`))
	}
	if err := c.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	return times, ends
}

// dynamicPartitions returns the partitions that are assigned to members without an instance ID.
func dynamicPartitions(t *testing.T, c *client.Client) (partitions []int32) {
	group, err := c.DescribeGroup(t.Context(), "traffic")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range group.Members {
		for _, p := range m.Partitions {
			if m.Instance == "" {
				partitions = append(partitions, p.Partitions...)
			}
		}
	}
	return partitions
}

// countingProcesses runs one counter process at a time, and starts the next when it exits.
type countingProcesses struct {
	mu           sync.Mutex
	running      *exec.Cmd
	killed       bool // running was killed
	suspended    bool // running is suspended
	wasSuspended bool // running was suspended, so another member may have taken over
	done         bool // no further process starts
}

// countingProcess runs countTraffic in a process that is restarted whenever it exits, until the
// test ends.
func countingProcess(t *testing.T, broker, name string) *countingProcesses {
	p := &countingProcesses{}
	var ended sync.WaitGroup
	ended.Go(func() {
		for p.run(t, broker, name) {
		}
	})
	t.Cleanup(func() {
		p.mu.Lock()
		p.done = true
		p.mu.Unlock()
		p.kill()
		ended.Wait()
	})
	return p
}

// run runs one process, and reports whether to start another.
func (p *countingProcesses) run(t *testing.T, broker, name string) bool {
	command := exec.Command(os.Args[0])
	// the kernel sends SIGHUP to an orphaned process group with a stopped process
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	command.Env = append(os.Environ(), countFor+"="+broker, countAs+"="+name)
	var problems strings.Builder
	command.Stderr = &problems
	_, err := command.StdinPipe() // closed when this process exits, for whatever reason
	p.mu.Lock()
	if p.done {
		p.mu.Unlock()
		return false
	}
	if err == nil {
		err = command.Start()
	}
	p.running, p.killed, p.suspended, p.wasSuspended = command, false, false, false
	p.mu.Unlock()
	if err != nil {
		t.Error(err)
		return false
	}
	err = command.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.killed && !(p.wasSuspended && strings.Contains(problems.String(), "OFFSET_MISMATCH")) {
		t.Errorf("a counter named %q ended by itself: %v\n%s", name, err, problems.String())
		return false
	}
	return !p.done
}

// kill sends SIGKILL to the running process.
func (p *countingProcesses) kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running != nil && p.running.Process != nil {
		p.killed = true
		_ = p.running.Process.Kill() // an error means that it is gone already
	}
}

// stop suspends the running process, and resume continues it.
func (p *countingProcesses) stop()   { p.signal(syscall.SIGSTOP, true) }
func (p *countingProcesses) resume() { p.signal(syscall.SIGCONT, false) }

func (p *countingProcesses) signal(s syscall.Signal, suspended bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.running.Process.Signal(s) // an error means that it is gone
	p.suspended, p.wasSuspended = suspended, true
}

func (p *countingProcesses) stopped() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.suspended
}
