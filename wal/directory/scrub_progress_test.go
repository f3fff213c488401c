package directory

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/fsys/fsystest"
)

var goldenScrubProgress = partitions.ScrubProgress{
	Completed: 1, Elapsed: 2, Partition: id.Partition{Topic: 3, Number: 4},
	Position: partitions.ScrubPosition{Offset: 5, EndOffset: 6, Index: 7, LastIndex: 8, Bytes: 9},
	Findings: [8]partitions.ScrubFinding{7: {Partition: id.Partition{Topic: 10}, Position: partitions.ScrubPosition{Bytes: 11}}},
}

func TestScrubProgressFormat(t *testing.T) {
	b := encodeScrubProgress(goldenScrubProgress)
	golden(t, "scrub", b)
	for i := range b {
		flipped := bytes.Clone(b)
		flipped[i] ^= 1
		for _, invalid := range [][]byte{flipped, b[:i]} {
			if got := parseScrubProgress(invalid); got != (partitions.ScrubProgress{}) {
				t.Errorf("%x reads as %+v", invalid, got)
			}
		}
	}
}

func TestScrubProgressOutlastsARestartWithoutFsync(t *testing.T) {
	sys := &fsystest.Faulty{}
	r := newBench(t, Options{Hooks: Hooks{System: sys}})
	must(t, os.WriteFile(filepath.Join(r.path, scrubProgressName), make([]byte, 2*scrubProgressBytes), 0o640))
	r.restart()
	sys.Trace = nil
	must(t, r.directory.SaveScrubProgress(goldenScrubProgress))
	if !slices.Equal(sys.Trace, []string{"write"}) {
		t.Errorf("got the steps %q, want one write and no fsync", sys.Trace)
	}
	must(t, r.directory.Close())
	if err := r.directory.SaveScrubProgress(partitions.ScrubProgress{}); !errors.Is(err, partitions.ErrClosed) {
		t.Errorf("a save after Close returned %v", err)
	}
	r.start()
	if got := r.directory.LoadScrubProgress(); got != goldenScrubProgress {
		t.Errorf("loaded %+v", got)
	}
}

func FuzzScrubProgress(f *testing.F) {
	f.Add(encodeScrubProgress(goldenScrubProgress))
	f.Fuzz(func(t *testing.T, b []byte) {
		if p := parseScrubProgress(b); p != (partitions.ScrubProgress{}) && !bytes.HasPrefix(b, encodeScrubProgress(p)) {
			t.Fatalf("%x reads as %+v", b, p)
		}
	})
}
