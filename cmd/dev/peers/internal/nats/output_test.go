package nats

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"troupe/cmd/troupe/bench"
)

func TestTable(t *testing.T) {
	var out strings.Builder
	err := writeTable(&out, [][]outcome{
		{
			{System: "Troupe", Client: "own", Settings: "always", Durable: true, Produce: 1_000_000, Consume: 2_000_000, Achieved: 20_000, P50: 1.234, P99: 15},
			{System: "Troupe", Client: "own", Produce: 2_000_000},
			{System: "Troupe", Client: "own", Produce: 4_000_000},
		},
		{{System: "Snail", Client: "its", Settings: "durable", Durable: true, Produce: 1000, Consume: 800_000}, {Produce: 1000}, {Produce: 5000}},
		{{System: "Ghost", Settings: "default", Problem: "java is not installed"}, {}, {}},
	}, 20_000)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(out.String(), "\n")
	for i, want := range []string{
		"SYSTEM CLIENT SETTINGS DURABLE PRODUCED/s OURS/THEIRS CONSUMED/s OURS/THEIRS AT 20000/s p50 ms p99 ms",
		"Troupe own always yes 2000000 1.00 2000000 1.00 20000 1.23 15.00",
		"Snail its durable yes 1000 1000 800000 2.50 - - -",
		"Ghost default no - - - - - - -",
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
	err := Compare(t.Context(), []string{"--troupe", "absent/troupe", "--nats-server", "absent/nats-server", "--cache", t.TempDir(),
		"--out", results}, &out)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"absent/troupe not found", "absent/nats-server not found", "fsync median"} {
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
	streams := []*natsStream{newNatsStream(), newNatsStream()}
	for i, stream := range streams {
		for range 100 {
			if err := stream.latency.RecordValue(1000 * int64(i+1)); err != nil {
				t.Fatal(err)
			}
		}
		stream.last = began.Add(time.Duration(i+1) * time.Second)
	}
	streams[0].failed, streams[0].first = 1, errors.New("refused")
	r := natsResult(streams, bench.Schedule{Rate: 100}, began, 100)
	if r.Records != 200 || r.Achieved != 100 || r.Errors != 1 || r.FirstError != "refused" || r.Produce.P99 < 1.9 || r.Seconds != 2 {
		t.Errorf("%+v", r)
	}
}
