package wal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/wal/internal/format"
	"troupe/wal/internal/offline"
)

// TestCommittedReads mixes transactions with restarts, lost files, trims and compaction.
func TestCommittedReads(t *testing.T) {
	t.Parallel()
	for seed := range uint64(repetitions(6, 2)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			k := newTransactionLog(t, Options{}, seed)
			files := 0
			for step := range 400 {
				k.randomStep(seed%2 == 1)
				if step%10 == 0 {
					b := k.replica.Reads().Bounds()
					from := b.LogStart + id.Offset(k.random.Int64N(int64(b.HighWatermark-b.LogStart)+1))
					k.checkReads(fmt.Sprint("step ", step), k.fetch, from, k.stable())
					files = max(files, len(abortedNames(k.files())))
				}
			}
			k.checkAll("at the end")
			if files < 2 {
				t.Errorf("there were at most %d files of aborted ranges", files)
			}
		})
	}
}

func (k *transactionLog) randomStep(compacts bool) {
	p := id.Producer(1 + k.random.IntN(4))
	switch n := k.random.IntN(100); {
	case n < 45 && k.open[p] != nil && (p > 1 || n < 8): // producer 1 has long transactions
		k.end(p, k.random.IntN(3) == 0)
	case n < 85:
		k.write(p)
	case n < 91:
		k.produce(1)
	case n < 94:
		k.replica.DropCache()
	case n < 96:
		k.restart(k.files())
	case n < 97:
		if files := k.files(); len(abortedNames(files)) > 0 {
			names := abortedNames(files)
			k.restart(with(files, map[string][]byte{names[k.random.IntN(len(names))]: nil}))
		}
	case n < 98:
		k.deleteBelow(id.Offset(k.random.Int64N(int64(k.replica.Reads().Bounds().HighWatermark) + 1)))
	case compacts:
		k.compact()
	}
}

func TestUncommittedReadsReturnAbortedAndOpenRecords(t *testing.T) {
	t.Parallel()
	k := newTransactionLog(t, Options{}, 1)
	k.alternate(10)
	k.write(2)
	for range 2 {
		got, end, err := k.consume(k.fetch, 0, partitions.ReadUncommitted)
		if err != nil || len(got) != 22 || end != 32 {
			t.Fatalf("got %d records up to offset %d: %v", len(got), end, err)
		}
		k.replica.DropCache()
	}
}

func TestParkedFetchFollowsTheStableOffset(t *testing.T) {
	t.Parallel()
	k := newTransactionLog(t, Options{}, 1)
	// answers writes what is proposed, and returns the fetches that this ends.
	answers := func() []partitions.FetchAnswer {
		out := k.replica.Outbox()
		must(t, errors.Join(k.log.Append(out.Writes), k.log.Sync()))
		k.replica.Persisted(out.Writes[len(out.Writes)-1].Sequence)
		return k.replica.Outbox().Fetched
	}
	park := func(q partitions.Request, offset id.Offset, i partitions.Isolation) {
		k.replica.Reads().Fetch(partitions.Fetch{Request: q, Offset: offset, MaxBytes: 1 << 20, Until: time.Hour, Isolation: i}, 0)
	}
	k.write(1) // 0 and 1
	k.write(2) // 2 and 3
	k.write(3) // 4 and 5
	park(1, 0, partitions.ReadCommitted)
	park(2, 6, partitions.ReadUncommitted)
	park(3, 2, partitions.ReadCommitted)
	park(4, 4, partitions.ReadCommitted)
	k.mark(3, true)
	if got := answers(); len(got) != 1 || got[0].Request != 2 {
		t.Fatalf("behind an open transaction: %+v", got)
	}
	k.mark(1, false)
	if got := answers(); len(got) != 1 || got[0].Request != 1 || !slices.EqualFunc(got[0].Batches, [][]byte{batch.Hole(0, 2)}, slices.Equal) {
		t.Fatalf("after the abort: %+v", got)
	}
	k.replica.DeleteRecords(partitions.DeleteRecords{Before: 4}, k.now)
	if got := answers(); len(got) != 1 || got[0].Request != 3 || !errors.Is(got[0].Err, partitions.ErrOffsetOutOfRange) {
		t.Fatalf("after a deletion inside an open transaction: %+v", got)
	}
}

func TestSearchByTimeHonorsIsolation(t *testing.T) {
	t.Parallel()
	k := newTransactionLog(t, Options{}, 1)
	k.produce(1)
	k.write(1) // 3 and 4
	k.write(1)
	for isolation, want := range map[partitions.Isolation]id.Offset{partitions.ReadCommitted: 3, partitions.ReadUncommitted: 5} {
		k.replica.Reads().ListOffsets(partitions.ListOffsets{At: partitions.OffsetAtTime, Time: k.now.Time, Isolation: isolation})
		s := k.replica.Outbox().Searches[0]
		must(t, s.Run(k.log, func(f func(*batch.Decompressor)) { f(new(batch.Decompressor)) }))
		if a := s.Answer; a.Offset != want || a.Found() != (isolation == partitions.ReadUncommitted) {
			t.Errorf("isolation %d: got %+v, want offset %d", isolation, a, want)
		}
	}
}

