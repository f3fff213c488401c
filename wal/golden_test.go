package wal

import (
	"encoding/hex"
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

var update = flag.Bool("update", false, "write testdata/*.hex anew")

// golden compares bytes with a file. A difference means that logs of earlier versions cannot be read any more.
func golden(t *testing.T, name string, b []byte) {
	t.Helper()
	path := filepath.Join("testdata", name+".hex")
	got := hex.Dump(b)
	if *update {
		must(t, os.WriteFile(path, []byte(got), 0o640))
	}
	want, err := os.ReadFile(path)
	must(t, err)
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Fatalf("%s (-want +got):\n%s", name, diff)
	}
}

// TestSegmentIsTidwalls checks that AppendEntry produces the same bytes as tidwall.
func TestSegmentIsTidwalls(t *testing.T) {
	b := newBench(t, Options{})
	l, s := b.open(), newStory()
	must(t, l.Append([]partitions.Write{{Entries: append([]partitions.Entry{s.empty()}, s.batches(3, 300)...)}}))
	must(t, l.Close())
	var want []byte
	for _, e := range s.entries {
		want = format.AppendEntry(want, testReplica, e, bornAt)
	}
	got, err := fsys.ReadSegment(b.replicaPath(), 2)
	must(t, err)
	if diff := cmp.Diff(hex.Dump(want), hex.Dump(got.Bytes)); diff != "" {
		t.Fatalf("segment (-want +got):\n%s", diff)
	}
}
