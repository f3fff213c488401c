package batch

import (
	"encoding/binary"

	"troupe/partitions/id"
)

// Offsets returns the BaseOffset and NextOffset of the first batch in b. ok is false if ParseHeader
// would fail. It is for loops over small batches, in which building a Header costs as much as the
// checksum.
func Offsets(b []byte) (base, next id.Offset, ok bool) {
	if len(b) < HeaderSize || b[atMagic] != magic {
		return 0, 0, false
	}
	be := binary.BigEndian
	length := int64(int32(be.Uint32(b[atLength:])))
	lastDelta := int64(int32(be.Uint32(b[atLastOffsetDelta:])))
	records := int64(int32(be.Uint32(b[atRecords:])))
	if length < HeaderSize-atTerm || length+atTerm > int64(len(b)) || lastDelta < 0 || records < 0 || records > lastDelta+1 {
		return 0, 0, false
	}
	base = id.Offset(be.Uint64(b))
	return base, base + id.Offset(lastDelta) + 1, true
}

// HasData reports whether b begins with the header of a batch that has records and is not a control
// batch. It does not validate the header.
func HasData(b []byte) bool {
	be := binary.BigEndian
	return len(b) >= HeaderSize && be.Uint16(b[atAttributes:])&attributeControl == 0 && be.Uint32(b[atRecords:]) != 0
}
