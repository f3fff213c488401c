package wal

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/fsys/fsystest"
)

// TestMisnamedSegment: a segment that has the name of another segment of its log does not verify.
// Its first frames count as damage too, because too few bytes precede them to have held the missing
// entries.
func TestMisnamedSegment(t *testing.T) {
	w := newCrashedLog(t)
	whole := w.files[crashedSegment]
	end := whole[w.ends[8]:]
	l, err := w.with(map[string][]byte{crashedSegment: whole[:w.ends[5]], format.SegmentName(6): end})
	w.damaged(l, err, partitions.DamageHole, 6, func(i id.Index) bool { return i < 6 || i > 10 })
}

// TestNameLost: an unacknowledged group commit started several segments, and one's name did not
// reach the disk. The log ends before it.
func TestNameLost(t *testing.T) {
	for lost := 1; lost <= 4; lost++ {
		b := newBench(t, Options{SegmentBytes: 1000, system: &fsystest.Faulty{}})
		l, s := b.open(), newStory()
		s.commit(t, l, s.batches(3, 100)...)
		must(t, l.Append([]partitions.Write{{Entries: s.batches(40, 100)}}))
		end := l.segments[lost].first
		must(t, os.Remove(filepath.Join(b.replicaPath(), format.SegmentName(end))))
		b.restart()
		l = b.open()
		got := l.Recovered()
		if got.Damage != nil || got.Last != end-1 || got.Durable != 4 || got.Torn == 0 || l.Size().Segments != lost {
			t.Fatalf("segment %d lost: recovered %+v, %+v, damage %+v", lost, got, l.Size(), got.Damage)
		}
		s.next, s.offset, s.entries = end, id.Offset(2*(end-2)), s.entries[:end-2]
		s.check(t, l)
		s.commit(t, l, s.batches(30, 100)...)
		s.check(t, l)
		b.restart()
		l = b.open()
		s.check(t, l)
		must(t, l.Close())
	}
}

// TestDurableFarBack: an unacknowledged group commit fills more than the two segments that an open
// always reads.
func TestDurableFarBack(t *testing.T) {
	b := newBench(t, Options{SegmentBytes: 1000, system: &fsystest.Faulty{}})
	l, s := b.open(), newStory()
	s.commit(t, l, s.batches(3, 100)...)
	must(t, l.Append([]partitions.Write{{Entries: s.batches(40, 100)}}))
	path := filepath.Join(b.replicaPath(), crashedSegment)
	content, err := os.ReadFile(path)
	must(t, err)
	content[len(content)-1] ^= 1
	must(t, os.WriteFile(path, content, 0o640))
	b.restart()
	l = b.open()
	if got := l.Recovered(); got.Damage != nil || got.Durable != 4 || l.Size().Segments != 1 {
		t.Fatalf("recovered %+v, %+v, damage %+v", got, l.Size(), got.Damage)
	}
	must(t, l.Close())
}

// TestCommitClamped: the commit index may be above the last entry, if the hard state reached the
// disk and the entries did not.
func TestCommitClamped(t *testing.T) {
	w := newCrashedLog(t)
	slots := format.NewSlots(Slot{Sequence: 9, Replica: testReplica, HardState: partitions.HardState{Term: 1, Vote: 3, Commit: 14}, Durable: 11})
	l, err := w.with(map[string][]byte{format.HardStateName: slots, crashedSegment: w.files[crashedSegment][:w.ends[12]+5]})
	must(t, err)
	want := partitions.HardState{Term: 1, Vote: 3, Commit: 12}
	if diff := cmp.Diff(want, l.Recovered().HardState); diff != "" {
		t.Fatalf("hard state (-want +got):\n%s", diff)
	}
	must(t, l.Close())
}

