package wal

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// newElectedLog creates a log of 30 segments, with an election in most, and a checkpoint at its end.
func newElectedLog(t *testing.T, level id.Level) *timedLog {
	k := newTimedLog(t, level)
	for range 24 {
		k.term++
		k.add(1, 2, 3, 4, 5)
	}
	k.commitAll()
	must(t, k.log.SaveCheckpoint(k.baseAt(k.commit)))
	return k
}

// zeroFile overwrites a file with zeros, and keeps its size.
func zeroFile(t *testing.T, path string) {
	b, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, make([]byte, len(b)), 0o640))
}

func TestStartTouchesNoSettledSegment(t *testing.T) {
	for _, later := range []int{0, 1, 5} { // elections after the checkpoint
		k := newElectedLog(t, SteadyStateLevel)
		settled := k.log.segments[:len(k.log.segments)-1-min(later, 1)]
		for range later {
			k.term++
			k.add(1, 2, 3, 4, 5)
		}
		size := k.log.bytesFrom(0)
		k.reopen(func() {
			for i, s := range settled {
				path := k.log.path(s)
				zeroFile(t, path)
				if i < len(settled)-fsys.CheckedFiles { // even a stat fails
					must(t, os.Remove(path))
					must(t, os.Symlink("nowhere", path))
				}
			}
		})
		k.checkTerms()
		if got := k.log.bytesFrom(0); got != size || later == 0 && !k.log.Index().Complete() {
			t.Errorf("%d later elections: %d bytes, want %d and a complete index", later, got, size)
		}
		k.add(6)
		must(t, k.log.Close())
	}
}

func TestCleanStopLeavesNoLargeSegmentToRead(t *testing.T) {
	for _, crashedBefore := range []bool{false, true} {
		b, s := newBench(t, Options{}), newStory()
		l := b.open()
		s.commit(t, l, s.batches(20, restBytes/10)...)
		if crashedBefore {
			must(t, l.Discard())
			b.restart()
			l = b.open()
		}
		b.directory.SetFeatureLevel(SteadyStateLevel)
		must(t, l.SaveCheckpoint(s.baseAt(s.next-1)))
		must(t, l.Close())
		path := l.path(l.segments[0])
		content, err := os.ReadFile(path)
		must(t, err)
		zeroFile(t, path)
		b.restart()
		l = b.open()
		s.commit(t, l, s.empty())

		// Retention, tiering and compaction begin by looking for the oldest batch.
		must(t, os.WriteFile(path, content, 0o640))
		_, err = l.SkipToOffsets(bornAt + 1)
		must(t, err)
		at, _, found, err := l.FindTime(0, 0, s.offset)
		if scanned := l.segments[0].cached.Load() != nil; at != 0 || !found || err != nil || scanned {
			t.Errorf("found %v at offset %d, scanned %v, error %v", found, at, scanned, err)
		}
		s.check(t, l)
		must(t, l.Close())
	}
}

func TestStopOnAFullDiskBeginsNoSegment(t *testing.T) {
	b, s := newBench(t, Options{Measure: func() partitions.Space { return partitions.Space{Total: 1 << 30} }}), newStory()
	b.directory.SetFeatureLevel(SteadyStateLevel)
	l := b.open()
	s.commit(t, l, s.batch(restBytes))
	must(t, l.Close())
	if len(l.segments) != 1 {
		t.Errorf("the log has %d segments", len(l.segments))
	}
}

