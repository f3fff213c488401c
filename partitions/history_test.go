package partitions

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/id"
)

// Brokers of different releases must compute the same fingerprints.
func TestFingerprintValues(t *testing.T) {
	var h History
	var got []uint64
	for i, kind := range []EntryType{EntryConfiguration, EntryBatch, EntryEmpty, EntryConfiguration, EntryQueue, EntryGap} {
		stepHistory(&h, Entry{Index: id.Index(i + 2), Term: 3, Type: kind, AppendTime: 77, Payload: []byte(strings.Repeat("a", 100))})
		got = append(got, h.Fingerprint)
	}
	if want := []uint64{0, 0xef0bf67a40dae4ec, 0xef0bf67a40dae4ec, 0xfb1e44e158150988, 0xb4a6ed2062a4ed1d, 0}; !cmp.Equal(got, want) {
		t.Errorf("got %#v", got)
	}
}

func TestHistoryBytes(t *testing.T) {
	const want = "0a" + "24000000" + "0900000000000000" + "0700000000000000" + "01000000" +
		"0200000000000000" + "0300000000000000"
	c := &Checkpoint{Index: 8, History: History{Fingerprint: 9, Since: 7, Terms: []TermStart{{2, 3}}}}
	if got := hex.EncodeToString(c.encodeSections()); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if got, err := ParseCheckpoint(c.AppendTo(nil)); err != nil || !cmp.Equal(got.History, c.History) {
		t.Errorf("parsed %+v, %v", got, err)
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
	var h History
	for i := range 100 {
		stepHistory(&h, Entry{Index: id.Index(i), Term: id.Term(i / 2)})
	}
	if p, ok := historyPoint(h, 69); !ok || p.term != 34 {
		t.Errorf("entry 69 is %+v, %v", p, ok)
	}
	if p, ok := historyPoint(h, 67); ok {
		t.Errorf("entry 67 is %+v", p)
	}
}
