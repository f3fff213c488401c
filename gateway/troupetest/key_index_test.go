package troupetest_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
	"troupe/simulation/testenv"
)

// countKey returns how many records a key has in the first partition of the topic e.
func countKey(t *testing.T, b *troupetest.Broker, key string) int {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	topic, done := b.Inside().Catalog().Topic("e"), make(chan keyindex.Response, 1)
	q := keyindex.Request{Op: keyindex.OpRead, Placement: topic.KeyPlacement(), Key: []byte(key), Until: keyindex.NoEnd, Limit: 1000, MaxBytes: 1 << 20}
	for {
		b.Inside().Keys(id.Partition{Topic: topic.ID, Number: q.Placement.Partition(q.Key)}, q, func(a keyindex.Response) { done <- a })
		if a := <-done; a.Err == nil {
			return len(a.Records)
		} else if ctx.Err() != nil {
			t.Fatal(a.Err)
		}
	}
}

func TestKafkaProducersMustPlaceKeysAsTheIndexDoes(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	if _, err := b.Client(t).CreateTopic(t.Context(), "e", 3, map[string]string{"key.index": "java"}); err != nil {
		t.Fatal(err)
	}
	producer, err := kgo.NewClient(kgo.SeedBrokers(b.KafkaAddr()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	home := batch.PartitionFor([]byte("k"), 3)
	write := func(key []byte, partition int32) error {
		record := &kgo.Record{Topic: "e", Key: key, Partition: partition, Value: make([]byte, 1000)} // it is compressed
		return producer.ProduceSync(t.Context(), record).FirstErr()
	}
	if err := errors.Join(write([]byte("k"), home), write(nil, 0), write([]byte{}, 0), write([]byte{}, 1)); err != nil {
		t.Error(err)
	}
	if err := write([]byte("k"), (home+1)%3); !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("a misplaced key got %v", err)
	}
	misplaced := (&client.Record{Topic: "e", Key: []byte("k")}).ToPartition((home + 1) % 3)
	if err := b.Client(t).ProduceSync(t.Context(), misplaced); err == nil || !strings.Contains(err.Error(), "belongs in partition") {
		t.Errorf("on the native port, a misplaced key got %v", err)
	}
	if n := countKey(t, b, "k"); n != 1 {
		t.Errorf("the key has %d records", n)
	}
}

func TestTheFilesOfAnIndex(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("e", 1))
	c, deadline := b.Client(t), time.Now().Add(time.Minute)
	var records []*client.Record
	for i := range 140_000 {
		records = append(records, &client.Record{Topic: "e", Key: fmt.Append(nil, i%20_000)})
	}
	awaitFiles := func(value string, n int) (files []string) {
		if _, err := c.AlterTopic(t.Context(), "e", map[string]string{"key.index": value}, nil); err != nil {
			t.Fatal(err)
		}
		for ; time.Now().Before(deadline); runtime.Gosched() {
			if files, _ = filepath.Glob(filepath.Join(b.DataDirectory(), "replicas", "*", "keys-*")); len(files) == n {
				return files
			}
		}
		t.Fatalf("got the files %v, want %d", files, n)
		return nil
	}
	if err := c.ProduceSync(t.Context(), records...); err != nil {
		t.Fatal(err)
	}
	files := awaitFiles("java", 2) // without any request
	b.Restart(t)
	for _, damage := range []error{os.Remove(files[0]), os.Truncate(files[1], 5000)} {
		if damage != nil {
			t.Fatal(damage)
		}
	}
	if n := countKey(t, b, "19999"); n != 7 {
		t.Errorf("the key has %d records", n)
	}
	awaitFiles("none", 0)
}
