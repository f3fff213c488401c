package actors

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"testing"

	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// appendOf returns an append whose entries have the given sizes.
func appendOf(t *testing.T, sizes ...int) replica.Message {
	t.Helper()
	b, err := hex.DecodeString(heartbeat)
	if err != nil {
		t.Fatal(err)
	}
	b[1] = byte(replica.KindAppend)
	b = binary.LittleEndian.AppendUint32(b[:len(b)-8], uint32(len(sizes))) // replaces entries and checkpoint
	for _, size := range sizes {
		b = appendBytes(append(b, 6, 0, 0, 0, 0, 0, 0, 0, 0), bytes.Repeat([]byte{byte(size)}, size))
	}
	m, err := replica.ParseMessage(append(b, 0, 0, 0, 0))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// The parts of a frame add up to its plain encoding, stay valid while later frames are built, and
// do not hold copies of large entries.
func TestMessageFrameParts(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	var f messageFrame
	var want [][]byte
	var got [][][]byte
	for range 50 {
		plain, large := startFrame(frameMessages, 0), 0
		for number := range 1 + random.IntN(4) {
			sizes := make([]int, random.IntN(4))
			for i := range sizes {
				sizes[i] = sharedDataBytes - 2 + random.IntN(4)
				if sizes[i] >= sharedDataBytes {
					large += sizes[i]
				}
			}
			m := carriedMessage{id.Partition{Topic: id.TopicID(16 + number)}, appendOf(t, sizes...)}
			f.add(m)
			plain = m.appendTo(plain)
		}
		copied := len(f.copied)
		parts, size := f.take()
		if size != len(plain) || copied != size-large {
			t.Fatalf("size %d with %d bytes copied, want %d with %d", size, copied, len(plain), len(plain)-large)
		}
		want, got = append(want, plain), append(got, parts)
	}
	for i := range want {
		if !bytes.Equal(want[i], bytes.Join(got[i], nil)) {
			t.Fatalf("frame %d differs from its plain encoding", i)
		}
	}
}
