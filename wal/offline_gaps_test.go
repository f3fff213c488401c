package wal

import (
	"slices"
	"strings"
	"testing"

	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

func TestRepairRecordsGapsInLaterCheckpoints(t *testing.T) {
	s := newScene(t, 28)
	name := s.segments()[1]
	files := map[string][]byte{name: corrupt("zero", s.files[name], 400)}
	for _, name := range s.names {
		if strings.HasPrefix(name, format.CheckpointPrefix) {
			c, err := format.ParseCheckpoint(s.files[name], testReplica)
			must(t, err)
			c.TracksGaps = true
			files[name] = format.AppendCheckpoint(nil, testReplica, c)
		}
	}
	l, status := s.repair(s.inspectWith(files))
	if want := (id.Gaps{id.Gap(l.Holes[0].Offsets)}); !l.Folded || !slices.Equal(status.Gaps, want) {
		t.Errorf("got gaps %v after the loss %+v", status.Gaps, l)
	}
}
