package migrate

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"
	"math/bits"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// These bits of the attributes are the same in all formats.
const (
	attributeCodec      = 0b111
	attributeAppendTime = 1 << 3
)

// legacySpan returns the size of the complete messages in formats 0 and 1 that data begins with.
func legacySpan(data []byte) (span int) {
	for {
		size := entrySize(data[span:])
		if size <= entryMagicAt || size > len(data)-span || data[span+entryMagicAt] >= batchMagic {
			return span
		}
		span += size
	}
}

// addLegacy converts messages in formats 0 and 1, which Kafka wrote before 0.11, to batches. It does not
// use franz-go's consumer, so that a verification compares two decoders.
func (t *translator) addLegacy(data []byte) error {
	messages, err := parseLegacy(data)
	if err != nil {
		return err
	}
	var fields []byte
	next := t.out.next
	for _, outer := range messages {
		inner, err := unwrapLegacy(outer)
		if err != nil {
			return cmp.Or(err, t.flush())
		}
		like := batch.Header{Term: -1, Attributes: int16(outer.Attributes & (attributeCodec | attributeAppendTime))}
		for _, m := range inner {
			if id.Offset(m.Offset) < next {
				continue
			}
			const noHeaders = 0
			fields = append(appendField(appendField(fields[:0], m.Key), m.Value), noHeaders)
			record := batch.RawRecord{Offset: id.Offset(m.Offset), Timestamp: id.Timestamp(m.Timestamp), Fields: fields}
			if err := t.pack(&like, &record); err != nil {
				return cmp.Or(err, t.flush())
			}
			next = record.Offset + 1
		}
	}
	t.out.epoch = -1
	return t.flush()
}

var errLegacyMessage = errors.New("a message in format 0 or 1 is malformed")

// parseLegacy decodes a message set. A message in format 0 gets the timestamp -1.
func parseLegacy(data []byte) (messages []kmsg.MessageV1, err error) {
	if legacySpan(data) != len(data) {
		return nil, errLegacyMessage
	}
	for ; len(data) > 0; data = data[entrySize(data):] {
		var m kmsg.MessageV1
		entry := data[:entrySize(data)]
		if entry[entryMagicAt] == 1 {
			err = m.ReadFrom(entry)
		} else {
			var old kmsg.MessageV0
			err = old.ReadFrom(entry)
			m = kmsg.MessageV1{
				Offset: old.Offset, CRC: old.CRC, Attributes: old.Attributes & attributeCodec, Timestamp: -1, Key: old.Key,
				Value: old.Value,
			}
		}
		if err != nil || uint32(m.CRC) != crc32.ChecksumIEEE(entry[entryMagicAt:]) || m.Offset == math.MaxInt64 {
			return nil, errLegacyMessage
		}
		messages = append(messages, m)
	}
	return messages, nil
}

// unwrapLegacy returns the messages in a compressed one, with the offsets and timestamps that Kafka's
// consumers see (KIP-31 and KIP-32). It returns any other message itself.
func unwrapLegacy(outer kmsg.MessageV1) ([]kmsg.MessageV1, error) {
	codec := kgo.CompressionCodecType(outer.Attributes & attributeCodec)
	if codec == kgo.CodecNone {
		return []kmsg.MessageV1{outer}, nil
	}
	plain, err := legacyDecompressor().Decompress(outer.Value, codec)
	if err != nil {
		return nil, err
	}
	inner, err := parseLegacy(plain)
	if err != nil || len(inner) == 0 {
		return nil, errLegacyMessage
	}
	var base int64
	if outer.Magic == 1 && outer.Offset != 0 { // the inner offsets are relative, and the last is the outer one
		base = outer.Offset - inner[len(inner)-1].Offset
	}
	for i := range inner {
		m := &inner[i]
		if m.Offset += base; base < 0 || m.Attributes&attributeCodec != 0 {
			return nil, errLegacyMessage
		}
		if outer.Attributes&attributeAppendTime != 0 {
			m.Timestamp = outer.Timestamp
		}
	}
	return inner, nil
}

var legacyDecompressor = sync.OnceValue(newDecompressor)

// decompressor also reads the LZ4 frames of format 0, whose header checksum Kafka computes over the wrong
// bytes (KIP-57). The message's own checksum covers that header.
type decompressor struct{ kgo.Decompressor }

func newDecompressor() kgo.Decompressor { return decompressor{kgo.DefaultDecompressor()} }

// Decompress implements kgo.Decompressor.
func (d decompressor) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	const flagsAt, checksumAt, optionalFields = 4, 6, 0b1001 // Kafka writes no content size or dictionary
	if codec == kgo.CodecLz4 && len(src) > checksumAt && src[flagsAt]&optionalFields == 0 {
		if sum := lz4HeaderChecksum([2]byte(src[flagsAt:])); sum != src[checksumAt] {
			src = slices.Clone(src)
			src[checksumAt] = sum
		}
	}
	return d.Decompressor.Decompress(src, codec)
}

// lz4HeaderChecksum returns the second byte of the descriptor's xxHash32.
func lz4HeaderChecksum(descriptor [2]byte) byte {
	const prime1, prime2, prime3, prime5 = 2654435761, 2246822519, 3266489917, 374761393
	h := uint32(prime5 + len(descriptor))
	for _, b := range descriptor {
		h = bits.RotateLeft32(h+uint32(b)*prime5, 11) * prime1
	}
	h = (h ^ h>>15) * prime2
	h = (h ^ h>>13) * prime3
	return byte((h ^ h>>16) >> 8)
}

// appendField encodes a key or a value of a record.
func appendField(dst, field []byte) []byte {
	if field == nil {
		return binary.AppendVarint(dst, -1)
	}
	return append(binary.AppendVarint(dst, int64(len(field))), field...)
}
