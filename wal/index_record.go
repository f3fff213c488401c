package wal

import (
	"encoding/binary"

	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// A replica's index file is a sequence of records, one for each closed segment, in no particular order.
// Little endian, fixed width:
//
//	 0       4        8         9       10     12     16      24    32     40     48     56       64
//	+-------+--------+---------+-------+------+------+-------+-----+------+------+------+--------+
//	| magic | crc32c | version | flags | zero | size | first | end | term | base | next | newest |
//	+-------+--------+---------+-------+------+------+-------+-----+------+------+------+--------+
//	                 |<------------------------ covered by the checksum ------------------------>|
//
// magic is F5 'T' 'R' 'X'. The checksum starts from the replica's id, like that of a frame.
//
// The segment has size bytes and holds the entries from first to below end. term is the replica's term
// when the record was written. Flag 1 is set if the segment holds offsets: they range from base to below
// next, and newest is their largest timestamp. Otherwise these three fields are zero.
//
// Version 2 is for segments with queue entries. It has two fields of 4 bytes in the place of end: the
// number of entries, and bounds.queueBytes, which is signed and not zero.
//
// A record that does not verify, or has an unknown version or flag, is skipped. No record spans two disk
// sectors, and none depends on another.
const (
	indexName         = "index"
	indexVersion      = 1
	indexVersionQueue = 2
	indexRecordBytes  = 64
	indexHasOffsets   = 1
)

var indexMagic = [4]byte{0xF5, 'T', 'R', 'X'}

// indexRecord is a decoded record. Its bounds are never damaged.
type indexRecord struct {
	first, end id.Index
	size       uint32
	term       id.Term
	bounds     bounds
}

func (r indexRecord) appendTo(dst []byte, owner id.Replica) []byte {
	le, at, flags := binary.LittleEndian, len(dst), byte(0)
	if r.bounds.hasOffsets {
		flags = indexHasOffsets
	}
	version, end := byte(indexVersion), uint64(r.end)
	if r.bounds.queueBytes != 0 {
		version, end = indexVersionQueue, uint64(r.end-r.first)|uint64(r.bounds.queueBytes)<<32
	}
	dst = append(dst, indexMagic[:]...)
	dst = append(dst, 0, 0, 0, 0, version, flags, 0, 0)
	dst = le.AppendUint32(dst, r.size)
	dst = le.AppendUint64(dst, uint64(r.first))
	dst = le.AppendUint64(dst, end)
	dst = le.AppendUint64(dst, uint64(r.term))
	dst = le.AppendUint64(dst, uint64(r.bounds.base))
	dst = le.AppendUint64(dst, uint64(r.bounds.next))
	dst = le.AppendUint64(dst, uint64(r.bounds.newest))
	le.PutUint32(dst[at+4:], format.Checksum(owner, dst[at+8:]))
	return dst
}

// parseIndexRecord decodes the record that fills b, and reports whether it is a valid one of owner's log.
func parseIndexRecord(b []byte, owner id.Replica) (indexRecord, bool) {
	le := binary.LittleEndian
	if len(b) != indexRecordBytes || [4]byte(b) != indexMagic || le.Uint32(b[4:]) != format.Checksum(owner, b[8:]) ||
		b[8] != indexVersion && b[8] != indexVersionQueue || b[9]&^indexHasOffsets != 0 || le.Uint16(b[10:]) != 0 {
		return indexRecord{}, false
	}
	r := indexRecord{
		size: le.Uint32(b[12:]), first: id.Index(le.Uint64(b[16:])), end: id.Index(le.Uint64(b[24:])),
		term: id.Term(le.Uint64(b[32:])),
		bounds: bounds{
			hasOffsets: b[9] == indexHasOffsets, base: id.Offset(le.Uint64(b[40:])), next: id.Offset(le.Uint64(b[48:])),
			newest: id.Timestamp(le.Uint64(b[56:])),
		},
	}
	valid := r.bounds == bounds{} || r.bounds.hasOffsets && r.bounds.base < r.bounds.next
	if b[8] == indexVersionQueue {
		r.end, r.bounds.queueBytes = r.first+id.Index(le.Uint32(b[24:])), int64(int32(le.Uint32(b[28:])))
		valid = valid && r.bounds.queueBytes != 0
	}
	return r, valid && r.first < r.end
}
