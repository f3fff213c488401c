package wal

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/fsys/fsystest"
)

// baseAt returns the checkpoint that a trim would take after an entry.
func (s *story) baseAt(end id.Index) *partitions.Checkpoint {
	c := initialCheckpoint()
	for _, e := range s.entries {
		if e.Index > end {
			break
		}
		c.Index, c.Term = e.Index, e.Term
		if span, ok := format.BatchSpan(&e); ok {
			c.NextOffset = span.Next
		}
	}
	c.LogStart = c.NextOffset
	return &c
}

// checkAfterBase compares the log with the part of the story after a base.
func (s *story) checkAfterBase(t *testing.T, l *Log, base *partitions.Checkpoint) {
	t.Helper()
	first := base.Index + 1
	var got []partitions.Entry
	for lo := first; lo < s.next; {
		entries, err := l.Entries(lo, s.next, 1<<16)
		must(t, err)
		got = append(got, entries...)
		lo += id.Index(len(entries))
	}
	if diff := cmp.Diff(lines(s.entries[first-bornAt-1:]), lines(got)); diff != "" {
		t.Fatalf("entries (-want +got):\n%s", diff)
	}
	if base.NextOffset > 0 {
		_, err := l.ReadBatches(base.NextOffset-1, s.offset, 1)
		wantErr(t, err, partitions.ErrOffsetOutOfRange)
		_, err = l.Entries(base.Index, s.next, 1)
		wantErr(t, err, ErrRange)
	}
	batches, err := l.ReadBatches(base.NextOffset, s.offset, 1)
	must(t, err)
	if !bytes.Equal(batches[0], s.batchAt(base.NextOffset)) {
		t.Fatalf("another batch than that at offset %d", base.NextOffset)
	}
	at, _, found, err := l.FindTime(0, 0, s.offset)
	if err != nil || !found || at != base.NextOffset {
		t.Fatalf("first time at offset %d (%v, %v), want %d", at, found, err, base.NextOffset)
	}
}

func (s *story) batchAt(offset id.Offset) []byte {
	for _, e := range s.entries {
		if span, ok := format.BatchSpan(&e); ok && span.Base == offset {
			return e.Payload
		}
	}
	return nil
}

// longLog is a log of many segments with its newest checkpoint at the end.
func longLog(t *testing.T, options Options) (*bench, *Log, *story) {
	t.Helper()
	options.SegmentBytes = 2048
	b := newBench(t, options)
	l, s := b.open(), newStory()
	s.commit(t, l, s.empty())
	for range 12 {
		s.commit(t, l, s.batches(4, 400)...)
	}
	c := s.baseAt(s.next - 1)
	c.LogStart = 40
	must(t, l.SaveCheckpoint(c))
	return b, l, s
}

func TestFrontEnd(t *testing.T) {
	_, l, s := longLog(t, Options{})
	var ends []id.Index // of the segments
	for _, seg := range l.segments[1:] {
		ends = append(ends, seg.first-1)
	}
	for start := id.Offset(0); start <= s.offset; start++ {
		for _, below := range []id.Index{0, 5, 20, s.next - 1} {
			var want id.Index
			for _, end := range ends {
				if s.baseAt(end).NextOffset <= start && end <= below {
					want = end
				}
			}
			if got, err := l.FrontEnd(start, below); err != nil || got != want {
				t.Fatalf("front below offset %d and through entry %d ends at %d (%v), want %d", start, below, got, err, want)
			}
		}
	}
	must(t, l.Close())
	_, err := l.FrontEnd(1, 1)
	wantErr(t, err, partitions.ErrClosed)
}

