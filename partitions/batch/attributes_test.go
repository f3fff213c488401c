package batch

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"
)

func TestClearBrokerAttributes(t *testing.T) {
	builder := NewBuilder(Gzip)
	builder.Append(1000, nil, []byte("value"), nil)
	plain, err := builder.Build(NoProducer, NoEpoch, NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	for bit := range 16 {
		marked := slices.Clone(plain)
		binary.BigEndian.PutUint16(marked[atAttributes:], binary.BigEndian.Uint16(plain[atAttributes:])|1<<bit)
		binary.BigEndian.PutUint32(marked[atCRC:], checksum(marked))
		damaged := slices.Clone(marked)
		damaged[len(damaged)-1]++
		want, wantDamaged := slices.Clone(marked), slices.Clone(damaged)
		if bit == 3 || bit >= 6 {
			want = plain
		}
		ClearBrokerAttributes(marked)
		if !bytes.Equal(marked, want) {
			t.Errorf("bit %d: got %x, want %x", bit, marked, want)
		}
		ClearBrokerAttributes(damaged)
		if !bytes.Equal(damaged, wantDamaged) {
			t.Errorf("bit %d: a damaged batch was changed", bit)
		}
	}
	for n := range len(plain) { // truncated input must not panic
		ClearBrokerAttributes(plain[:n])
		if Unframed(plain[:n]) {
			t.Errorf("the first %d bytes of a valid batch count as unframed", n)
		}
	}
}