// TestTermOfTheLog: an entry has a later term than the hard state, whose update was lost. No vote
// in that term was ever sent.
func TestTermOfTheLog(t *testing.T) {
	w := newCrashedLog(t)
	segment := format.AppendEntry(bytes.Clone(w.files[crashedSegment]), testReplica,
		partitions.Entry{Index: 15, Term: 6, Type: partitions.EntryEmpty}, 11)
	l, err := w.with(map[string][]byte{crashedSegment: segment})
	must(t, err)
	got := l.Recovered()
	if got.HardState != (partitions.HardState{Term: 6, Commit: 11}) || got.Last != 15 {
		t.Fatalf("recovered %+v", got)
	}
	must(t, l.Close())
	l, err = w.directory.Open(testPartition, testReplica) // and it was made durable
	must(t, err)
	if got := l.Recovered(); got.HardState != (partitions.HardState{Term: 6, Commit: 11}) {
		t.Fatalf("recovered again %+v", got)
	}
	must(t, l.Close())
}

// TestUnfinishedFiles: files that a crash left unfinished are removed.
func TestUnfinishedFiles(t *testing.T) {
	w := newCrashedLog(t)
	for _, name := range []string{format.CheckpointName(9), format.HardStateName, crashedSegment} {
		l, err := w.with(map[string][]byte{name + fsys.NewSuffix: []byte("half")})
		w.torn(l, err, wreckLast, 0)
		if _, err := os.Stat(filepath.Join(w.replicaPath(), name+fsys.NewSuffix)); !errors.Is(err, os.ErrNotExist) {
			t.Fatalf("%s is still there: %v", name+fsys.NewSuffix, err)
		}
	}
}

// TestNameOfTheTailAfterCut: after a truncation, the last segment's name must still be fsynced.
func TestNameOfTheTailAfterCut(t *testing.T) {
	sys := &fsystest.Faulty{}
	b := newBench(t, Options{SegmentBytes: 1000, system: sys})
	l, s := b.open(), newStory()
	s.commit(t, l, s.batches(3, 100)...)
	must(t, l.Append([]partitions.Write{{Entries: s.batches(13, 100)}}))
	tail := l.segments[len(l.segments)-1].first
	if tail == 2 || tail > s.next-2 {
		t.Fatalf("the last segment begins at %d of %d", tail, s.next)
	}
	s.next, s.term = s.next-1, 2
	must(t, l.Append([]partitions.Write{{Entries: s.batches(1, 50)}}))
	from := len(sys.Trace)
	must(t, l.Sync())
	if got, want := fmt.Sprint(sys.Trace[from:]), "[fsync tail fsync directory write]"; got != want {
		t.Fatalf("got %s, want %s", got, want)
	}
	must(t, l.Close())
}

func TestBrokenInvariants(t *testing.T) {
	b := newBench(t, Options{system: &fsystest.Faulty{}})
	l, s := b.open(), newStory()
	s.commit(t, l, s.batches(4, 100)...)
	above := initialCheckpoint()
	above.Index = s.next
	for name, f := range []func(){
		func() { _ = l.SaveCheckpoint(&above) },                                                         // of what is not durable
		func() { _ = l.Append([]partitions.Write{{Entries: []partitions.Entry{{Index: s.next - 1}}}}) }, // what is committed
		func() { // a gap
			_ = l.Append([]partitions.Write{{Entries: []partitions.Entry{{Index: s.next, Term: 1, Type: 1}, {Index: s.next + 2}}}})
		},
	} {
		func() {
			defer func() {
				if _, ok := recover().(*partitions.InvariantError); !ok {
					t.Fatalf("%d: no panic", name)
				}
			}()
			f()
		}()
	}
	s.commit(t, l, s.batches(2, 100)...) // nothing of what was half-staged is left
	s.check(t, l)
	must(t, l.Close())
	wantErr(t, l.Append([]partitions.Write{{}}), partitions.ErrClosed)
	wantErr(t, l.Sync(), partitions.ErrClosed)
}

