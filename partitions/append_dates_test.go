package partitions_test

import (
	"bytes"
	"slices"
	"testing"

	"troupe/partitions"
)

func TestDatesSection(t *testing.T) {
	want := []partitions.AppendDate{{Next: 3, Time: 0x0102}}
	b := (&partitions.Checkpoint{Dates: want}).AppendTo(nil)
	c, err := partitions.ParseCheckpoint(b)
	section := []byte{13, 20, 0, 0, 0, 1, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 2, 1, 0, 0, 0, 0, 0, 0}
	if err != nil || !slices.Equal(c.Dates, want) || !bytes.HasSuffix(b, section) {
		t.Errorf("%x decodes to %+v, %v", b, c, err)
	}
}
