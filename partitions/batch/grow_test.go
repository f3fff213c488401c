package batch

import (
	"runtime"
	"testing"

	framing "github.com/klauspost/compress/snappy/xerial"
)

func TestLargeBatchLeavesLittleGarbage(t *testing.T) {
	const size = 17 << 20
	builder := NewBuilder(Gzip)
	builder.Append(1, nil, make([]byte, size), nil)
	zipped, err := builder.Build(NoProducer, NoEpoch, NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	for codec, body := range map[Codec][]byte{Gzip: zipped[HeaderSize:], Snappy: framing.Encode(nil, make([]byte, size))} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		got, err := new(Decompressor).decompress(nil, codec, body, 32<<20)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; err != nil || len(got) < size || allocated > 3*size {
			t.Errorf("%v: %d MiB allocated for %d MiB: %v", codec, allocated>>20, len(got)>>20, err)
		}
	}
}