// TestTornBeforeReported tears the first of two appends without a sync between them. Nothing
// records it as durable.
func TestTornBeforeReported(t *testing.T) {
	b := newBench(t, Options{system: &fsystest.Faulty{}})
	l, s := b.open(), newStory()
	s.commit(t, l, s.batches(3, 100)...)
	from := l.Size().Bytes - HardStateBytes - l.checkpoints.bytes.Load()
	must(t, l.Append([]partitions.Write{{Entries: s.batches(2, 100)}}))
	must(t, l.Append([]partitions.Write{{Entries: s.batches(2, 100)}}))
	path := filepath.Join(b.replicaPath(), crashedSegment)
	content, err := os.ReadFile(path)
	must(t, err)
	content[from+60] ^= 1
	must(t, os.WriteFile(path, content, 0o640))
	b.restart()
	l = b.open()
	if got := l.Recovered(); got.Damage != nil || got.Last != 4 || got.Durable != 4 {
		t.Fatalf("recovered %+v, damage %+v", got, got.Damage)
	}
	must(t, l.Close())
}

// TestKeepSparesTheNewest: a crash tears the write of a new term and loses the scratch slot. The
// previous term remains.
func TestKeepSparesTheNewest(t *testing.T) {
	b := newBench(t, Options{system: &fsystest.Faulty{}})
	l := b.open()
	path := filepath.Join(b.replicaPath(), format.HardStateName)
	for term := id.Term(2); term < 7; term++ {
		before, err := os.ReadFile(path)
		must(t, err)
		state := partitions.HardState{Term: term, Vote: id.Replica(term), Commit: 1}
		must(t, l.Append([]partitions.Write{{HardState: state, Changed: true}}))
		must(t, l.Sync())
		content, err := os.ReadFile(path)
		must(t, err)
		got, err := format.ParseSlots(content)
		must(t, err)
		if got.HardState != state {
			t.Fatalf("term %d: %+v", term, got)
		}
		for place := range format.SlotCount {
			block := content[place*format.SlotBlock:][:format.SlotBlock]
			if !bytes.Equal(block, before[place*format.SlotBlock:][:format.SlotBlock]) {
				clear(block)
			}
		}
		got, err = format.ParseSlots(content)
		must(t, err)
		if got.HardState.Term != term-1 {
			t.Fatalf("without what term %d wrote: %+v", term, got)
		}
	}
	must(t, l.Close())
}

// TestReadersWaitForCut: no file shrinks during a read.
func TestReadersWaitForCut(t *testing.T) {
	sys := &fsystest.Faulty{}
	b := newBench(t, Options{SegmentBytes: 1000, system: sys})
	l, s := b.open(), newStory()
	must(t, l.Append([]partitions.Write{{Entries: s.batches(20, 100)}}))
	removals := 0
	sys.Watch = func(what string) {
		if what != "fsync directory" {
			return
		}
		removals++
		if l.fileLock.TryRLock() {
			t.Error("a segment is removed while readers are let in")
			l.fileLock.RUnlock()
		}
	}
	s.next = 4
	must(t, l.Append([]partitions.Write{{Entries: s.batches(1, 100)}}))
	sys.Watch = nil
	if removals == 0 {
		t.Fatal("no segment was removed")
	}
	must(t, l.Close())
}

// A torn write that started two segments leaves no accepted entry in them. The terms before them
// are still found.
func TestTermsInFrontOfTornSegments(t *testing.T) {
	b := newBench(t, Options{SegmentBytes: 1024})
	l, s := b.open(), newStory()
	s.commit(t, l, s.batch(2000))
	s.term = 2
	s.commit(t, l, s.batch(2000), s.batch(2000))
	must(t, l.Close())
	must(t, os.WriteFile(filepath.Join(b.replicaPath(), format.SegmentName(s.next)), []byte{200, 1, 2, 3}, 0o600))
	must(t, os.WriteFile(filepath.Join(b.replicaPath(), format.SegmentName(s.next+1)), nil, 0o600))
	l = b.open()
	want := []partitions.TermStart{{Index: 2, Term: 1}, {Index: 3, Term: 2}}
	if r := l.Recovered(); r.Last != s.next-1 || r.Torn != 4 || r.Damage != nil || !slices.Equal(r.Terms, want) {
		t.Errorf("recovered %+v, damage %+v; want a tear of 4 bytes behind entry %d and terms %v", r, r.Damage, s.next-1, want)
	}
	s.commit(t, l, s.batch(100))
	s.check(t, l)
	must(t, l.Close())
}
