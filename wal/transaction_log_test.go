package wal

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// transactionLog is a keyedLog with transactional producers. Its history has only committed records.
type transactionLog struct {
	*keyedLog
	open      map[id.Producer]*testTransaction
	sequences map[id.Producer]int32
	number    partitions.TransactionNumber
}

type testTransaction struct {
	number  partitions.TransactionNumber
	records []keyedRecord
}

func newTransactionLog(t testing.TB, options Options, seed uint64) *transactionLog {
	k := newKeyedLog(t, options)
	k.random = rand.New(rand.NewPCG(seed, 1))
	return &transactionLog{keyedLog: k, open: map[id.Producer]*testTransaction{}, sequences: map[id.Producer]int32{}}
}

// write appends two records to a producer's transaction, and opens one if necessary.
func (k *transactionLog) write(p id.Producer) {
	k.t.Helper()
	if k.open[p] == nil {
		k.number++
		k.open[p] = &testTransaction{number: k.number}
	}
	k.now.Time++
	txn, builder, next := k.open[p], batch.NewBuilder(batch.None), k.replica.Reads().Bounds().HighWatermark
	for offset := next; offset < next+2; offset++ {
		r := keyedRecord{offset, k.now.Time, fmt.Sprint("key-", k.random.IntN(40)), fmt.Sprintf("value %020d", offset)}
		builder.Append(r.Time, []byte(r.Key), []byte(r.Value), nil)
		txn.records = append(txn.records, r)
	}
	b, err := builder.BuildTransactional(p, 0, k.sequences[p])
	must(k.t, err)
	k.sequences[p] += 2
	k.replica.Produce(partitions.Produce{
		Batch: b, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation,
		Transaction: partitions.Transactional{ID: fmt.Sprint("id-", p)},
	}, k.now)
	if len(txn.records) == 2 {
		k.replica.Enlisted(partitions.EnlistAnswer{Request: k.replica.Outbox().Enlists[0].Request, Number: txn.number}, k.now)
	}
	must(k.t, k.settle())
}

// mark proposes the marker of a producer's transaction. It is written by the next settle.
func (k *transactionLog) mark(p id.Producer, commit bool) {
	txn := k.open[p]
	delete(k.open, p)
	if commit {
		k.history = append(k.history, txn.records...)
	}
	k.replica.Mark(partitions.Marker{Producer: p, Number: txn.number, Commit: commit}, k.now)
}

func (k *transactionLog) end(p id.Producer, commit bool) {
	k.t.Helper()
	k.mark(p, commit)
	must(k.t, k.settle())
}

// alternate runs n short transactions of one producer, and aborts every second one.
func (k *transactionLog) alternate(n int) {
	k.t.Helper()
	for i := range n {
		k.write(1)
		k.end(1, i%2 == 0)
	}
}

// stable returns the stable offset according to the model.
func (k *transactionLog) stable() id.Offset {
	b := k.replica.Reads().Bounds()
	stable := b.HighWatermark
	for _, txn := range k.open {
		stable = min(stable, txn.records[0].Offset)
	}
	return max(stable, b.LogStart)
}

// committed returns the records that a committed read of a range must return.
func (k *transactionLog) committed(from, until id.Offset) []keyedRecord {
	slices.SortFunc(k.history, func(a, b keyedRecord) int { return int(a.Offset - b.Offset) })
	return within(compactedAs(k.history, k.manifest()), from, until)
}

func (k *transactionLog) fetch(f partitions.Fetch) (partitions.FetchAnswer, error) {
	k.replica.Reads().Fetch(f, 0)
	out := k.replica.Outbox()
	if len(out.Reads) == 0 {
		return out.Fetched[0], out.Fetched[0].Err
	}
	err := out.Reads[0].Run(k.log)
	return out.Reads[0].Answer, err
}

type fetchFunc func(partitions.Fetch) (partitions.FetchAnswer, error)

// consume reads until a fetch returns nothing. It requires contiguous batches, and skips markers.
func (k *transactionLog) consume(fetch fetchFunc, from id.Offset, i partitions.Isolation) (all []keyedRecord, end id.Offset, err error) {
	k.t.Helper()
	for {
		a, err := fetch(partitions.Fetch{Offset: from, MaxBytes: 1 << k.random.IntN(13), Isolation: i})
		if err != nil || len(a.Batches) == 0 {
			return all, from, err
		}
		for _, b := range a.Batches {
			h, _ := batch.ParseHeader(b)
			records, err := batch.Decode(nil, b, 1<<20)
			must(k.t, err)
			if h.BaseOffset > from || h.NextOffset() <= from {
				k.t.Fatalf("a read at offset %d returned the batch from %d to %d", from, h.BaseOffset, h.NextOffset())
			}
			if h.BaseOffset < k.manifest().Through && (h.Transactional() || h.Producer != batch.NoProducer) {
				k.t.Fatalf("the compacted batch at offset %d is not plain: %+v", h.BaseOffset, h)
			}
			for _, r := range records {
				if r.Offset >= from && !h.Control() {
					all = append(all, keyedRecord{r.Offset, r.Timestamp, string(r.Key), string(r.Value)})
				}
			}
			from = h.NextOffset()
		}
	}
}

// checkReads compares a committed read from an offset with the model.
func (k *transactionLog) checkReads(what string, fetch fetchFunc, from, stable id.Offset) {
	k.t.Helper()
	got, end, err := k.consume(fetch, from, partitions.ReadCommitted)
	if err != nil || end != max(from, stable) {
		k.t.Fatalf("%s: a read from %d ended at %d, want %d: %v", what, from, end, stable, err)
	}
	if want := k.committed(from, stable); !slices.Equal(want, got) {
		k.t.Fatalf("%s: records from %d (-want +got):\n%s", what, from, cmp.Diff(want, got))
	}
}

func (k *transactionLog) checkAll(what string) {
	k.t.Helper()
	k.checkReads(what, k.fetch, k.replica.Reads().Bounds().LogStart, k.stable())
}

// restart kills the process and starts it on the given files.
func (k *transactionLog) restart(files map[string][]byte) {
	k.t.Helper()
	k.put(files)
	if damage := k.reopen(); damage != nil {
		k.t.Fatalf("damage: %+v", damage)
	}
	k.lead()
}

func abortedNames(files map[string][]byte) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(files)), func(name string) bool {
		return !strings.HasPrefix(name, format.AbortedPrefix)
	})
}
