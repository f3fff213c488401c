package replica

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// A replica that holds a gap in its tail responds like one that reads the gap from disk.
func TestGapInTheTail(t *testing.T) {
	one := func(base id.Offset) []byte {
		b := batch.NewBuilder(batch.None)
		b.Append(1, nil, []byte("v"), nil)
		out, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
		if err != nil {
			t.Fatal(err)
		}
		batch.Stamp(out, base, 1)
		return out
	}
	r := &Replica{compactor: Compactor{manifest: partitions.ManifestOf(nil)}}
	r.reads = Reads{replicaState: &r.replicaState, host: r, role: &r.role, aborted: &r.aborted}
	r.log = &raftLog{tail: newTail(5, 1<<20)}
	push := func(e partitions.Entry) {
		r.log.tail.push(e, toRaft(e))
		r.log.tail.check()
	}
	push(partitions.Entry{Index: 5, Type: partitions.EntryBatch, Payload: one(9)})
	push(partitions.Entry{Index: 6, Type: partitions.EntryGap, Payload: partitions.Gap{First: 10, Next: 500}.AppendTo(nil)})
	push(partitions.Entry{Index: 7, Type: partitions.EntryGap, Payload: partitions.Gap{First: 500, Next: 500}.AppendTo(nil)})
	r.applied.next = 500
	fetch := func(from, skip id.Offset, batches int) {
		t.Helper()
		r.reads.read(partitions.Fetch{Offset: from, MaxBytes: 1})
		a := r.Outbox().Fetched
		if len(a) != 1 || a[0].Skip != skip || len(a[0].Batches) != batches {
			t.Errorf("from %d: %+v", from, a)
		}
	}
	fetch(9, 0, 1)
	fetch(10, 500, 0)
	fetch(499, 500, 0)
	push(partitions.Entry{Index: 8, Type: partitions.EntryBatch, Payload: one(500)})
	fetch(499, 500, 0) // not committed yet
	r.applied.next = 501
	fetch(10, 0, 1)
	fetch(500, 0, 1)
	r.log.tail.cut(7)
	if r.log.tail.next != 500 {
		t.Errorf("behind the gap the offsets go on at %d", r.log.tail.next)
	}
}

func TestQueueEntriesInTheTail(t *testing.T) {
	const limit = 10_000
	tail, last := newTail(1, limit), id.Index(0)
	push := func(kind partitions.EntryType, payload []byte) {
		last++
		e := partitions.Entry{Index: last, Type: kind, Payload: payload}
		tail.push(e, toRaft(e))
		tail.evict(last)
		tail.check()
	}
	pushBatch := func(base id.Offset, size int) {
		b := batch.NewBuilder(batch.None)
		b.Append(1, nil, make([]byte, size), nil)
		out, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
		if err != nil {
			t.Fatal(err)
		}
		batch.Stamp(out, base, 1)
		push(partitions.EntryBatch, out)
	}
	cached := func(from id.Offset, want int) {
		t.Helper()
		if got, ok := tail.batches(from, tail.next, 1<<20); len(got) != want || ok != (want > 0) {
			t.Errorf("after entry %d, from offset %d: %d batches, %v; want %d", last, from, len(got), ok, want)
		}
	}
	push(partitions.EntryQueue, make([]byte, 20))
	pushBatch(7, 10)
	if at := tail.from(1); at != 7 {
		t.Errorf("the first record is at %d, want 7", at)
	}
	cached(6, 0)
	pushBatch(8, 2*limit)
	for range 10 {
		push(partitions.EntryQueue, make([]byte, 20))
	}
	cached(7, 0)
	cached(8, 1)
	for range 1000 {
		push(partitions.EntryQueue, make([]byte, 20))
	}
	if n := len(tail.items); n > limit/queueEntryOverhead {
		t.Errorf("the tail holds %d entries", n)
	}
	cached(8, 0)
	pushBatch(9, 10)
	push(partitions.EntryQueue, make([]byte, 20))
	pushBatch(10, 10)
	cached(8, 0)
	cached(9, 2)

	before := tail.bytes
	tail.push(partitions.Entry{Index: last + 1, Type: partitions.EntryQueue}, toRaft(partitions.Entry{Index: last + 1, Type: partitions.EntryQueue}))
	tail.cut(last + 1)
	if tail.bytes != before {
		t.Errorf("the tail has %d bytes after a queue entry was cut off, want %d", tail.bytes, before)
	}
}
