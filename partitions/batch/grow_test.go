package batch

import (
	"runtime"
	"runtime/debug"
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

func TestLargeBatchesShareOneBufferOfTheirSize(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	const size = 8 << 20
	builder := NewBuilder(Gzip)
	builder.Append(1, nil, make([]byte, size), nil)
	zipped, err := builder.Build(NoProducer, NoEpoch, NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	var d Decompressor
	first, _ := d.inflate(Gzip, zipped[HeaderSize:], 32<<20)
	second, err := d.inflate(Gzip, zipped[HeaderSize:], 32<<20)
	if err != nil || &first[0] != &second[0] || cap(first) > size+1<<10 {
		t.Errorf("buffers at %p and %p, of %d bytes: %v", first, second, cap(first), err)
	}
}
