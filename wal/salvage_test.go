package wal

import (
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// salvaged is the log of an heir that has inherited from a damaged one.
type salvaged struct {
	files map[string][]byte
	base  *partitions.Checkpoint
	lost  []partitions.Hole
	gaps  []partitions.Span // that are not empty; the last one is the recovery's
}

// salvage damages the log and recovers it. The heir has the same id in another directory, so that
// the test can run it in the log's place.
func (k *transactionLog) salvage(changes map[string][]byte, folded bool) (s salvaged) {
	t := k.t
	t.Helper()
	k.put(with(k.files(), changes))
	k.start()
	must(t, k.bench.open().Close()) // any opening may rewrite the hard state after a crash
	before := k.files()
	from, lost, err := k.directory.Salvage(testPartition, testReplica)
	must(t, err)
	i, err := partitions.Salvage(from, lost, folded, partitions.Placed{Replica: testReplica, Node: 9})
	must(t, err)
	first, last := i.Range()
	var entries []partitions.Entry
	if first <= last {
		entries, err = from.Entries(first, last+1, math.MaxInt)
		must(t, err)
	}
	entries, err = i.Take(entries)
	must(t, err)
	end, state, err := i.End()
	must(t, err)
	must(t, from.Close())
	if left, _ := filepath.Glob(k.replicaPath() + ".*"); len(left) > 0 || !cmp.Equal(before, k.files()) {
		t.Errorf("the survivor's files have changed, or its copy %v is left", left)
	}

	heir := &bench{t: t, path: filepath.Join(fastDirectory(t), "data"), options: k.options}
	heir.start()
	defer heir.kill()
	base, initial := i.Birth()
	must(t, heir.directory.Create(testPartition, testReplica, base, initial))
	to := heir.open()
	must(t, to.Append([]partitions.Write{{Entries: append(entries, end...), HardState: state, Changed: true}}))
	must(t, to.Sync())
	if newest := i.Newest(); newest.Index > base.Index {
		must(t, to.SaveCheckpoint(newest))
	}
	must(t, to.Close())
	s = salvaged{files: map[string][]byte{}, base: base, lost: lost}
	names, err := fsys.NamesIn(heir.replicaPath())
	must(t, err)
	for _, name := range names {
		s.files[name], err = os.ReadFile(filepath.Join(heir.replicaPath(), name))
		must(t, err)
	}
	for _, e := range slices.Concat(entries, end) {
		if span, _, _ := e.Span(); e.Type == partitions.EntryGap && span.First < span.Next {
			s.gaps = append(s.gaps, span)
		}
	}
	return s
}

func (k *transactionLog) zeroed(segment int) map[string][]byte {
	name := format.SegmentName(k.log.segments[segment].first)
	return map[string][]byte{name: make([]byte, len(k.files()[name]))}
}

func TestSalvageAfterJournalLossKeepsAllRecords(t *testing.T) {
	t.Parallel()
	k := newTransactionLog(t, Options{}, 1)
	k.alternate(20)
	stable := k.stable()
	k.write(2) // stays open, so the gap aborts it
	end := k.replica.Reads().Bounds().HighWatermark
	s := k.salvage(map[string][]byte{format.JournalLostName: {}}, false)
	want := []partitions.Span{{First: end, Next: end + partitions.InheritedOffsets}}
	if !slices.Equal(s.gaps, want) || fsys.HasAnyFile(k.path, format.AsideName) {
		t.Fatalf("gaps %v, want %v and nothing kept aside", s.gaps, want)
	}
	k.restart(s.files)
	if got, _, err := k.consume(k.fetch, 0, partitions.ReadCommitted); err != nil || !slices.Equal(got, k.committed(0, stable)) {
		t.Errorf("%v (-want +got):\n%s", err, cmp.Diff(k.committed(0, stable), got))
	}
}

func TestSalvageKeepsRecordsAroundAHole(t *testing.T) {
	t.Parallel()
	k := newTransactionLog(t, Options{}, 1)
	k.alternate(48)
	stable := k.stable()
	s := k.salvage(k.zeroed(2), false)
	if kept, _ := filepath.Glob(filepath.Join(k.path, format.AsideName, "*", "0*")); len(s.gaps) < 2 || len(kept) == 0 {
		t.Fatalf("gaps %v; kept aside: %v", s.gaps, kept)
	}
	k.restart(s.files)
	k.checkReads("after the hole", k.fetch, s.gaps[len(s.gaps)-2].Next, stable)
	beforeHole := func(f partitions.Fetch) (partitions.FetchAnswer, error) {
		if f.Offset >= s.gaps[0].First {
			return partitions.FetchAnswer{}, nil
		}
		a, err := k.fetch(f)
		a.Batches = a.Batches[:min(len(a.Batches), 1)]
		return a, err
	}
	got, _, err := k.consume(beforeHole, 0, partitions.ReadCommitted)
	must(t, err)
	if len(got) == 0 || !slices.Equal(got, k.committed(0, stable)[:len(got)]) {
		t.Errorf("before the hole: %v", got)
	}
}

// Deleted records must not come back if the entry that deleted them is lost.
func TestSalvageKeepsTheLogStart(t *testing.T) {
	t.Parallel()
	k := newTransactionLog(t, Options{}, 1)
	k.alternate(16)
	k.deleteBelow(2)
	segment := k.log.segmentOf(k.log.last)
	k.alternate(32)
	k.restart(k.salvage(k.zeroed(segment), false).files)
	if start := k.replica.Reads().Bounds().LogStart; start != 2 {
		t.Errorf("the log starts at offset %d, want 2", start)
	}
}

func TestSalvageWithoutBaseCheckpoint(t *testing.T) {
	t.Parallel()
	k := newTransactionLog(t, Options{}, 1)
	k.alternate(32)
	stable := k.stable()
	k.restart(k.salvage(map[string][]byte{format.CheckpointName(bornAt): []byte("corrupt")}, false).files)
	k.checkReads("all", k.fetch, 0, stable)
}

func TestSalvageOfAFoldUsesNoEntryAfterAHole(t *testing.T) {
	t.Parallel()
	k := newTransactionLog(t, Options{}, 1)
	k.alternate(16) // ends with the last checkpoint
	for range 120 {
		k.write(2)
	}
	changes := with(k.zeroed(0), k.zeroed(len(k.log.segments)-3))
	end := k.replica.Reads().Bounds().HighWatermark
	s := k.salvage(changes, true)
	if s.base.Index <= s.lost[0].Last || len(s.gaps) != 1 || s.gaps[0].First >= end || s.gaps[0].Next < id.RecoveryGap {
		t.Errorf("the heir starts after entry %d with the gaps %v; lost are %v", s.base.Index, s.gaps, s.lost)
	}
	k.restart(s.files)
}
