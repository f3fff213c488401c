package backup

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

var errAbort = errors.New("abort")

// transact writes one record with the given key and value in a transaction, which then ends with the
// result of end.
func transact(t *testing.T, c *client.Client, key, value string, end func() error) {
	err := c.Transact(t.Context(), func(tx *client.Tx) error {
		check(tx.Produce(t.Context(), &client.Record{Topic: "t", Key: []byte(key), Value: []byte(value), Timestamp: old}))
		check(tx.Flush(t.Context()))
		return end()
	})
	if err != nil && !errors.Is(err, errAbort) {
		t.Error(err)
	}
}

func commit() error { return nil }
func abort() error  { return errAbort }

// stepObserver passes on the steps that begin.
type stepObserver struct {
	recorder
	steps chan string
}

func (o *stepObserver) Begin(step string, records int64) {
	o.recorder.Begin(step, records)
	o.steps <- step
}

type valueAt struct {
	offset id.Offset
	value  string
}

// restoredValues restores a backup into a new cluster, and reads topic "t". Its batches must be
// plain and contiguous, except for the offsets that the backup omits.
func restoredValues(t *testing.T, dir string, m *Manifest) (all []valueAt) {
	t.Helper()
	c := troupetest.Start(t).Client(t)
	must(must(Open(dir)).Restore(t.Context(), c, m, RestoreOptions{Observer: &recorder{}}))
	end := must(c.ListOffsets(t.Context(), "t", client.FromEnd()))[0].LogEnd
	if omitted := m.Omissions(); len(omitted) > 0 {
		end = omitted[0].First
	}
	for at := id.Offset(0); at < end; {
		for _, b := range must(c.FetchBatches(t.Context(), "t", 0, 0, at, 1<<20)).Batches {
			h := must(batch.Verify(b))
			if h.BaseOffset != at || h.Transactional() {
				t.Fatalf("at offset %d: %+v", at, h)
			}
			for _, r := range must(batch.Decode(nil, b, batch.MaxBytes)) {
				all = append(all, valueAt{r.Offset, string(r.Value)})
			}
			at = h.NextOffset()
		}
	}
	return all
}

func TestBackupHasOnlyCommittedRecords(t *testing.T) {
	t.Parallel()
	c, dir := troupetest.Start(t, troupetest.WithTopic("t", 1)).Client(t), t.TempDir()
	transact(t, c, "k", "first", commit)  // 0
	transact(t, c, "k", "aborted", abort) // 2
	transact(t, c, "k", "second", commit) // 4
	var partial, full *Manifest
	var backups sync.WaitGroup
	transact(t, c, "k", "open", func() error { // 6
		check(c.ProduceSync(t.Context(), &client.Record{Topic: "t", Value: []byte("plain")}))
		r := &recorder{}
		partial = must(Create(t.Context(), c, dir, CreateOptions{Observer: r, transactionWait: time.Nanosecond}))
		if !r.warned("only to offset 6 (its end offset is 8)") {
			t.Errorf("warnings: %q", r.warnings)
		}
		steps := &stepObserver{steps: make(chan string, 2)}
		backups.Go(func() { full = must(Create(t.Context(), c, dir, CreateOptions{Observer: steps})) })
		if step := <-steps.steps; step != waitingStep {
			t.Errorf("the backup began with the step %q", step)
		}
		return errAbort
	})
	backups.Wait()
	want := []valueAt{{0, "first"}, {4, "second"}, {7, "plain"}}
	if got := restoredValues(t, dir, partial); !slices.Equal(got, want[:2]) {
		t.Errorf("with an open transaction: got %v", got)
	}
	if got := restoredValues(t, dir, full); !slices.Equal(got, want) {
		t.Errorf("after its end: got %v", got)
	}
}

// The compaction point lies above the last committed record.
func TestBackupOfCompactedTransactions(t *testing.T) {
	x := newTable(t)
	transact(t, x.c, "a", "old", commit) // 0
	x.backUp(nil)
	transact(t, x.c, "a", "new", commit)    // 2
	transact(t, x.c, "a", "aborted", abort) // 4
	x.end = 6
	x.compact()
	transact(t, x.c, "b", "open", func() error {
		m := must(Create(t.Context(), x.c, x.dir, CreateOptions{Observer: &recorder{}, transactionWait: time.Nanosecond}))
		if got := restoredValues(t, x.dir, m); !slices.Equal(got, []valueAt{{0, "old"}, {2, "new"}}) {
			t.Errorf("got %v", got)
		}
		return nil
	})
}

func TestBackupIgnoresPendingOffsets(t *testing.T) {
	t.Parallel()
	ctx, broker := t.Context(), troupetest.Start(t, troupetest.WithTopic("t", 1))
	c := broker.Client(t)
	must(c.SetGroupOffsets(ctx, "g", map[string]map[int32]id.Offset{"t": {0: 0}}))
	k := must(kgo.NewClient(kgo.SeedBrokers(broker.KafkaAddr()), kgo.TransactionalID("x"),
		kgo.TransactionTimeout(time.Hour), kgo.MaxVersions(kversion.V4_0_0())))
	defer k.Close()
	producer, epoch, err := k.ProducerID(ctx)
	check(err)
	pending := must((&kmsg.TxnOffsetCommitRequest{
		TransactionalID: "x", ProducerID: producer, ProducerEpoch: epoch, Group: "g", Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{
			{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 7}}},
		},
	}).RequestWith(ctx, k))
	check(kerr.ErrorForCode(pending.Topics[0].Partitions[0].ErrorCode))

	m, err := Create(ctx, c, t.TempDir(), CreateOptions{Observer: &recorder{}})
	if err != nil {
		t.Fatal(err)
	}
	if len(m.Groups) != 1 || len(m.Groups[0].Offsets) != 1 || m.Groups[0].Offsets[0].Offset != 0 {
		t.Errorf("got the groups %+v, want only the committed offset 0", m.Groups)
	}
}
