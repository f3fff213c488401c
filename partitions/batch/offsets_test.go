package batch

import (
	"bytes"
	"testing"
)

func TestOffsetsAgreesWithParseHeader(t *testing.T) {
	check := func(b []byte) {
		t.Helper()
		h, err := ParseHeader(b)
		base, next, ok := Offsets(b)
		if ok != (err == nil) || ok && (base != h.BaseOffset || next != h.NextOffset()) {
			t.Fatalf("Offsets(%x) = %d, %d, %v; ParseHeader returns %+v, %v", b, base, next, ok, h, err)
		}
		if has := HasData(b); err == nil && has != (!h.Control() && h.Records > 0) {
			t.Fatalf("HasData(%x) = %v; ParseHeader returns %+v", b, has, h)
		}
	}
	valid := append(Hole(1000, 1007), 0, 0, 0)
	for at := range valid {
		check(valid[:at])
		for value := range 256 {
			changed := bytes.Clone(valid)
			changed[at] = byte(value)
			check(changed)
			changed[atRecords+3] = 1
			check(changed)
		}
	}
}
