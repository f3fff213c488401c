package metrics

import (
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"troupe/actors"
	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

func TestCompactionGauges(t *testing.T) {
	got := map[*prometheus.Desc]float64{}
	collectCompaction([]partitions.Status{
		{Compaction: partitions.CompactionStatus{Bytes: 100, Records: 3, Running: true, LastPass: 9000, LastMillis: 500}},
		{Compaction: partitions.CompactionStatus{Bytes: 20, Records: 1, Waiting: "disk", LastPass: 4000, LastMillis: 1500}},
		{Compaction: partitions.CompactionStatus{Waiting: "failed"}},
		{HighWatermark: 50},
	}, new(catalog.State), func(d *prometheus.Desc, v float64, _ ...string) { got[d] = v })
	want := map[*prometheus.Desc]float64{compactedBytesDesc: 120, compactedRecordsDesc: 4, uncompactedDesc: 0,
		compactionsRunningDesc: 1, compactionsWaitingDesc: 2, lastPassDesc: 9, longestPassDesc: 1.5}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// tightDisk reports free space just above the reserve while tight is set: enough for producers, but
// not for a compaction pass.
type tightDisk struct {
	*directory.Directory
	tight *atomic.Bool
}

func (d tightDisk) Space() (partitions.Space, error) {
	space, err := d.Directory.Space()
	space.Total, space.Free = 100<<30, 50<<30
	if d.tight.Load() {
		space.Free = 1<<30 + 8<<20
	}
	return space, err
}

// TestCompactionPass follows a pass that first has to wait for disk space.
func TestCompactionPass(t *testing.T) {
	t.Parallel()
	m := New("test", 3)
	var tight atomic.Bool
	tight.Store(true)
	node := runningOn(t, m, func(d *directory.Directory) actors.Disk { return tightDisk{d, &tight} })
	m.Watch(node, membership.Single(membership.Member{Node: 1}))
	var partition id.Partition
	done := make(chan error, 1)
	await := func() {
		t.Helper()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
	create := catalog.CreateTopic{Name: "state", Partitions: 1, Settings: map[string]string{catalog.CleanupPolicy: "compact"}}
	node.Router().CreateTopic(create, func(topic *catalog.Topic, err error) {
		if err == nil {
			partition.Topic = topic.ID
		}
		done <- err
	})
	await()
	builder := batch.NewBuilder(batch.None)
	for _, key := range []string{"a", "b", "a", "b", "a"} {
		builder.Append(1, []byte(key), []byte("value"), nil)
	}
	records, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	node.Router().Produce(partition, partitions.Produce{Batch: records, Acks: partitions.AcksQuorum},
		func(a partitions.ProduceAnswer) { done <- a.Err })
	await()
	if before, _ := scrape(t, m); before["troupe_partitions_uncompacted_records"] != "5" {
		t.Errorf("%s uncompacted records before the pass, want 5", before["troupe_partitions_uncompacted_records"])
	}
	node.Router().Compact(partition, func(a partitions.CompactAnswer) { done <- a.Err })
	await()
	awaitSamples(t, m, map[string]string{"troupe_partitions_compactions_waiting": "1", "troupe_actors_problems": "1"})
	if got := node.Problems(); len(got) != 1 || !strings.Contains(got[0], "topic state, partition 0: compaction cannot") ||
		!strings.Contains(got[0], "disk reserve") {
		t.Errorf("problems while the pass waits: %q", got)
	}
	tight.Store(false)
	after := awaitSamples(t, m, map[string]string{
		"troupe_partitions_compaction_passes_total": "1", "troupe_wal_compacted_records": "2",
		"troupe_partitions_uncompacted_records": "0", "troupe_partitions_compactions_waiting": "0",
		"troupe_actors_problems": "0",
	})
	for _, name := range []string{"troupe_wal_compacted_bytes", "troupe_partitions_compaction_read_bytes_total",
		"troupe_partitions_compaction_written_bytes_total", "troupe_partitions_compaction_last_pass_timestamp_seconds"} {
		if after[name] == "" || after[name] == "0" {
			t.Errorf("%s is %q after a pass", name, after[name])
		}
	}
}

// awaitSamples returns the first scrape that has all the given values.
func awaitSamples(t *testing.T, m *Metrics, want map[string]string) map[string]string {
	t.Helper()
	ticks := time.NewTicker(10 * time.Millisecond)
	defer ticks.Stop()
	for began := time.Now(); ; <-ticks.C {
		samples, _ := scrape(t, m)
		got := map[string]string{}
		for name := range want {
			got[name] = samples[name]
		}
		if maps.Equal(got, want) {
			return samples
		}
		if time.Since(began) > 30*time.Second {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}
