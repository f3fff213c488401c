package metrics

import (
	"errors"
	"strconv"
	"testing"

	"troupe/actors/admin"

	"github.com/prometheus/client_golang/prometheus"

	"troupe/actors"
	"troupe/gateway/troupetest"
	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

// produceTiered creates the tiered topic "events", with three records that have left local retention.
// It returns the size of their batch.
func produceTiered(t *testing.T, node *actors.Node) int {
	t.Helper()
	done := make(chan error, 1)
	await := func() {
		t.Helper()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
	bucket := catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: map[string]string{catalog.RemoteStorageURL: "s3://bucket"}}
	admin.New(node.Router()).AlterSettings(bucket, func(err error) { done <- err })
	await()
	var partition id.Partition
	node.Router().CreateTopic(catalog.CreateTopic{Name: "events", Partitions: 1, Settings: map[string]string{
		catalog.RemoteStorageEnable: "true", "retention.ms": "-1", "local.retention.ms": "1", "segment.ms": "1",
		"segment.bytes": "1048576", // the backlog of small segments is exact
	}}, func(topic *catalog.Topic, err error) {
		if err == nil {
			partition.Topic = topic.ID
		}
		done <- err
	})
	await()
	builder := batch.NewBuilder(batch.None)
	for range 3 {
		builder.Append(1, nil, []byte("value"), nil)
	}
	records, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	node.Router().Produce(partition, partitions.Produce{Batch: records, Acks: partitions.AcksQuorum},
		func(a partitions.ProduceAnswer) { done <- a.Err })
	await()
	return len(records)
}

// TestTieringMetrics follows an upload through an outage of the store.
func TestTieringMetrics(t *testing.T) {
	t.Parallel()
	m, store := New("test", 3), new(troupetest.Store)
	store.Fail(troupetest.StoreAll, errors.New("connection refused"))
	node := runningWith(t, m, func(d *directory.Directory) actors.Disk { return d }, store)
	m.Watch(node, membership.Single(membership.Member{Node: 1}))
	create(t, node, "plain", 1)
	backlog := strconv.Itoa(produceTiered(t, node))
	const events = `{partition="0",topic="events"}`
	awaitSamples(t, m, map[string]string{
		"troupe_partitions_tier_failing_partitions": "1", "troupe_actors_problems": "1",
		"troupe_partitions_tier_backlog_bytes": backlog, "troupe_wal_partition_tier_backlog_bytes" + events: backlog,
		"troupe_partitions_tiered_bytes": "0", "troupe_actors_tier_uploaded_bytes_total": "0",
	})
	store.Fail(0, nil)
	after := awaitSamples(t, m, map[string]string{
		"troupe_partitions_tier_failing_partitions": "0", "troupe_actors_problems": "0",
		"troupe_partitions_tier_backlog_bytes": "0", "troupe_partitions_tiered_segments": "1",
		"troupe_partitions_tier_end_offset" + events: "3",
	})
	size := after["troupe_partitions_tiered_bytes"]
	for _, name := range []string{"troupe_wal_partition_tiered_bytes" + events, "troupe_actors_tier_uploaded_bytes_total"} {
		if size == "0" || after[name] != size {
			t.Errorf("%s is %q, and the tiered size is %s", name, after[name], size)
		}
	}
	if after["troupe_actors_tier_cache_bytes"] == "0" {
		t.Error("the manifest takes no memory")
	}
	if _, found := after[`troupe_partitions_tier_end_offset{partition="0",topic="plain"}`]; found {
		t.Error("a topic that is not tiered has a tier end")
	}
}

func TestTieredBytesCountOnlyLeaders(t *testing.T) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.CollectorFunc(func(to chan<- prometheus.Metric) {
		collectTiering(to, []partitions.Status{
			{Role: partitions.RoleLeader, Tier: partitions.TierStatus{Bytes: 100}},
			{Role: partitions.RoleLeader, Tier: partitions.TierStatus{Bytes: 20}},
			{Role: partitions.RoleFollower, Tier: partitions.TierStatus{Bytes: 3}},
		}, actors.TierUsage{})
	}))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, f := range families {
		got[f.GetName()] = f.GetMetric()[0].GetGauge().GetValue()
	}
	if got["troupe_partitions_tiered_bytes"] != 120 {
		t.Errorf("got %v, want 120 tiered bytes", got)
	}
}
