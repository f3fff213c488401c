package batch

import (
	"bytes"
	"encoding/hex"
	"errors"
	"testing"
)

// goldenMarker is the record of a commit marker: Kafka's key and value, then Troupe's header.
const goldenMarker = "3a000000" + "0800000001" + "0c000000000009" + "02" + "0674786e" + "100000000000000102"

var markerLimits = Limits{Bytes: 1000, Decompressed: 1000, Records: 10, Headers: 10, RecordHeaders: 10, AllowTransactional: true}

func TestMarker(t *testing.T) {
	want := Marker{Producer: 1 << 52, Epoch: 3, Number: 0x102, Commit: true, CoordinatorEpoch: 9}
	b := NewMarker(want, 77)
	if got := hex.EncodeToString(b[HeaderSize:]); got != goldenMarker {
		t.Errorf("got the record %s, want %s", got, goldenMarker)
	}
	h, err := Verify(b)
	if err != nil || !h.Control() || !h.Transactional() || h.FirstSequence != NoSequence || h.MaxTimestamp != 77 {
		t.Errorf("got the header %+v, %v", h, err)
	}
	if got, err := ParseMarker(b); got != want || err != nil {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	if n := testing.AllocsPerRun(1, func() { _, _ = ParseMarker(b) }); n != 0 {
		t.Errorf("ParseMarker allocates %v times", n)
	}

	copy(b[atFirstSequence:], []byte{0, 0, 0, 0})
	setAttributes(b, h.Attributes)
	if _, err := Validate(b, markerLimits); !errors.Is(err, ErrMalformed) {
		t.Errorf("a marker from a producer: %v", err)
	}
	if _, err := new(Decompressor).AdmitStored(b, markerLimits); !errors.Is(err, ErrMalformed) {
		t.Errorf("a marker from a backup: %v", err)
	}
}

func TestTransactionalBatch(t *testing.T) {
	builder := NewBuilder(Zstd)
	builder.Append(1, nil, []byte("value"), nil)
	b, _ := builder.BuildTransactional(NoProducer, NoEpoch, NoSequence)
	if _, err := Validate(b, markerLimits); !errors.Is(err, ErrMalformed) {
		t.Errorf("without a producer: %v", err)
	}
	b, _ = builder.BuildTransactional(5, 0, 0)
	if h, err := Validate(b, markerLimits); err != nil || !h.Transactional() || h.Control() || h.Codec() != Zstd {
		t.Errorf("got %+v, %v", h, err)
	}
	plain := markerLimits
	plain.AllowTransactional = false
	if _, err := Validate(b, plain); !errors.Is(err, ErrMalformed) {
		t.Errorf("without a transactional id: %v", err)
	}
	restored, cleared := bytes.Clone(b), bytes.Clone(b)
	_, err := new(Decompressor).AdmitStored(restored, plain)
	ClearProducer(cleared)
	if want, _ := builder.Build(NoProducer, NoEpoch, NoSequence); err != nil || !bytes.Equal(restored, want) || !bytes.Equal(cleared, want) {
		t.Errorf("restored %x (%v) and cleared %x, want %x", restored, err, cleared, want)
	}
}

func FuzzParseMarker(f *testing.F) {
	f.Add(NewMarker(Marker{Producer: 1, Number: 1}, 1))
	f.Add(Hole(1, 5))
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := ParseMarker(b)
		if err != nil {
			return
		}
		if again, err := ParseMarker(NewMarker(m, 1)); again != m || err != nil {
			t.Fatalf("%+v encodes to %+v, %v", m, again, err)
		}
	})
}
