package workload

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/ceiling"
	"troupe/gateway/troupetest"
)

const shortRun = 10 * time.Millisecond

// open connects a workload to a new topic, with few partitions and a small data set.
func open(t *testing.T, seeds []string, name string, configs ...string) Load {
	t.Helper()
	selected, err := Select(name)
	if err != nil {
		t.Fatal(err)
	}
	w := selected[0]
	w.Partitions, w.records = min(w.Partitions, 7), min(w.records, 2*chunk)
	topic := Topic{Name: name, Partitions: w.Partitions, Replicas: 1, Configs: map[string]string{}}
	for _, config := range configs {
		topic.Configs[config] = "true"
	}
	if err := topic.Create(t.Context(), seeds); err != nil {
		t.Fatal(err)
	}
	load, err := w.Open(t.Context(), seeds, name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(load.Close)
	return load
}

// intrude writes a record that the load does not know of.
func intrude(t *testing.T, seeds []string, topic string, value []byte) {
	t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(seeds...))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: value}).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func TestWritesAreVerified(t *testing.T) {
	seeds := []string{troupetest.Start(t).KafkaAddr()}
	for _, name := range []string{"write-lz4", "write-500", "single-6", "latency-6", "memory", "replay-write-500", "replay-write-one"} {
		t.Run(name, func(t *testing.T) {
			load := open(t, seeds, name)
			for range 2 {
				r, err := load.Run(t.Context(), shortRun)
				if err != nil || r.Bytes < r.Records || name == "latency-6" && (r.P50 <= 0 || r.P99 < r.P50) {
					t.Fatalf("Run() = %+v, %v", r, err)
				}
			}
			if err := load.Verify(t.Context()); err != nil {
				t.Fatal(err)
			}
			intrude(t, seeds, name, nil)
			if err := load.Verify(t.Context()); err == nil {
				t.Error("Verify accepted a topic with an extra record")
			}
		})
	}
}

func TestReadsAreVerified(t *testing.T) {
	load := open(t, []string{troupetest.Start(t).KafkaAddr()}, "read-100").(*reader)
	if r, err := load.Run(t.Context(), time.Nanosecond); err != nil || r.Records != int64(load.records) {
		t.Fatalf("Run() = %+v, %v; want one pass", r, err)
	}
	if err := load.Verify(t.Context()); err != nil {
		t.Fatal(err)
	}
	load.values[load.records-1][99]++
	if err := load.Verify(t.Context()); err == nil {
		t.Error("Verify accepted a record with a different byte")
	}
	load.values[3] = nil
	if _, err := load.Run(t.Context(), time.Nanosecond); err == nil {
		t.Error("Run accepted a record with a different length")
	}
}

func TestReplayedReadsAreVerified(t *testing.T) {
	load := open(t, []string{troupetest.Start(t).KafkaAddr()}, "replay-read-500").(*replayReader)
	if r, err := load.Run(t.Context(), time.Nanosecond); err != nil || r.Records != 490 {
		t.Fatalf("Run() = %+v, %v; want 7 batches of 10 records from each of 7 partitions", r, err)
	}
	if err := load.Verify(t.Context()); err != nil {
		t.Fatal(err)
	}
	load.encoded[len(load.encoded)-2]++
	if err := load.Verify(t.Context()); err == nil {
		t.Error("Verify accepted a batch with a different byte")
	}
	load.encoded = load.encoded[1:]
	if _, err := load.Run(t.Context(), time.Nanosecond); err == nil {
		t.Error("Run accepted a batch with a different length")
	}
}

func TestReplayedWriteEndsAtMaxBytes(t *testing.T) {
	load := open(t, []string{troupetest.Start(t).KafkaAddr()}, "replay-long-1k").(*replayWriter)
	load.MaxBytes = 3e6
	// Each of the two connections may send one more request of under 1 MB.
	if r, err := load.Run(t.Context(), time.Hour); err != nil || r.Bytes < 3e6 || r.Bytes > 5e6 {
		t.Errorf("Run() = %+v, %v; want 3 to 5 MB", r, err)
	}
}

func TestWorkloadsRunAgainstTheCeiling(t *testing.T) {
	server, err := ceiling.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	for _, w := range All {
		if w.Kind != Write && w.Kind != Single && w.Kind != Read {
			continue
		}
		t.Run(w.Name, func(t *testing.T) {
			var configs []string
			if w.Kind == Read {
				configs = []string{ceiling.Keep}
			}
			load := open(t, []string{server.Addr()}, w.Name, configs...)
			if _, err := load.Run(t.Context(), shortRun); err != nil {
				t.Fatal(err)
			}
			if err := load.Verify(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestLatencyRejectsUnknownRecord(t *testing.T) {
	seeds := []string{troupetest.Start(t).KafkaAddr()}
	load := open(t, seeds, "latency-6").(*follower)
	intrude(t, seeds, "latency-6", bytes.Repeat([]byte{0xff}, 100))
	if err := load.receive(t.Context(), time.Now(), make([]time.Duration, 1)); err == nil {
		t.Error("receive accepted a record that was never sent")
	}
}

func TestSelect(t *testing.T) {
	selected, err := Select("write-1k,latency")
	var names []string
	for _, w := range selected {
		names = append(names, w.Name)
	}
	if got, want := strings.Join(names, " "), "latency-6 write-1k latency-500"; got != want || err != nil {
		t.Errorf("Select() = %q, %v; want %q", got, err, want)
	}
	if _, err := Select("write-1k,wirte"); err == nil {
		t.Error("Select accepted an unknown name")
	}
}