func TestAbortedRangesLeaveTheCheckpointAndTheDisk(t *testing.T) {
	t.Parallel()
	k := newTransactionLog(t, Options{}, 1)
	k.alternate(82)
	k.replica.SaveCheckpoint()
	must(t, k.settle())
	k.restart(k.files())
	if a := k.log.Recovered().Newest.Aborted; len(a.Files) != 10 || len(a.Recent) != 1 {
		t.Fatalf("the checkpoint lists %d files and %d ranges", len(a.Files), len(a.Recent))
	}
	if got, want := k.log.Size().Bytes, size(t, k.bench); got != want {
		t.Errorf("the log reports %d bytes, and has %d", got, want)
	}
	// A read opens only the files that overlap it.
	files := k.files()
	for _, name := range slices.Delete(abortedNames(files), 5, 6) {
		must(t, os.Remove(filepath.Join(k.replicaPath(), name)))
	}
	if a, err := k.fetch(partitions.Fetch{Offset: 129, MaxBytes: 1}); err != nil || len(a.Batches[0]) != batch.HeaderSize {
		t.Errorf("got %+v, error %v", a, err)
	}
	k.restart(files)
	k.deleteBelow(k.stable())
	if names := abortedNames(k.files()); len(names) > 1 {
		t.Errorf("after the trim there are still %v", names)
	}
	k.restart(k.files())
	if found := k.log.Recovered(); found.Newest == found.Base || len(found.Base.Aborted.Recent) > 0 {
		t.Errorf("the newest checkpoint was not used, or the base has ranges: %+v", found.Base)
	}
}

func TestDamagedAbortedFileIsRebuilt(t *testing.T) {
	t.Parallel()
	k := newTransactionLog(t, Options{}, 1)
	k.alternate(30)
	files := k.files()
	names := abortedNames(files)
	flipped := slices.Clone(files[names[1]])
	flipped[len(flipped)-20] ^= 1
	for what, content := range map[string][]byte{"missing": nil, "flipped": flipped, "empty": {}, "swapped": files[names[0]]} {
		k.restart(files)
		path := filepath.Join(k.replicaPath(), names[1])
		must(t, os.Remove(path))
		if content != nil {
			must(t, os.WriteFile(path, content, 0o640))
		}
		got, end, err := k.consume(k.fetch, 0, partitions.ReadCommitted)
		if !errors.Is(err, partitions.ErrAbortedFile) || !slices.Equal(got, k.committed(0, end)) {
			t.Fatalf("%s: got %d records up to offset %d, error %v", what, len(got), end, err)
		}
		k.put(k.files())
		o, i := k.inspect()
		must(t, o.Close())
		if i.Health() != offline.HealthSpare {
			t.Errorf("%s: inspection found %+v", what, i.Findings)
		}
		k.reopen()
		k.lead()
		k.checkAll(what)
		k.restart(k.files())
		if found := k.log.Recovered(); found.Newest == found.Base {
			t.Errorf("%s: the file was not rebuilt", what)
		}
	}
}

// TestAbortedFileInterrupted crashes before, and fails, each step of the checkpoint that writes a file.
func TestAbortedFileInterrupted(t *testing.T) {
	t.Parallel()
	disk := &volatileDisk{t: t}
	k := newTransactionLog(t, Options{Steps: disk}, 1)
	k.alternate(15)
	k.write(1)
	before := k.files()
	pendingCheckpoint := func() *partitions.Checkpoint {
		k.replica.Mark(partitions.Marker{Producer: 1, Number: k.number}, k.now)
		out := k.replica.Outbox()
		must(t, errors.Join(k.log.Append(out.Writes), k.log.Sync()))
		k.replica.Persisted(out.Writes[len(out.Writes)-1].Sequence)
		disk.track(k.replicaPath())
		return k.replica.Outbox().Checkpoint
	}
	clear(k.open)
	must(t, k.log.SaveCheckpoint(pendingCheckpoint()))
	images := append(disk.images, disk.image())
	disk.directory = ""
	for n, image := range images {
		for _, files := range image.crashes(rand.New(rand.NewPCG(1, 1)), 2) {
			k.restart(files)
			k.checkAll(fmt.Sprint("crash before step ", n+1))
			if k.log.Recovered().Newest == k.log.Recovered().Base {
				t.Fatalf("crash before step %d: a checkpoint lists a file that is not durable", n+1)
			}
		}
	}
	k.restart(before)
	c := pendingCheckpoint()
	disk.failAt, disk.failWith = 1, syscall.ENOSPC
	must(t, k.log.SaveCheckpoint(c)) // using the spare file
	k.replica.CheckpointSaved(c.Index)
	k.replica.DropCache()
	k.checkAll("full disk")
}