func TestDropFront(t *testing.T) {
	b, l, s := longLog(t, Options{})
	for _, start := range []id.Offset{20, 50, 90} {
		before := l.Size()
		end, err := l.FrontEnd(start, s.next-1)
		must(t, err)
		base := s.baseAt(end)
		must(t, l.DropFront(base))
		if now := l.Size(); now.Segments >= before.Segments || now.Bytes >= before.Bytes {
			t.Fatalf("%+v before, %+v after", before, now)
		}
		s.checkAfterBase(t, l, base)
		s.commit(t, l, s.batches(4, 400)...) // tidwall's handle is unaffected
		s.checkAfterBase(t, l, base)
		for _, end := range []func(){func() { must(t, l.Close()) }, b.restart} {
			end()
			l = b.open()
			got := l.Recovered()
			if diff := cmp.Diff(base, got.Base); diff != "" {
				t.Fatalf("base (-want +got):\n%s", diff)
			}
			if got.First != base.Index+1 || got.Last != s.next-1 || got.Damage != nil || got.Newest.Index < base.Index {
				t.Fatalf("recovered %+v", got)
			}
			s.checkAfterBase(t, l, base)
		}
		if names := checkpointFiles(t, b); len(names) != 2 || names[0] != format.BaseName(base.Index) {
			t.Fatalf("checkpoint files %v", names)
		}
		if sum := size(t, b); l.Size().Bytes != sum {
			t.Fatalf("the log says %d bytes, its files have %d", l.Size().Bytes, sum)
		}
		c := s.baseAt(s.next - 1) // as a replica does after a new log start
		must(t, l.SaveCheckpoint(c))
	}
}

func size(t *testing.T, b *bench) (sum int64) {
	t.Helper()
	entries, err := os.ReadDir(b.replicaPath())
	must(t, err)
	for _, e := range entries {
		info, err := e.Info()
		must(t, err)
		sum += info.Size()
	}
	return sum
}

func checkpointFiles(t *testing.T, b *bench) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(b.replicaPath())
	must(t, err)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), format.BasePrefix) || strings.HasPrefix(e.Name(), format.CheckpointPrefix) {
			names = append(names, e.Name())
		}
	}
	return names
}

// TestDropFrontInterrupted opens every state that a crash in DropFront can leave: the base renamed
// or not, any subset of the obsolete segments, and the old checkpoints present or gone.
func TestDropFrontInterrupted(t *testing.T) {
	b, l, s := longLog(t, Options{})
	before := readFiles(t, b.replicaPath())
	front := slices.Clone(l.segments[:4])
	base := s.baseAt(l.segments[4].first - 1)
	must(t, l.DropFront(base))
	must(t, l.Close())
	after := readFiles(t, b.replicaPath())
	open := func(what string, files map[string][]byte, base *partitions.Checkpoint) {
		must(t, os.RemoveAll(b.replicaPath()))
		must(t, os.Mkdir(b.replicaPath(), 0o750))
		for name, bytes := range files {
			must(t, os.WriteFile(filepath.Join(b.replicaPath(), name), bytes, 0o640))
		}
		b.restart()
		l := b.open()
		got := l.Recovered()
		if got.Damage != nil || got.First != base.Index+1 || cmp.Diff(base, got.Base) != "" {
			t.Fatalf("%s: recovered %+v", what, got)
		}
		s.checkAfterBase(t, l, base)
		for _, seg := range front {
			if _, err := os.Stat(l.path(seg)); base.Index != bornAt && err == nil {
				t.Fatalf("%s: segment %d is still there", what, seg.first)
			}
		}
		must(t, l.Close())
	}
	unnamed := maps.Clone(before)
	unnamed[format.BaseName(base.Index)+fsys.NewSuffix] = after[format.BaseName(base.Index)][:20]
	born := initialCheckpoint()
	open("base without a name", unnamed, &born)
	for left := range 1 << len(front) {
		for _, old := range []bool{true, false} {
			files := maps.Clone(after)
			for i, seg := range front {
				if left&(1<<i) != 0 {
					files[format.SegmentName(seg.first)] = before[format.SegmentName(seg.first)]
				}
			}
			if old {
				files[format.CheckpointName(bornAt)] = before[format.CheckpointName(bornAt)]
			}
			open(fmt.Sprintf("leftovers %b, old base %v", left, old), files, base)
		}
	}
	// The base is corrupt. Its name still identifies the leftovers, and the newest checkpoint is
	// used.
	files := maps.Clone(after)
	files[format.BaseName(base.Index)] = []byte("damaged")
	files[format.SegmentName(front[1].first)] = before[format.SegmentName(front[1].first)]
	must(t, os.RemoveAll(b.replicaPath()))
	must(t, os.Mkdir(b.replicaPath(), 0o750))
	for name, bytes := range files {
		must(t, os.WriteFile(filepath.Join(b.replicaPath(), name), bytes, 0o640))
	}
	b.restart()
	got := b.open().Recovered()
	if got.Base != nil || got.Damage != nil || got.First != base.Index+1 || got.Newest.Index != s.next-1 {
		t.Fatalf("recovered %+v", got)
	}
	// A segment after the base is gone. That is damage, not a leftover.
	delete(files, format.SegmentName(base.Index+1))
	must(t, os.Remove(filepath.Join(b.replicaPath(), format.SegmentName(base.Index+1))))
	b.restart()
	got = b.open().Recovered()
	if got.Damage == nil || got.Damage.Kind != partitions.DamageHole || got.Damage.Index != base.Index+1 {
		t.Fatalf("recovered %+v", got)
	}
}

