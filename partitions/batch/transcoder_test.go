package batch

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// From every codec to every other, a batch keeps its records and all of its header but the codec.
func TestTranscode(t *testing.T) {
	var transcoder Transcoder
	limits := within(1<<20, 1<<20)
	for from := None; from <= Zstd; from++ {
		for to := None; to <= Zstd; to++ {
			source := build(t, from, samples())
			before := bytes.Clone(source)
			out, err := transcoder.Transcode(source, Compression{Codec: to}, limits)
			if err != nil {
				t.Fatalf("%v to %v: %v", from, to, err)
			}
			got, err := Validate(out, limits)
			want, _ := ParseHeader(source)
			want.Length, want.CRC, want.Attributes = got.Length, got.CRC, int16(to)
			if err != nil || got != want || !bytes.Equal(source, before) {
				t.Errorf("%v to %v: header %+v, %v; want %+v", from, to, got, err, want)
			}
			gotRecords, _ := Decode(nil, out, 1<<20)
			wantRecords, _ := Decode(nil, source, 1<<20)
			if diff := cmp.Diff(wantRecords, gotRecords); diff != "" {
				t.Errorf("%v to %v (-want +got):\n%s", from, to, diff)
			}
		}
	}
	if _, err := transcoder.Transcode(build(t, Gzip, samples()), Compression{}, within(1<<20, 10)); !errors.Is(err, ErrTooLarge) {
		t.Errorf("records above the limit: %v", err)
	}
}

// Every level that Kafka accepts gives a valid batch, and a high one a smaller batch than a low one.
func TestTranscodeLevels(t *testing.T) {
	random, builder := rand.New(rand.NewPCG(1, 2)), NewBuilder(None)
	for range 2000 {
		builder.Append(1, nil, fmt.Appendf(nil, "GET /items/%d?page=%d HTTP/1.1 200", random.IntN(300), random.IntN(9)), nil)
	}
	source, err := builder.Build(NoProducer, NoEpoch, NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	var transcoder Transcoder
	limits := within(1<<20, 1<<20)
	for codec, levels := range map[Codec][]int{Gzip: {1, -1, 0, 5, 9}, LZ4: {9, 0, 1, 8, 10, 17}, Zstd: {-131072, 0, 3, 7, 22}} {
		var sizes []int
		for _, level := range levels {
			out, err := transcoder.Transcode(source, Compression{codec, level}, limits)
			if err == nil {
				_, err = Validate(out, limits)
			}
			if err != nil {
				t.Fatalf("%v level %d: %v", codec, level, err)
			}
			sizes = append(sizes, len(out))
		}
		if sizes[len(sizes)-1] >= sizes[0] {
			t.Errorf("%v: levels %v give %v bytes", codec, levels, sizes)
		}
	}
}
