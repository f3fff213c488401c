package directory

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// The file "scrub" holds a partitions.ScrubProgress, from feature level 21 on. Little endian:
//
//	 0       4        8         9      12          20        28              80             496
//	+-------+--------+---------+------+-----------+---------+---------------+--------------+
//	| magic | crc32c | version | zero | completed | elapsed | current place | 8 × finding  |
//	+-------+--------+---------+------+-----------+---------+---------------+--------------+
//
// The current place and each finding are:
//
//	 0           4       12       20           28      36           44      52
//	+-----------+-------+--------+------------+-------+------------+-------+
//	| partition | topic | offset | end offset | index | last index | bytes |
//	+-----------+-------+--------+------------+-------+------------+-------+
//
// The checksum covers the bytes from 8 on. The file is overwritten in place and never fsynced: an
// outdated or corrupt one only makes the scrub repeat work.
const (
	scrubProgressName    = "scrub"
	scrubProgressMagic   = "\xF5TRU"
	scrubProgressVersion = 1
	scrubProgressBytes   = 496
	scrubPlaceBytes      = 52
)

func encodeScrubProgress(p partitions.ScrubProgress) []byte {
	le := binary.LittleEndian
	b := append([]byte(scrubProgressMagic), 0, 0, 0, 0, scrubProgressVersion, 0, 0, 0)
	b = le.AppendUint64(le.AppendUint64(b, uint64(p.Completed)), uint64(p.Elapsed))
	b = appendScrubPlace(b, p.Partition, p.Position)
	for _, f := range p.Findings {
		b = appendScrubPlace(b, f.Partition, f.Position)
	}
	le.PutUint32(b[4:], format.Checksum(0, b[8:]))
	return b
}

func appendScrubPlace(b []byte, p id.Partition, at partitions.ScrubPosition) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(p.Number))
	for _, v := range [...]uint64{
		uint64(p.Topic), uint64(at.Offset), uint64(at.EndOffset),
		uint64(at.Index), uint64(at.LastIndex), uint64(at.Bytes),
	} {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	return b
}

// parseScrubProgress returns the zero value if b is invalid. It ignores trailing bytes, which a save
// does not remove.
func parseScrubProgress(b []byte) partitions.ScrubProgress {
	le := binary.LittleEndian
	if len(b) < scrubProgressBytes || string(b[:4]) != scrubProgressMagic ||
		le.Uint32(b[4:]) != format.Checksum(0, b[8:scrubProgressBytes]) || le.Uint32(b[8:]) != scrubProgressVersion {
		return partitions.ScrubProgress{}
	}
	p := partitions.ScrubProgress{Completed: id.Timestamp(le.Uint64(b[12:])), Elapsed: time.Duration(le.Uint64(b[20:]))}
	p.Partition, p.Position = parseScrubPlace(b[28:])
	for i := range p.Findings {
		p.Findings[i].Partition, p.Findings[i].Position = parseScrubPlace(b[80+i*scrubPlaceBytes:])
	}
	return p
}

func parseScrubPlace(b []byte) (id.Partition, partitions.ScrubPosition) {
	le := binary.LittleEndian
	return id.Partition{Number: int32(le.Uint32(b)), Topic: id.TopicID(le.Uint64(b[4:]))}, partitions.ScrubPosition{
		Offset: id.Offset(le.Uint64(b[12:])), EndOffset: id.Offset(le.Uint64(b[20:])),
		Index: id.Index(le.Uint64(b[28:])), LastIndex: id.Index(le.Uint64(b[36:])), Bytes: int64(le.Uint64(b[44:])),
	}
}

// LoadScrubProgress returns what SaveScrubProgress stored, or the zero value if that is unreadable.
func (d *Directory) LoadScrubProgress() partitions.ScrubProgress {
	b, _ := os.ReadFile(filepath.Join(d.path, scrubProgressName)) // the checksum decides
	return parseScrubProgress(b)
}

// SaveScrubProgress stores the scrub's progress without an fsync. Calls must not overlap.
func (d *Directory) SaveScrubProgress(p partitions.ScrubProgress) error {
	if !d.background.begin() {
		return partitions.ErrClosed
	}
	defer d.background.end()
	if err := d.checkPath(); err != nil {
		return err
	}
	path := filepath.Join(d.path, scrubProgressName)
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, fsys.ModeIn(d.path))
	if err != nil {
		return err
	}
	if err = fsys.KeepOwner(path); err == nil {
		err = d.options.system.WriteAt(f, encodeScrubProgress(p), 0)
	}
	return errors.Join(err, f.Close())
}
