package format

import (
	"encoding/binary"
	"slices"
	"testing"

	"troupe/partitions"
)

// TestIsBatchFrameAgreesWithParseFrame changes each byte of a frame to every value, with and without
// a matching checksum.
func TestIsBatchFrameAgreesWithParseFrame(t *testing.T) {
	const index = 6
	entry := partitions.Entry{Index: index, Term: 1, Type: partitions.EntryBatch, Payload: []byte("batch")}
	intact, accepted := AppendFrame(nil, testReplica, entry, index-1), 0
	for at := range intact {
		for value := range 256 {
			changed := slices.Clone(intact)
			changed[at] = byte(value)
			sealed := slices.Clone(changed)
			binary.LittleEndian.PutUint32(sealed[4:], Checksum(testReplica, sealed[8:]))
			for _, b := range [][]byte{changed, sealed, changed[:at]} {
				f, err := parseFrame(b, testReplica)
				want := err == nil && f.Entry.Type == partitions.EntryBatch && f.Entry.Index == index
				if got := IsBatchFrame(b, ChecksumSeed(testReplica), index); got != want {
					t.Fatalf("isBatchFrame(%x) = %v, want %v", b, got, want)
				}
				if want {
					accepted++
				}
			}
		}
	}
	if accepted == 0 {
		t.Error("no frame was valid")
	}
}
