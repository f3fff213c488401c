package wal

import (
	"bytes"
	"errors"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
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
	r := layOutRig(t, Options{}, map[string][]byte{scrubProgressName: make([]byte, 2*scrubProgressBytes)})
	r.start()
	clear(r.cache.syncs)
	must(t, r.directory.SaveScrubProgress(goldenScrubProgress))
	if len(r.cache.syncs) > 0 {
		t.Errorf("synced %v", r.cache.syncs)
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
