package batch

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"troupe/simulation/testenv"

	"github.com/klauspost/compress/zstd"
)

// streamed builds a batch of values as a streaming encoder with the given window would.
func streamed(t *testing.T, window int, values ...[]byte) []byte {
	t.Helper()
	b := NewBuilder(None)
	for _, v := range values {
		b.Append(1, nil, v, nil)
	}
	plain, err := b.Build(NoProducer, NoEpoch, NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	var frame bytes.Buffer
	w, err := zstd.NewWriter(&frame, zstd.WithWindowSize(window), zstd.WithEncoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	for _, piece := range [][]byte{plain[HeaderSize : HeaderSize+1], plain[HeaderSize+1:]} {
		if _, err := w.Write(piece); err != nil {
			t.Fatal(err)
		}
		if err := w.Flush(); err != nil { // without it a short frame has no window
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	data := append(bytes.Clone(plain[:HeaderSize]), frame.Bytes()...)
	binary.BigEndian.PutUint32(data[atLength:], uint32(len(data)-atTerm))
	binary.BigEndian.PutUint16(data[atAttributes:], uint16(Zstd))
	binary.BigEndian.PutUint32(data[atCRC:], checksum(data))
	return data
}

// A batch may both lack its max timestamp and declare a large window. The caller still needs the
// NewestError, to stamp it.
func TestAdmitTellsTheNewestTimeOfNarrowedBatches(t *testing.T) {
	data := streamed(t, 32<<20, []byte("a"))
	StampNewest(data, -1)
	limits := Limits{Bytes: 1 << 20, Decompressed: 1 << 20, Records: 10}
	newest := (*NewestError)(nil)
	if _, err := new(Decompressor).Admit(data, limits); !errors.As(err, &newest) || newest.Newest != 1 {
		t.Errorf("%v", err)
	}
}

// A window above the limit is narrowed if the records allow it.
func TestAdmitNarrowsWindows(t *testing.T) {
	testenv.Long(t)
	limits := Limits{Bytes: 32 << 20, Decompressed: 32 << 20, Records: 10, Headers: 10, RecordHeaders: 10}
	far := make([]byte, 9<<20) // nothing in it repeats
	random := rand.NewChaCha8([32]byte{1})
	_, _ = random.Read(far)
	for name, c := range map[string]struct {
		window int
		values [][]byte
		want   error
	}{
		"few bytes, 32 MiB":                 {32 << 20, [][]byte{[]byte("a"), []byte("b")}, nil},
		"few bytes, 512 MiB":                {512 << 20, [][]byte{[]byte("a"), []byte("b")}, nil},
		"few bytes, 8 MiB":                  {8 << 20, [][]byte{[]byte("a"), []byte("b")}, nil},
		"a repetition of what is far back":  {32 << 20, [][]byte{far, far[:1<<20]}, ErrTooLarge},
		"more than 8 MiB and no repetition": {32 << 20, [][]byte{far}, nil},
	} {
		data := streamed(t, c.window, c.values...)
		if _, err := Validate(data, limits); (err != nil) != (c.window > maxWindow) {
			t.Errorf("%s, as it came: %v", name, err)
		} else if err != nil && !strings.Contains(err.Error(), "zstd window") {
			t.Errorf("%s: the error does not name the limit: %v", name, err)
		}
		damaged := bytes.Clone(data)
		damaged[len(damaged)-1]++
		before := bytes.Clone(damaged)
		if _, err := new(Decompressor).Admit(damaged, limits); !errors.Is(err, ErrChecksum) || !bytes.Equal(damaged, before) {
			t.Errorf("%s: damaged: %v", name, err)
		}
		_, err := new(Decompressor).Admit(data, limits)
		if !errors.Is(err, c.want) || err != nil && !strings.Contains(err.Error(), "zstd window") {
			t.Errorf("%s, narrowed: %v", name, err)
		}
		if err != nil {
			continue
		}
		records, err := Decode(nil, data, limits.Decompressed)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		for i, r := range records {
			if len(records) != len(c.values) || !bytes.Equal(r.Value, c.values[i]) {
				t.Fatalf("%s: other records came out", name)
			}
		}
	}
}
