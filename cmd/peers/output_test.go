package main

import (
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"troupe/cmd/troupe/bench"
)

// What the tools of Kafka 4.1 print.
const (
	producerOutput = `Reading payloads from: values.txt
Number of messages read: 10000
200000 records sent, 40000.0 records/sec (4.32 MB/sec), 137.0 ms avg latency, 1893.0 ms max latency.
1000000 records sent, 200000.0 records/sec (16.82 MB/sec), 401.2 ms avg latency, 1654.0 ms max latency.
500000 records sent, 100000.0 records/sec (11.00 MB/sec), 2174.8 ms avg latency, 3740.0 ms max latency.
2000000 records sent, 139264.1 records/sec (13.28 MB/sec), 2958.05 ms avg latency, 6363.00 ms max latency, 3494 ms 50th, 5689 ms 95th, 6015 ms 99th, 6275 ms 99.9th.
`
)

func TestParseProducer(t *testing.T) {
	p, err := parseProducer(producerOutput)
	if err != nil {
		t.Fatal(err)
	}
	if p.records != 2_000_000 || p.rate != 139264.1 || p.p50 != 3494 || p.p99 != 6015 || math.Abs(p.warm-150_000) > 1 {
		t.Errorf("%+v", p)
	}
	summary := lastLine(producerOutput)
	if p, err := parseProducer(summary); err != nil || p.warm != p.rate {
		t.Errorf("a run too short for intervals: %+v, %v", p, err)
	}
	for _, text := range []string{"", "killed", strings.TrimSuffix(producerOutput, summary+"\n")} {
		if p, err := parseProducer(text); err == nil {
			t.Errorf("%q says %+v", text, p)
		}
	}
}

// TestCheckConsumed takes what ConsoleConsumer says of a run that read all, and of one that gave up.
func TestCheckConsumed(t *testing.T) {
	if err := checkConsumed("SLF4J: no logger\nProcessed a total of 200 messages\n", 200); err != nil {
		t.Error(err)
	}
	for _, text := range []string{"", "no such topic", "Processed a total of 20 messages"} {
		if checkConsumed(text, 200) == nil {
			t.Errorf("%q is taken for 200 records", text)
		}
	}
}

func TestTable(t *testing.T) {
	var out strings.Builder
	err := writeTable(&out, [][]outcome{
		{
			{System: "Troupe", Client: "own", Settings: "always", Durable: true, Produce: 1_000_000, Consume: 2_000_000, Achieved: 20_000, P50: 1.234, P99: 15},
			{System: "Troupe", Client: "own", Produce: 2_000_000},
			{System: "Troupe", Client: "own", Produce: 4_000_000},
		},
		{{System: "Snail", Client: "its", Settings: "durable", Durable: true, Produce: 1000, Consume: 800_000}, {Produce: 1000}, {Produce: 5000}},
		{{System: "Troupe", Client: "theirs", Produce: 600, Cost: 0.5}, {Produce: 700}, {}},
		{{System: "Turtle", Client: "theirs", Produce: 400}, {Produce: 350}, {Produce: 800}},
		{{System: "Ghost", Settings: "default", Problem: "java is not installed"}, {}, {}},
	}, 20_000)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(out.String(), "\n")
	for i, want := range []string{
		"SYSTEM CLIENT SETTINGS DURABLE PRODUCED/s OURS/THEIRS SERVER µs CONSUMED/s OURS/THEIRS AT 20000/s p50 ms p99 ms",
		"Troupe own always yes 2000000 1.00 - 2000000 1.00 20000 1.23 15.00",
		"Snail its durable yes 1000 1000 - 800000 2.50 - - -",
		"Troupe theirs no 650 1.00 0.50 - - - - -",
		"Turtle theirs no 400 1.75 - - - - - -",
		"Ghost default no - - - - - - - -",
		"Ghost, , default: java is not installed",
	} {
		if got := strings.Join(strings.Fields(lines[i]), " "); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// TestMissingSystemsAreTold measures on a machine that has nothing: the reasons are in the table, and nothing fails.
func TestMissingSystemsAreTold(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	results := t.TempDir()
	var out strings.Builder
	err := compare(t.Context(), []string{"--troupe", "absent/troupe", "--nats-server", "absent/nats-server", "--cache", t.TempDir(),
		"--out", results}, &out)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"absent/troupe not found", "absent/nats-server not found", "java is not installed", "fsync median"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("lacks %q:\n%s", want, out.String())
		}
	}
	if _, err := os.Stat(filepath.Join(results, "peers.json")); err != nil {
		t.Error(err)
	}
}

// TestNatsResult adds up lanes as `troupe bench` does: records over the time to the last acknowledgement.
func TestNatsResult(t *testing.T) {
	began := time.Now()
	lanes := []*natsLane{newNatsLane(), newNatsLane()}
	for i, lane := range lanes {
		for range 100 {
			if err := lane.latency.RecordValue(1000 * int64(i+1)); err != nil {
				t.Fatal(err)
			}
		}
		lane.last = began.Add(time.Duration(i+1) * time.Second)
	}
	lanes[0].failed, lanes[0].first = 1, errors.New("refused")
	r := natsResult(lanes, bench.Schedule{Rate: 100}, began, 100)
	if r.Records != 200 || r.Achieved != 100 || r.Errors != 1 || r.FirstError != "refused" || r.Produce.P99 < 1.9 || r.Seconds != 2 {
		t.Errorf("%+v", r)
	}
}

// TestServerThatEnds is told at once, with the place of its log.
func TestServerThatEnds(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	_, err := startServer(ctx, t.TempDir(), "127.0.0.1:1", "false")
	if err == nil || ctx.Err() != nil || !strings.Contains(err.Error(), "server.log") {
		t.Errorf("%v", err)
	}
}
