package compaction

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
)

// scratch is the temporary file of a pass. It is created by the first write.
type scratch struct {
	files      Files
	blockBytes int
	stats      *Stats
	file       TempFile
	size       int64
	buf        []byte // for reading
}

// spool is a sequence of fixed-size items. All but the last block of it are in the scratch file.
type spool struct {
	blocks []extent
	tail   []byte
	size   int64 // in total
}

// extent locates a block in the scratch file.
type extent struct {
	at        int64
	size, crc uint32
}

// append adds an item to a spool. An item never spans blocks.
func (s *scratch) append(p *spool, item []byte) error {
	p.tail = append(p.tail, item...)
	p.size += int64(len(item))
	if len(p.tail) < s.blockBytes {
		return nil
	}
	if s.file == nil {
		file, err := s.files.Create()
		if err != nil {
			return err
		}
		s.file = file
	}
	if err := s.file.Append(p.tail); err != nil {
		return err
	}
	p.blocks = append(p.blocks, extent{s.size, uint32(len(p.tail)), crc32.Checksum(p.tail, castagnoli)})
	s.size += int64(len(p.tail))
	s.stats.Written += int64(len(p.tail))
	p.tail = p.tail[:0]
	return nil
}

// take removes the first block from a spool and returns it, valid until the next call. The result
// is empty at the end.
func (s *scratch) take(p *spool) ([]byte, error) {
	if len(p.blocks) == 0 {
		tail := p.tail
		p.tail = nil
		return tail, nil
	}
	e := p.blocks[0]
	p.blocks = p.blocks[1:]
	s.buf = slices.Grow(s.buf[:0], int(e.size))[:e.size]
	err := readFull(s.file, s.buf, e.at)
	if err == nil && crc32.Checksum(s.buf, castagnoli) != e.crc {
		err = errors.New("checksum mismatch")
	}
	if err != nil { // not wrapped: the replica's data is intact
		return nil, fmt.Errorf("cannot read a temporary file at byte %d: %v", e.at, err)
	}
	s.stats.Read += int64(e.size)
	return s.buf, nil
}

func (s *scratch) close() {
	if s.file != nil {
		s.file.Discard()
		s.file = nil
	}
}
