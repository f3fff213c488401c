package batch

import (
	"bytes"
	"testing"
)

func TestSyntheticMarkerNamesNoProducer(t *testing.T) {
	b := SyntheticMarker(1<<53, 7)
	h, err := Verify(b)
	if err != nil || !h.Control() || h.Producer != NoProducer || h.Epoch != NoEpoch || h.Term != 7 ||
		h.NextOffset() != 1<<53+1 {
		t.Fatalf("header is %+v, %v", h, err)
	}
	records, err := Decode(nil, b, 1<<10)
	if err != nil || len(records) != 1 {
		t.Fatalf("records are %+v, %v", records, err)
	}
	if r := records[0]; r.Offset != 1<<53 || !bytes.Equal(r.Key, []byte{0, 0, 0, 1}) || len(r.Value) != 6 {
		t.Errorf("record is %+v, want a commit marker", r)
	}
	if m, err := ParseMarker(b); err == nil {
		t.Errorf("it is accepted as the marker of a transaction: %+v", m)
	}
}
