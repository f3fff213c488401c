package replica

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Brokers of different releases must compute the same fingerprints.
func TestFingerprintValues(t *testing.T) {
	var h partitions.History
	var got []uint64
	for i, kind := range []partitions.EntryType{partitions.EntryConfiguration, partitions.EntryBatch, partitions.EntryEmpty, partitions.EntryConfiguration, partitions.EntryQueue, partitions.EntryGap} {
		stepHistory(&h, partitions.Entry{Index: id.Index(i + 2), Term: 3, Type: kind, AppendTime: 77, Payload: []byte(strings.Repeat("a", 100))})
		got = append(got, h.Fingerprint)
	}
	if want := []uint64{0, 0xef0bf67a40dae4ec, 0xef0bf67a40dae4ec, 0xfb1e44e158150988, 0xb4a6ed2062a4ed1d, 0}; !cmp.Equal(got, want) {
		t.Errorf("got %#v", got)
	}
}

func TestLogPointBytes(t *testing.T) {
	m := sampleMessages()[KindHeartbeat-1]
	want := "010304" + hex.EncodeToString(m.AppendTo(nil)[3:]) + "0700000000000000" + "0500000000000000" + "0900000000000000"
	m.point = logPoint{7, 5, 9}
	if got := hex.EncodeToString(m.AppendTo(nil)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestHistoryKeepsTheLastTerms(t *testing.T) {
	var h partitions.History
	for i := range 100 {
		stepHistory(&h, partitions.Entry{Index: id.Index(i), Term: id.Term(i / 2)})
	}
	if p, ok := historyPoint(h, 69); !ok || p.term != 34 {
		t.Errorf("entry 69 is %+v, %v", p, ok)
	}
	if p, ok := historyPoint(h, 67); ok {
		t.Errorf("entry 67 is %+v", p)
	}
}
