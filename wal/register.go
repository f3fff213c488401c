package wal

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"sync"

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
// record counts as removed (register_compact.go). It is written twice, after the records below it, so
// that damage to it or to them never passes for a torn write.
const (
	recordVersion = 1
	recordBytes   = 32
	registerName  = "register"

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

// appendFloor appends the records of a floor, unless it is 0.
func appendFloor(dst []byte, floor id.Replica) []byte {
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
	le.PutUint32(dst[at+4:], checksum(0, dst[at+8:]))
	return dst
}

// ParseRegister decodes a register. If the error unwraps to partitions.ErrDamaged, it still returns
// the valid records, but some are missing. The only other error is partitions.ErrNewer.
func ParseRegister(b []byte) ([]Registration, error) {
	records, _, err := parseRegister(b)
	return records, err
}

// parseRegister is like ParseRegister, and also returns the floor. That of a damaged register is 0,
// because a replica whose record is lost must not count as removed.
func parseRegister(b []byte) (records []Registration, floor id.Replica, err error) {
	bad := -1 // where the first record that does not verify begins
	for at := 0; at < len(b); at += recordBytes {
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
	if bad >= 0 && bad+recordBytes < len(b) {
		return records, 0, fmt.Errorf("the record at byte %d is corrupt; this is not a torn write, because more "+
			"records follow: %w",
			bad, partitions.ErrDamaged)
	}
	return records, floor, nil
}

func parseRecord(b []byte) (r Registration, ok bool, err error) {
	le := binary.LittleEndian
	if len(b) < recordBytes {
		return Registration{}, false, nil
	}
	b = b[:recordBytes]
	if [4]byte(b) != recordMagic || le.Uint32(b[4:]) != checksum(0, b[8:]) {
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

// register is an open register.
type register struct {
	sys  system
	path string
	ids  map[id.Replica]Registration // the durable records; guarded by Directory.mu
	// floor is the id below which those that are not in ids count as removed; guarded by Directory.mu.
	floor id.Replica

	mu       sync.Mutex
	queue    []Registration // to be added, in order
	enqueued uint64         // records ever queued
	added    uint64         // of these, durable
	// failure is why no record can be added: damage, or a failed write that left the end of the
	// file uncertain.
	failure error

	writing  sync.Mutex // held while writing; guards the fields below
	file     *os.File
	contents []byte // of the file
}

// openRegister reads a data directory's register and rewrites it, which drops a torn record and
// makes all others certainly durable. A damaged register is left unchanged, and accepts no records.
func openRegister(sys system, directory string) (*register, error) {
	path := filepath.Join(directory, registerName)
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	r := &register{sys: sys, path: path, ids: make(map[id.Replica]Registration)}
	records, floor, err := parseRegister(b)
	if err != nil {
		r.failure = fmt.Errorf("%s: %w", path, err)
		if records == nil {
			return nil, r.failure
		}
	}
	for _, record := range records {
		r.ids[record.Replica] = record
		r.contents = record.AppendTo(r.contents)
	}
	r.floor, r.contents = floor, appendFloor(r.contents, floor)
	if r.failure == nil {
		if err := replaceUsingSpare(sys, path, r.contents); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	r.file, err = os.OpenFile(path, os.O_WRONLY, 0)
	return r, err
}

// find returns the record of an id. One that the floor has replaced gets the partition p. The caller
// holds Directory.mu.
func (r *register) find(p id.Partition, replica id.Replica) (Registration, bool) {
	if found, ok := r.ids[replica]; ok || replica >= r.floor {
		return found, ok
	}
	return Registration{Replica: replica, Partition: p, Removed: true}, true
}

// err returns why no record can be added, or nil.
func (r *register) err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failure
}

// add makes records durable. The caller that gets to write also writes the records that others have
// queued.
func (r *register) add(records ...Registration) error {
	r.mu.Lock()
	r.queue = append(r.queue, records...)
	r.enqueued += uint64(len(records))
	number := r.enqueued
	r.mu.Unlock()

	r.writing.Lock()
	defer r.writing.Unlock()
	r.mu.Lock()
	queued, through := r.queue, r.enqueued
	if number <= r.added || r.failure != nil {
		defer r.mu.Unlock()
		if number <= r.added {
			return nil
		}
		return r.failure
	}
	r.queue = nil
	r.mu.Unlock()
	err := r.write(queued)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		return r.poison(err)
	}
	r.added = through
	return nil
}

// manyRecords is the number of records from which replacing the file, with two fsyncs, is cheaper
// than one fsync per record.
const manyRecords = 3

// write appends records one at a time, each durable before the next, so that a crash tears at most
// the last one. For many records it replaces the whole file instead.
func (r *register) write(records []Registration) error {
	contents := r.contents
	for _, record := range records {
		contents = record.AppendTo(contents)
	}
	if len(records) < manyRecords {
		for at := len(r.contents); at < len(contents); at += recordBytes {
			write := func() error { return r.sys.writeAt(r.file, contents[at:at+recordBytes], int64(at)) }
			if err := spareOf(r.sys).retry(recordBytes, write); err != nil {
				return err
			}
			if err := r.sys.syncFile(r.file); err != nil {
				return err
			}
		}
		r.contents = contents
		return nil
	}
	return r.replace(contents)
}

// replace replaces the whole file.
func (r *register) replace(contents []byte) error {
	if err := replaceUsingSpare(r.sys, r.path, contents); err != nil {
		return err
	}
	file, err := os.OpenFile(r.path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	old := r.file
	r.file, r.contents = file, contents
	return old.Close()
}
