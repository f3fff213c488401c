package wal

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/wal/internal/format"
)

// A log without a base never frees space again, so a checkpoint that replaces a damaged base file
// must stay until there is a new base.
func TestCopyOfADamagedBaseIsKept(t *testing.T) {
	b, l, s := longLog(t, Options{})
	base, next := s.baseAt(l.segments[2].first-1), s.baseAt(l.segments[4].first-1)
	must(t, l.DropFront(base))
	must(t, l.Close())
	path := filepath.Join(b.replicaPath(), format.BaseName(base.Index))
	must(t, os.Rename(path, filepath.Join(b.replicaPath(), format.CheckpointName(base.Index))))
	must(t, os.WriteFile(path, make([]byte, 100), 0o640))
	for start := range 3 {
		b.restart()
		l = b.open()
		if diff := cmp.Diff(base, l.Recovered().Base); diff != "" {
			t.Fatalf("base at start %d (-want +got):\n%s", start, diff)
		}
		s.commit(t, l, s.batches(1, 400)...)
		must(t, l.SaveCheckpoint(s.baseAt(s.next-1)))
	}
	must(t, l.DropFront(next))
	if diff := cmp.Diff([]string{format.BaseName(next.Index), format.CheckpointName(s.next - 1)}, checkpointFiles(t, b)); diff != "" {
		t.Errorf("files after the next trim (-want +got):\n%s", diff)
	}
}
