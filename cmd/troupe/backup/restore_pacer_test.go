package backup

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// No partition fills a segment, and together they exceed the disk.
func TestRestoreOfATieredTopicThatExceedsTheDisk(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const partitions, records = 4, 30
	source, dir := troupetest.Start(t, troupetest.WithStore(new(troupetest.Store))).Client(t), t.TempDir()
	must(source.CreateTopic(t.Context(), "orders", partitions, map[string]string{
		tieringSetting: "true", "retention.ms": "-1", "local.retention.ms": "1",
	}))
	value := make([]byte, 512<<10)
	must(rand.NewChaCha8([32]byte{}).Read(value))
	for i := range int32(partitions * records) {
		r := &client.Record{Topic: "orders", Value: value, Timestamp: old}
		check(source.ProduceSync(t.Context(), r.ToPartition(i%partitions)))
	}
	create(t, source, dir)

	target := troupetest.Start(t, troupetest.WithStore(new(troupetest.Store)), troupetest.WithDiskBytes(56<<20)).Client(t)
	must(restore(t.Context(), target, dir, RestoreOptions{}))
	for _, p := range must(target.DescribeTopic(t.Context(), "orders")).Partitions {
		if p.HighWatermark != records {
			t.Errorf("partition %d has %d of %d records", p.Partition, p.HighWatermark, records)
		}
	}
}

func TestRestoreRetriesOnAFullDiskUntilItsTimeout(t *testing.T) {
	t.Parallel()
	c := troupetest.Start(t, troupetest.WithTopic("orders", 1)).Client(t)
	observer, writes := new(recorder), 0
	p := &uploadPacer{client: c, observer: observer, topics: []string{"orders"}, timeout: time.Hour}
	err := p.send(t.Context(), 1, func() error {
		if writes++; writes == 2 {
			p.timeout = 0
		}
		return client.CodeDiskFull
	})
	if !errors.Is(err, client.CodeDiskFull) || writes != 3 || !observer.warned("no longer waits for uploads") {
		t.Errorf("got %v after %d writes, with the warnings %q", err, writes, observer.warnings)
	}
}
