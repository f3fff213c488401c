package partitions_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

func TestProducerExpiryBytes(t *testing.T) {
	if got := hex.EncodeToString(partitions.ProducerExpiry{Through: 0x0102}.AppendTo(nil)); got != "0201000000000000" {
		t.Errorf("got %s", got)
	}
	c := partitions.Checkpoint{Producers: make([]partitions.ProducerState, 1), ProducerTimes: []id.Timestamp{3}}
	const want = "07" + "08000000" + "0300000000000000"
	b := c.AppendTo(nil)
	if got := hex.EncodeToString(b); !strings.HasSuffix(got, want) {
		t.Errorf("got %s, want the suffix %s", got, want)
	}
	if got, err := partitions.ParseCheckpoint(b); err != nil || !slices.Equal(got.ProducerTimes, c.ProducerTimes) {
		t.Errorf("got %+v, %v", got, err)
	}
	c.Producers = nil
	if _, err := partitions.ParseCheckpoint(c.AppendTo(nil)); !errors.Is(err, partitions.ErrMalformed) {
		t.Errorf("a time without a producer: %v", err)
	}
}

func FuzzParseProducerExpiry(f *testing.F) {
	f.Add(partitions.ProducerExpiry{Through: 9}.AppendTo(nil))
	f.Add([]byte{1})
	f.Fuzz(func(t *testing.T, b []byte) {
		x, err := partitions.ParseProducerExpiry(b)
		if err != nil && !errors.Is(err, partitions.ErrMalformed) || err == nil && !bytes.Equal(x.AppendTo(nil), b) {
			t.Fatalf("%x parses to %+v, %v", b, x, err)
		}
	})
}

func TestRenamedSection(t *testing.T) {
	b := (&partitions.Checkpoint{Renamed: 0x0102}).AppendTo(nil)
	c, err := partitions.ParseCheckpoint(b)
	if err != nil || c.Renamed != 0x0102 || !bytes.HasSuffix(b, []byte{11, 8, 0, 0, 0, 2, 1, 0, 0, 0, 0, 0, 0}) {
		t.Errorf("%x decodes to %+v, %v", b, c, err)
	}
}

func TestReuseSection(t *testing.T) {
	want := partitions.NameReuse{Reused: 0x0102, Offset: 3}
	b := (&partitions.Checkpoint{Reuse: want}).AppendTo(nil)
	c, err := partitions.ParseCheckpoint(b)
	section := []byte{12, 16, 0, 0, 0, 2, 1, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0}
	if err != nil || c.Reuse != want || !bytes.HasSuffix(b, section) {
		t.Errorf("%x decodes to %+v, %v", b, c, err)
	}
}
