package batch

import "encoding/binary"

// ClearBrokerAttributes clears, in place, the attributes that mean nothing in a batch from a
// producer: append time, the delete horizon and the unused bits. It does not change a batch that
// has none of them or that fails Verify, so that a damaged batch never gets a valid checksum.
func ClearBrokerAttributes(b []byte) {
	const kept = attributeCodec | attributeTransactional | attributeControl
	if len(b) < HeaderSize {
		return
	}
	attributes := binary.BigEndian.Uint16(b[atAttributes:])
	if attributes&^kept == 0 {
		return
	}
	if h, err := Verify(b); err == nil {
		binary.BigEndian.PutUint16(b[atAttributes:], attributes&kept)
		binary.BigEndian.PutUint32(b[atCRC:], checksum(b[:h.Size()]))
	}
}

// Unframed reports whether b begins with a batch whose length is below that of any record format,
// or whose magic byte is of no known format. Kafka reports these as corrupt rather than invalid.
func Unframed(b []byte) bool {
	const smallestLength = 14 // of a message with magic 0
	return len(b) > atMagic && (int32(binary.BigEndian.Uint32(b[atLength:])) < smallestLength || b[atMagic] > magic)
}
