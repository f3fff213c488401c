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

// The register of a data directory: every replica id that was ever started in it, so that an id whose log is gone is known
// to have forgotten, and is never begun anew. It is a file of records, appended and fsynced one by one; little endian:
//
//	 0       4        8         9      10     12          16        24      32
//	+-------+--------+---------+------+------+-----------+---------+-------+
//	| magic | crc32c | version | kind | zero | partition | replica | topic |
//	+-------+--------+---------+------+------+-----------+---------+-------+
//	        |        |<----------- covered by the checksum ----------------|
//
// kind: 1 created, 2 removed. A last record that does not verify is a tear: nobody was told of it. Any other one is
// damage: some id may have been forgotten.
const (
	recordVersion = 1
	recordBytes   = 32
	registerName  = "register"

	recordCreated = 1
	recordRemoved = 2
)

var recordMagic = [4]byte{0xF5, 'T', 'R', 'G'}

// Registration is what the register says of one replica id.
type Registration struct {
	Replica   id.Replica
	Partition id.Partition
	Removed   bool
}

// AppendTo appends the record to dst and returns the result.
func (r Registration) AppendTo(dst []byte) []byte {
	le := binary.LittleEndian
	at := len(dst)
	kind := byte(recordCreated)
	if r.Removed {
		kind = recordRemoved
	}
	dst = append(dst, recordMagic[:]...)
	dst = append(dst, 0, 0, 0, 0, recordVersion, kind, 0, 0)
	dst = le.AppendUint32(dst, uint32(r.Partition.Number))
	dst = le.AppendUint64(dst, uint64(r.Replica))
	dst = le.AppendUint64(dst, uint64(r.Partition.Topic))
	le.PutUint32(dst[at+4:], checksum(0, dst[at+8:]))
	return dst
}

// ParseRegister reads a register. Its records are returned also when the error unwraps to partitions.ErrDamaged: then some
// are missing. The other error is partitions.ErrNewer.
func ParseRegister(b []byte) ([]Registration, error) {
	var records []Registration
	bad := -1 // where the first record that does not verify begins
	for at := 0; at < len(b); at += recordBytes {
		r, ok, err := parseRecord(b[at:])
		if err != nil {
			return nil, fmt.Errorf("record at byte %d: %w", at, err)
		}
		if ok {
			records = append(records, r)
		} else if bad < 0 {
			bad = at
		}
	}
	if bad >= 0 && bad+recordBytes < len(b) {
		return records, fmt.Errorf("the record at byte %d is corrupt; this is not a torn write, because more records "+
			"follow: %w",
			bad, partitions.ErrDamaged)
	}
	return records, nil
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
	if b[8] != recordVersion || b[9] < recordCreated || b[9] > recordRemoved || b[10] != 0 || b[11] != 0 {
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
	ids  map[id.Replica]Registration // guarded by Directory.mu; what is durable

	mu    sync.Mutex
	queue []Registration // to be added, in order
	asked uint64         // records ever queued
	added uint64         // of these, durable
	// refused is why nothing can be added: damage, or a failed write, after which its end is uncertain.
	refused error

	writing sync.Mutex // held by the one that writes; guards the rest
	file    *os.File
	whole   []byte // what the file holds
}

// openRegister reads the register of a data directory and writes it anew, so that a torn record is gone and every other
// one certainly durable. A damaged one is left as it is, and nothing is added to it.
func openRegister(sys system, directory string) (*register, error) {
	path := filepath.Join(directory, registerName)
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	r := &register{sys: sys, path: path, ids: make(map[id.Replica]Registration)}
	records, err := ParseRegister(b)
	if err != nil {
		r.refused = fmt.Errorf("%s: %w", path, err)
		if records == nil {
			return nil, r.refused
		}
	}
	for _, record := range records {
		r.ids[record.Replica] = record
		r.whole = record.AppendTo(r.whole)
	}
	if r.refused == nil {
		if err := replaceFile(sys, path, r.whole); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	r.file, err = os.OpenFile(path, os.O_WRONLY, 0)
	return r, err
}

// refusal tells why nothing can be added.
func (r *register) refusal() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.refused
}

// add makes records durable. Whoever writes takes along what others have queued.
func (r *register) add(records ...Registration) error {
	r.mu.Lock()
	r.queue = append(r.queue, records...)
	r.asked += uint64(len(records))
	number := r.asked
	r.mu.Unlock()

	r.writing.Lock()
	defer r.writing.Unlock()
	r.mu.Lock()
	queued, through := r.queue, r.asked
	if number <= r.added || r.refused != nil {
		defer r.mu.Unlock()
		if number <= r.added {
			return nil
		}
		return r.refused
	}
	r.queue = nil
	r.mu.Unlock()
	err := r.write(queued)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.refused = fmt.Errorf("%s: %w: %w; restart the broker", r.path, partitions.ErrPoisoned, err)
		return r.refused
	}
	r.added = through
	return nil
}

// manyRecords are so many that a new file, of two fsyncs, costs less than an fsync for each.
const manyRecords = 3

// write adds records one by one, each durable before the next: after a crash at most the last one is torn. Many take the place of
// the file with it.
func (r *register) write(records []Registration) error {
	whole := r.whole
	for _, record := range records {
		whole = record.AppendTo(whole)
	}
	if len(records) < manyRecords {
		for at := len(r.whole); at < len(whole); at += recordBytes {
			if err := r.sys.writeAt(r.file, whole[at:at+recordBytes], int64(at)); err != nil {
				return err
			}
			if err := r.sys.syncFile(r.file); err != nil {
				return err
			}
		}
		r.whole = whole
		return nil
	}
	if err := replaceFile(r.sys, r.path, whole); err != nil {
		return err
	}
	file, err := os.OpenFile(r.path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	old := r.file
	r.file, r.whole = file, whole
	return old.Close()
}
