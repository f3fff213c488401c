package main

import (
	"os"
	"testing"

	"troupe/cmd/troupe/internal/offline"
	"troupe/simulation/testenv"
)

// The cluster has seen the first readmitted copy of a snapshot, so a second one must start above it.
func TestReadmitSameSnapshotTwice(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	original := cluster(t, 1)[0]
	if err := original.Drain(); err != nil {
		t.Fatal(err)
	}
	var previous uint64
	for range 2 {
		copied := t.TempDir()
		if err := os.CopyFS(copied, os.DirFS(original.data())); err != nil {
			t.Fatal(err)
		}
		must(t, "", "cluster", "readmit", copied, "--accept-loss")
		d, err := offline.OpenDirectory("test", copied)
		if err != nil {
			t.Fatal(err)
		}
		incarnation := d.Identity().Incarnation
		d.Close()
		if incarnation <= previous {
			t.Errorf("readmitted as incarnation %d after %d", incarnation, previous)
		}
		previous = incarnation
	}
}