// A repair keeps the outcome of a transaction whose marker is lost, if a checkpoint knows it.
func TestRepairKeepsAbortedRanges(t *testing.T) {
	t.Parallel()
	k := newTransactionLog(t, Options{}, 1)
	k.alternate(48)
	files := k.files()
	name := format.SegmentName(k.log.segments[2].first)
	k.put(with(files, map[string][]byte{name: make([]byte, len(files[name]))}))
	o, i := k.inspect()
	loss, err := i.Loss()
	must(t, err)
	_, err = o.Repair(i, loss)
	must(t, errors.Join(err, o.Close()))
	k.reopen()
	if found := k.log.Recovered(); found.Newest == found.Base {
		t.Fatal("the checkpoint's files were not kept")
	}
	k.lead()
	k.checkReads("after the gap", k.fetch, loss.Holes[0].Offsets.Next, k.stable())
}

func TestHeirStartsWithoutAbortedFiles(t *testing.T) {
	t.Parallel()
	k := newTransactionLog(t, Options{}, 1)
	k.alternate(16)
	k.restart(k.files())
	found := k.log.Recovered()
	i, err := partitions.Inherit(found, partitions.Placed{Replica: testHeir, Node: 9})
	must(t, err)
	if len(found.Newest.Aborted.Files) != 2 || i.Newest().Index != found.Base.Index {
		t.Errorf("the heir's checkpoint is at entry %d, and it has none of %+v", i.Newest().Index, found.Newest.Aborted.Files)
	}
}

func TestCompactionEndsWithMarkers(t *testing.T) {
	t.Parallel()
	k := newTransactionLog(t, Options{}, 1)
	k.alternate(40)
	k.write(2)
	k.write(1)
	k.end(1, true)
	k.compact()
	k.checkAll("open transaction")
	if k.manifest().Through != 120 {
		t.Fatalf("compacted through offset %d, want the stable offset 120", k.manifest().Through)
	}
	k.end(2, false)
	k.compact()
	k.checkAll("aborted")
	k.write(2)
	k.end(2, false)
	k.compact()
	k.checkAll("only aborted")
	if b := k.replica.Reads().Bounds(); k.manifest().Through != b.HighWatermark || len(abortedNames(k.files())) > 0 {
		t.Errorf("compacted through %d of %d, with files %v", k.manifest().Through, b.HighWatermark, abortedNames(k.files()))
	}
	for range 2 { // the first tick raises Settled
		must(t, k.settle())
		k.now.Time, k.now.Elapsed = k.now.Time+1e6, k.now.Elapsed+time.Hour
		k.replica.Compaction().Tick(k.now, true)
	}
	if out := k.replica.Outbox(); out.Plan != nil || k.replica.Compaction().NeedsPass() {
		t.Errorf("compaction does not come to rest: %+v", out.Plan)
	}
}

// TestQuarantineReadsCommitted loses each segment in turn. The reader may stop early, but must get only
// committed records, and none of a transaction whose marker is lost.
func TestQuarantineReadsCommitted(t *testing.T) {
	t.Parallel()
	k := newTransactionLog(t, Options{}, 1)
	k.alternate(16) // ends with the last checkpoint
	k.write(2)
	for range 60 {
		k.write(3)
	}
	k.end(2, false)
	for range 30 {
		k.write(3)
	}
	k.end(3, true)
	k.write(4)
	for range 30 {
		k.write(4)
	}
	k.end(4, false)
	k.write(2)
	stable, files := k.stable(), k.files()
	quarantined := func(files map[string][]byte) (fetchFunc, id.Offset) {
		k.put(files)
		k.reopen()
		q := replica.NewQuarantine(k.log, partitions.ErrDamaged)
		a, _ := q.ListOffsets(partitions.ListOffsets{At: partitions.OffsetLatest})
		return func(f partitions.Fetch) (partitions.FetchAnswer, error) {
			a, read := q.Fetch(f)
			if read == nil {
				return a, nil
			}
			err := read.Run(k.log)
			return read.Answer, err
		}, a.Withheld.StableOffset(a.HighWatermark)
	}
	fetch, _ := quarantined(files)
	k.checkReads("nothing lost", fetch, 0, stable)
	for name, content := range files {
		if !strings.HasPrefix(name, "0") {
			continue
		}
		fetch, end := quarantined(with(files, map[string][]byte{name: make([]byte, len(content))}))
		for from := id.Offset(0); from < end; from += 7 {
			if got, next, _ := k.consume(fetch, from, partitions.ReadCommitted); !slices.Equal(got, k.committed(from, next)) || next > end {
				t.Fatalf("without %s: offsets %d to %d (stable offset %d) are %v", name, from, next, end, got)
			}
		}
	}
}
