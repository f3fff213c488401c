package format

import (
	"encoding/binary"
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// The register lists every replica id that was ever created in a data directory. An id whose log is
// gone is thus known to have amnesia, and is never created again. Records are appended and fsynced
// one at a time. Little endian:
//
//	 0       4        8         9      10     12          16        24      32
//	+-------+--------+---------+------+------+-----------+---------+-------+
//	| magic | crc32c | version | kind | zero | partition | replica | topic |
//	+-------+--------+---------+------+------+-----------+---------+-------+
//	        |        |<----------- covered by the checksum ----------------|
//
// kind is 1 for created and 2 for removed. An invalid last record is a torn write, which was never
// acknowledged. Any other invalid record is damage: an id may have been lost.
//
// From RegisterFloorLevel on, kind 3 has the floor in its replica field: every lower id without a
// record counts as removed (wal/directory/register.go). It is written twice, after the records below it, so
// that damage to it or to them never passes for a torn write.
const (
	recordVersion = 1
	RecordBytes   = 32

	recordCreated = 1
	recordRemoved = 2
	recordFloor   = 3
)

var recordMagic = [4]byte{0xF5, 'T', 'R', 'G'}

// Registration is the register's record of one replica id.
type Registration struct {
	Replica   id.Replica
	Partition id.Partition
	Removed   bool
}

// AppendTo appends the record to dst and returns the result.
func (r Registration) AppendTo(dst []byte) []byte {
	if r.Removed {
		return r.appendAs(dst, recordRemoved)
	}
	return r.appendAs(dst, recordCreated)
}

// AppendFloor appends the records of a floor, unless it is 0.
func AppendFloor(dst []byte, floor id.Replica) []byte {
	if floor == 0 {
		return dst
	}
	r := Registration{Replica: floor}
	return r.appendAs(r.appendAs(dst, recordFloor), recordFloor)
}

func (r Registration) appendAs(dst []byte, kind byte) []byte {
	le := binary.LittleEndian
	at := len(dst)
	dst = append(dst, recordMagic[:]...)
	dst = append(dst, 0, 0, 0, 0, recordVersion, kind, 0, 0)
	dst = le.AppendUint32(dst, uint32(r.Partition.Number))
	dst = le.AppendUint64(dst, uint64(r.Replica))
	dst = le.AppendUint64(dst, uint64(r.Partition.Topic))
	le.PutUint32(dst[at+4:], Checksum(0, dst[at+8:]))
	return dst
}

// ParseRegister decodes a register. If the error unwraps to partitions.ErrDamaged, it still returns
// the valid records, but some are missing. The only other error is partitions.ErrNewer.
func ParseRegister(b []byte) ([]Registration, error) {
	records, _, err := ParseRegisterWithFloor(b)
	return records, err
}

// ParseRegisterWithFloor is like ParseRegister, and also returns the floor. That of a damaged register is 0,
// because a replica whose record is lost must not count as removed.
func ParseRegisterWithFloor(b []byte) (records []Registration, floor id.Replica, err error) {
	bad := -1 // where the first record that does not verify begins
	for at := 0; at < len(b); at += RecordBytes {
		r, ok, err := parseRecord(b[at:])
		if err != nil {
			return nil, 0, fmt.Errorf("record at byte %d: %w", at, err)
		}
		switch {
		case ok && b[at+9] == recordFloor:
			floor = max(floor, r.Replica)
		case ok:
			records = append(records, r)
		case bad < 0:
			bad = at
		}
	}
	if bad >= 0 && bad+RecordBytes < len(b) {
		return records, 0, fmt.Errorf("the record at byte %d is corrupt; this is not a torn write, because more "+
			"records follow: %w",
			bad, partitions.ErrDamaged)
	}
	return records, floor, nil
}

func parseRecord(b []byte) (r Registration, ok bool, err error) {
	le := binary.LittleEndian
	if len(b) < RecordBytes {
		return Registration{}, false, nil
	}
	b = b[:RecordBytes]
	if [4]byte(b) != recordMagic || le.Uint32(b[4:]) != Checksum(0, b[8:]) {
		return Registration{}, false, nil
	}
	if b[8] != recordVersion || b[9] < recordCreated || b[9] > recordFloor || b[10] != 0 || b[11] != 0 {
		return Registration{}, false, fmt.Errorf("unsupported version %d or kind %d: %w",
			b[8], b[9], partitions.ErrNewer)
	}
	return Registration{
		Replica:   id.Replica(le.Uint64(b[16:])),
		Partition: id.Partition{Topic: id.TopicID(le.Uint64(b[24:])), Number: int32(le.Uint32(b[12:]))},
		Removed:   b[9] == recordRemoved,
	}, true, nil
}

// ErrRemoved means that the replica was removed permanently. Its id is never reused.
var ErrRemoved = errors.New("wal: replica was removed")
