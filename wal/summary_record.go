package wal

import (
	"encoding/binary"
	"io"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// A summary file is a sequence of records, each for one closed segment. Little endian:
//
//	 0              64           68           72
//	+--------------+------------+------------+--------------+--------+-------+
//	| index record | table size | state size | expiry table | crc32c | state |
//	+--------------+------------+------------+--------------+--------+-------+
//	|<-------------- covered by the checksum -------------->|
//
// The index record (index_record.go) identifies the segment, and has term 0. The state is empty or has
// the format of a checkpoint file, with a checksum of its own, so that the table can be read without it.
const summaryHeaderBytes = indexRecordBytes + 8

type summaryRecord struct {
	segment indexRecord
	expiry  []byte
	state   *partitions.Checkpoint // may be nil
}

// summaryKey returns what a record must have to be used for a segment.
func summaryKey(v view) indexRecord {
	return indexRecord{first: v.first, end: v.want, size: uint32(v.size), bounds: v.bounds}
}

func (r summaryRecord) encode(owner id.Replica) []byte {
	var state []byte
	if r.state != nil {
		state = format.AppendCheckpoint(nil, owner, r.state)
	}
	le, b := binary.LittleEndian, r.segment.appendTo(nil, owner)
	b = append(le.AppendUint32(le.AppendUint32(b, uint32(len(r.expiry))), uint32(len(state))), r.expiry...)
	return append(le.AppendUint32(b, format.Checksum(owner, b)), state...)
}

// findSummary returns the record of a segment in a file. It stops at anything that does not verify.
func findSummary(f *io.SectionReader, owner id.Replica, segment indexRecord, withState bool) (summaryRecord, bool) {
	le, header := binary.LittleEndian, make([]byte, summaryHeaderBytes)
	for at := int64(0); ; {
		_, err := f.ReadAt(header, at)
		found, ok := parseIndexRecord(header[:indexRecordBytes], owner)
		covered := summaryHeaderBytes + int64(le.Uint32(header[indexRecordBytes:]))
		size := covered + 4 + int64(le.Uint32(header[indexRecordBytes+4:]))
		if err != nil || !ok || at+size > f.Size() {
			return summaryRecord{}, false
		}
		if found != segment {
			at += size
			continue
		}
		if !withState {
			size = covered + 4
		}
		b := make([]byte, size)
		if _, err := f.ReadAt(b, at); err != nil || le.Uint32(b[covered:]) != format.Checksum(owner, b[:covered]) {
			return summaryRecord{}, false
		}
		r := summaryRecord{segment: segment, expiry: b[summaryHeaderBytes:covered]}
		if state := b[covered+4:]; len(state) > 0 {
			if r.state, err = format.ParseCheckpoint(state, owner); err != nil || r.state.Index+1 != segment.end {
				return summaryRecord{}, false
			}
		}
		return r, true
	}
}