func TestSettledDamageIsFoundAndFilled(t *testing.T) {
	cut := func(size int64) func(string) error {
		return func(path string) error { return os.Truncate(path, size) }
	}
	for name, c := range map[string]struct {
		segment int
		damage  func(path string) error
		atStart bool
	}{
		"the first is missing":   {0, os.Remove, true},
		"an old one is missing":  {6, os.Remove, true},
		"a recent one is cut":    {29, cut(300), true},
		"an old one is cut":      {6, cut(300), false},
		"it is cut at an entry":  {6, cut(format.EntryBytes(FrameOverhead + timedBatchBytes)), false},
		"an old one is empty":    {6, cut(0), false},
		"an old one is all zero": {6, func(path string) error { zeroFile(t, path); return nil }, false},
	} {
		t.Run(name, func(t *testing.T) {
			k := newElectedLog(t, SteadyStateLevel)
			last := k.log.segments[c.segment+1].first - 1
			must(t, k.log.Close())
			must(t, c.damage(k.log.path(k.log.segments[c.segment])))
			k.restart()
			k.log = k.open()
			if d := k.log.Recovered().Damage; (d != nil) != c.atStart {
				t.Fatalf("the start found %+v", d)
			}
			_, err := k.log.Entries(last, last+1, 1)
			wantErr(t, err, partitions.ErrDamaged)
			_, err = k.log.ReadBatches(k.baseAt(last).NextOffset-1, k.offset, 1)
			wantErr(t, err, partitions.ErrDamaged)
			if !c.atStart {
				_, _, err = k.log.Scrub(last)
				wantErr(t, err, partitions.ErrDamaged)
			}
			holes, err := k.log.Holes()
			must(t, err)
			for _, h := range holes {
				must(t, k.log.Fill(k.entries[h.First-bornAt-1:h.Last-bornAt]))
			}
			k.reopen(nil)
			k.checkTerms()
			k.checkSegments()
			k.check(t, k.log)
		})
	}
}

// The checkpoint's term must not be taken for that of corrupt entries after it.
func TestTermThatBeginsInDamageAfterTheCheckpoint(t *testing.T) {
	k := newElectedLog(t, SteadyStateLevel)
	k.add(1)
	k.commitAll()
	must(t, k.log.SaveCheckpoint(k.baseAt(k.commit)))
	path := k.log.path(k.log.segments[len(k.log.segments)-1])
	k.term++
	k.rising(4)
	must(t, k.log.Close())
	b, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, bytes.Replace(b, []byte("\xf5TRF"), []byte("gone"), 2), 0o640))
	k.restart()
	if d := k.open().Recovered().Damage; d == nil || d.Kind != partitions.DamageAmnesia {
		t.Errorf("found %+v, want amnesia", d)
	}
}

// Clients and monitoring list the offsets of all partitions soon after a start.
func TestEpochsAtTheEndsNeedNoSearch(t *testing.T) {
	k := newTransactionLog(t, Options{}, 1)
	for range 8 {
		k.alternate(20)
		k.replica.SaveCheckpoint()
		must(t, k.settle())
		k.restart(k.files())
	}
	terms := k.log.Recovered().Terms
	must(t, k.log.Index().Build(1<<30))
	for _, s := range k.log.segments {
		zeroFile(t, k.log.path(s))
	}
	first, last := k.replica.Reads().EpochAt(0), k.replica.Reads().EpochAt(k.replica.Reads().Bounds().HighWatermark)
	if first != terms[0].Term || last != k.replica.Status().Term {
		t.Errorf("got the epochs %d and %d in a log with the terms %v", first, last, terms)
	}
}

func TestStartChecksAbortedFilesByName(t *testing.T) {
	k := newTransactionLog(t, Options{}, 1)
	k.directory.SetFeatureLevel(SteadyStateLevel)
	k.alternate(30)
	path := filepath.Join(k.replicaPath(), abortedNames(k.files())[1])
	must(t, k.log.Close())
	rebuilds := func() bool {
		l := k.bench.open()
		defer l.Close()
		return l.Recovered().Newest == l.Recovered().Base
	}
	zeroFile(t, path)
	k.bench.restart()
	l := k.bench.open()
	next, _, err := l.Scrub(0)
	for next != 0 && err == nil {
		next, _, err = l.Scrub(next)
	}
	wantErr(t, err, partitions.ErrAbortedFile)
	must(t, l.Close())
	k.bench.restart()
	if first, second := rebuilds(), rebuilds(); first || !second {
		t.Errorf("a corrupt file is rebuilt at a start: %v, and on reopening: %v", first, second)
	}
	must(t, os.Remove(path))
	k.bench.restart()
	if !rebuilds() {
		t.Error("a missing file is not rebuilt")
	}
}
