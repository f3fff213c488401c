package answers

import (
	"encoding/binary"
	"hash/crc32"
	"slices"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// firstTimestamp is the timestamp of each batch's first record. The others follow one second apart.
const firstTimestamp id.Timestamp = 1_700_000_000_000

// kept are the settings of topics whose records are older than retention permits.
var kept = []string{"retention.ms", "-1"}

func records(values ...string) []byte { return recordsAt(firstTimestamp, values...) }

func recordsAt(at id.Timestamp, values ...string) []byte {
	return build(batch.None, at, batch.NoProducer, batch.NoEpoch, batch.NoSequence, values)
}

func packed(codec batch.Codec, values ...string) []byte {
	return build(codec, firstTimestamp, batch.NoProducer, batch.NoEpoch, batch.NoSequence, values)
}

// numbered returns the batch of an idempotent producer.
func numbered(producer id.Producer, epoch int16, sequence int32, values ...string) []byte {
	return build(batch.None, firstTimestamp, producer, epoch, sequence, values)
}

func build(codec batch.Codec, at id.Timestamp, producer id.Producer, epoch int16, sequence int32, values []string) []byte {
	b := batch.NewBuilder(codec)
	for i, value := range values {
		b.Append(at+id.Timestamp(i*1000), nil, []byte(value), nil)
	}
	whole, err := b.Build(producer, epoch, sequence)
	if err != nil {
		panic(err) // there is a record
	}
	return whole
}

// Offsets of fields in a batch. Its checksum covers everything from the attributes on.
const (
	atLength          = 8
	atMagic           = 16
	atChecksum        = 17
	atAttributes      = 21
	atLastOffsetDelta = 23
	atFirstTimestamp  = 27
	atNewest          = 35
	atCount           = 57
)

// patched returns a batch with some bytes replaced, and a matching checksum.
func patched(b []byte, at int, bytes ...byte) []byte {
	b = slices.Clone(b)
	copy(b[at:], bytes)
	binary.BigEndian.PutUint32(b[atChecksum:], crc32.Checksum(b[atAttributes:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}