func readFiles(t *testing.T, directory string) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	entries, err := os.ReadDir(directory)
	must(t, err)
	for _, e := range entries {
		files[e.Name()], err = os.ReadFile(filepath.Join(directory, e.Name()))
		must(t, err)
	}
	return files
}

// TestNothingDroppedWithoutBase: a lost checkpoint file must not turn needed segments into
// leftovers.
func TestNothingDroppedWithoutBase(t *testing.T) {
	b, l, s := longLog(t, Options{})
	must(t, l.Close())
	must(t, os.Remove(filepath.Join(b.replicaPath(), format.CheckpointName(bornAt))))
	b.restart()
	l = b.open()
	if got := l.Recovered(); got.Base != nil || got.First != bornAt+1 {
		t.Fatalf("recovered %+v", got)
	}
	s.check(t, l)
}

// TestDropFrontFails fails each operation in turn. Whatever was not dropped is still there, in this
// process and the next.
func TestDropFrontFails(t *testing.T) {
	for _, after := range []bool{false, true} {
		for failAt := 1; ; failAt++ {
			sys := &fsystest.Faulty{After: after}
			b, l, s := longLog(t, Options{system: sys})
			base := s.baseAt(l.segments[4].first - 1)
			sys.FailAt = sys.Count + failAt
			err := l.DropFront(base)
			reached := sys.Count >= sys.FailAt
			failed := sys.FailAt
			sys.FailAt = 0
			if !reached {
				must(t, err)
				if failAt < 4 {
					t.Fatalf("only %d operations", failAt)
				}
				break
			}
			wantErr(t, err, fsystest.ErrDisk)
			named := slices.Contains(checkpointFiles(t, b), format.BaseName(base.Index))
			// The state after a failed rename is unknown.
			if err := l.Sync(); (named || sys.Trace[failed-1] == "rename") != (err != nil) {
				t.Fatalf("operation %d: the base has its name: %v; the next Sync returns %v", failAt, named, err)
			}
			_ = l.Close()
			l = b.open()
			if !named {
				c := initialCheckpoint()
				base = &c
			}
			s.checkAfterBase(t, l, base)
			must(t, l.Close())
		}
	}
}

// TestReadersBesideDropFront: a concurrent reader gets the records, or the error that they were
// deleted.
func TestReadersBesideDropFront(t *testing.T) {
	_, l, s := longLog(t, Options{})
	stop := readBeside(t, l, s, partitions.ErrOffsetOutOfRange, func() {})
	for start := id.Offset(10); start < s.offset-10; start += 3 {
		end, err := l.FrontEnd(start, s.next-1)
		must(t, err)
		if end > 0 {
			must(t, l.DropFront(s.baseAt(end)))
		}
	}
	stop()
}

// TestStartKeeping compares with the sizes of the batches: at least the given number of bytes stay,
// and not much more.
func TestStartKeeping(t *testing.T) {
	const segmentBytes = 2000
	b, l, s := longLog(t, Options{SegmentBytes: segmentBytes})
	keptFrom := func(start id.Offset) (bytes int64) {
		for _, e := range s.entries {
			if span, ok := format.BatchSpan(&e); ok && span.Base >= start {
				bytes += int64(len(e.Payload))
			}
		}
		return bytes
	}
	for _, again := range []func(){func() {}, func() { b.restart(); l = b.open() }} {
		again()
		for bytes := int64(0); bytes < keptFrom(0)+segmentBytes; bytes += 97 {
			at, err := l.StartKeeping(bytes)
			if kept := keptFrom(at); err != nil || kept < bytes && at > 0 || kept > bytes*5/4+3*segmentBytes {
				t.Fatalf("to keep %d bytes the log starts at %d, which keeps %d; %v", bytes, at, kept, err)
			}
		}
	}
	if at, err := l.StartKeeping(1); err != nil || at >= s.offset {
		t.Errorf("one byte: from offset %d of %d, %v; what is written to stays", at, s.offset, err)
	}
}
