package actors

import (
	"errors"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// aheadWorld has a backlog on disk, of which a fetch returns two batches. Jobs wait for the test.
type aheadWorld struct{ *segmentedWorld }

const aheadFetchBytes = 100 << 10

func newAheadWorld(t *testing.T) aheadWorld {
	w := aheadWorld{newSegmentedWorld(t, catalog.MinLevel)}
	w.fill(12, 40<<10)
	w.end()
	w.start()
	w.dropCaches()
	w.holding = true
	return w
}

func (w aheadWorld) dropCaches() {
	for _, a := range w.node.routing.published.Load().addresses() {
		w.node.shared.send(a.pid, dropCache{})
	}
	w.run()
}

// read completes a fetch, and reports whether that needed no job.
func (w aheadWorld) read(f partitions.Fetch) (_ partitions.FetchAnswer, immediate bool) {
	var got responses[partitions.FetchAnswer]
	w.node.Router().Fetch(w.p, f, got.take)
	w.run()
	immediate = len(got.all) > 0
	w.runJobs()
	return got.only(w.t), immediate
}

func (w aheadWorld) runJobs() {
	w.holding = false
	w.run()
	w.holding = true
}

// consume fetches the two batches at an offset and releases them, as the gateway does.
func (w aheadWorld) consume(at id.Offset) (immediate bool) {
	w.t.Helper()
	a, immediate := w.read(partitions.Fetch{Offset: at, MaxBytes: aheadFetchBytes})
	if a.Err != nil || len(a.Batches) != 2 {
		w.t.Fatalf("fetch at %d: %d batches, %v", at, len(a.Batches), a.Err)
	}
	for i, b := range a.Batches {
		if base, _, _ := batch.Offsets(b); base != at+id.Offset(i) {
			w.t.Fatalf("fetch at %d: batch %d has offset %d", at, i, base)
		}
	}
	a.Lease.Release()
	return immediate
}

// catchUp leaves the range at offset 4 read ahead.
func (w aheadWorld) catchUp() {
	w.consume(0)
	w.consume(2)
	w.runJobs()
}

func TestReadAheadFollowsAConsumerThatContinues(t *testing.T) {
	w := newAheadWorld(t)
	if w.consume(0); len(w.jobs) > 0 {
		t.Fatal("a single fetch caused a read ahead")
	}
	w.consume(2)
	w.consume(4) // arrives before the job has run
	for at := id.Offset(6); at < 12; at += 2 {
		if w.runJobs(); !w.consume(at) {
			t.Errorf("offset %d was not read ahead", at)
		}
	}
	if a := &w.node.shared.ahead; len(w.jobs) > 0 || len(a.next) > 0 || a.bytes != 0 {
		t.Errorf("at the end: %d jobs, %d positions, %d bytes", len(w.jobs), len(a.next), a.bytes)
	}
}

func TestReadAheadServesOnlyTheFetchThatItPredicted(t *testing.T) {
	w := newAheadWorld(t)
	w.catchUp()
	if _, immediate := w.read(partitions.Fetch{Offset: 4, MaxBytes: aheadFetchBytes, Isolation: partitions.ReadUncommitted}); immediate {
		t.Error("a range was served at another isolation level")
	}
	if a, _ := w.read(partitions.Fetch{Offset: 4, MaxBytes: 1}); len(a.Batches) != 1 {
		t.Errorf("a fetch of one byte returned %d batches", len(a.Batches))
	}
}

func TestReadAheadServesNoDeletedRecords(t *testing.T) {
	w := newAheadWorld(t)
	w.catchUp()
	w.node.Router().DeleteRecords(w.p, partitions.DeleteRecords{Before: 6}, func(partitions.DeleteAnswer) {})
	w.runJobs()
	if a, _ := w.read(partitions.Fetch{Offset: 4, MaxBytes: aheadFetchBytes}); !errors.Is(a.Err, partitions.ErrOffsetOutOfRange) {
		t.Errorf("%d batches, %v", len(a.Batches), a.Err)
	}
}

// compactedThrough is a log of which only the manifest can be read.
type compactedThrough struct {
	partitions.Log
	store fixedManifest
}

type fixedManifest struct {
	partitions.CompactedStore
	through id.Offset
}

func (l compactedThrough) Compacted() partitions.CompactedStore { return l.store }

func (s fixedManifest) Manifest() *compaction.Manifest {
	return &compaction.Manifest{Through: s.through}
}

func TestReadAheadServesNothingThatWasCompactedSince(t *testing.T) {
	for _, through := range []id.Offset{4, 5} {
		n := &nextRead{log: compactedThrough{store: fixedManifest{through: through}}}
		n.read.Answer.Batches = [][]byte{testBatch(0, "old")}
		if served := n.serve(&replica.Read{From: 4}); served != (through == 4) {
			t.Errorf("compacted below %d: offset 4 served: %v", through, served)
		}
	}
}

func TestReadAheadExpires(t *testing.T) {
	w := newAheadWorld(t)
	w.catchUp()
	w.holding = false
	w.pass(nextReadTicks*tickTime + time.Millisecond)
	if a := &w.node.shared.ahead; len(a.next) > 0 || a.bytes != 0 {
		t.Errorf("%d positions and %d bytes remain", len(a.next), a.bytes)
	}
}

func TestReadAheadIsBounded(t *testing.T) {
	var a readAhead
	begun := 0
	for i := range maxNextReads + 1 {
		n := &nextRead{position: readPosition{offset: id.Offset(i)}, read: replica.Read{MaxBytes: maxReadAhead}}
		if a.add(n); a.begin(n, DefaultLimits.ReadAheadBytes) {
			begun++
		}
	}
	if len(a.next) != maxNextReads || begun != 32<<20/maxReadAhead {
		t.Errorf("%d positions, %d ranges", len(a.next), begun)
	}
}
