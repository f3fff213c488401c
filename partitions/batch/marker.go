package batch

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions/id"
)

// Marker is the content of a control batch, which ends a transaction in one partition.
//
// It is Kafka's control batch: uncompressed, without a sequence, and with one record. Troupe adds
// one record header, which Kafka clients ignore. Big endian:
//
//	key      version i16 = 0 | type i16: 0 abort, 1 commit
//	value    version i16 = 0 | coordinator epoch i32
//	header   "txn" = transaction number i64
type Marker struct {
	Producer         id.Producer
	Epoch            int16
	Number           int64 // of the transaction that it ends; above 0
	Commit           bool
	CoordinatorEpoch int32
}

const markerHeaderKey = "txn"

// NewMarker returns the control batch of a marker, with base offset 0 and timestamp t.
func NewMarker(m Marker, t id.Timestamp) []byte {
	var key [4]byte
	var value [6]byte
	var number [8]byte
	if m.Commit {
		key[3] = 1
	}
	binary.BigEndian.PutUint32(value[2:], uint32(m.CoordinatorEpoch))
	binary.BigEndian.PutUint64(number[:], uint64(m.Number))
	b := Builder{buf: make([]byte, HeaderSize, 96)}
	b.Append(t, key[:], value[:], []RecordHeader{{Key: markerHeaderKey, Value: number[:]}})
	out, _ := b.build(attributeTransactional|attributeControl, m.Producer, m.Epoch, NoSequence) // cannot fail
	return out
}

// SyntheticMarker returns a control batch that takes the place of an offset without a record. It is
// only sent to Kafka clients, and never stored. It is a commit marker without a producer, a
// timestamp or a header, so no client takes it for the end of a real transaction. A term of -1 means
// that the leader epoch is unknown.
func SyntheticMarker(offset id.Offset, term int32) []byte {
	key, value := [4]byte{3: 1}, [6]byte{}
	b := Builder{buf: make([]byte, HeaderSize, 80)}
	b.Append(-1, key[:], value[:], nil)
	out, _ := b.build(attributeTransactional|attributeControl, NoProducer, NoEpoch, NoSequence) // cannot fail
	binary.BigEndian.PutUint64(out, uint64(offset))
	binary.BigEndian.PutUint32(out[atTerm:], uint32(term))
	return out
}

// ParseMarker decodes the control batch that b begins with. It does not verify the checksum and
// does not allocate. It returns ErrMalformed, wrapped, for any other batch.
func ParseMarker(b []byte) (Marker, error) {
	h, err := ParseHeader(b)
	if err != nil {
		return Marker{}, err
	}
	var v view
	rest, ok := readRecord(b[HeaderSize:h.Size()], &v)
	if ok && len(rest) == 0 && h.Attributes == attributeTransactional|attributeControl && h.Idempotent() &&
		h.Records == 1 && h.LastOffsetDelta == 0 && len(v.key) == 4 && len(v.value) == 6 && v.headers == 1 {
		be := binary.BigEndian
		name, rest, _ := readBytes(v.headerBytes)
		number, _, _ := readBytes(rest)
		if string(name) == markerHeaderKey && len(number) == 8 && be.Uint32(v.key) <= 1 && be.Uint16(v.value) == 0 {
			m := Marker{
				Producer: h.Producer, Epoch: h.Epoch, Number: int64(be.Uint64(number)), Commit: v.key[3] == 1,
				CoordinatorEpoch: int32(be.Uint32(v.value[2:])),
			}
			if m.Number > 0 && m.Epoch >= 0 {
				return m, nil
			}
		}
	}
	return Marker{}, fmt.Errorf("the batch at offset %d is not a valid transaction marker: %w", h.BaseOffset, ErrMalformed)
}
