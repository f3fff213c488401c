package wal

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

var scannerPool = sync.Pool{New: func() any { return new(batch.Scanner) }}

// view calls read with the current manifest, and again if a segment was replaced meanwhile.
func (s *compactedStore) view(read func(m *compaction.Manifest) error) error {
	for {
		m := s.Manifest()
		err := read(m)
		if err == nil {
			return nil
		}
		if !errors.Is(err, compaction.ErrReplaced) || s.Manifest() == m {
			return fmt.Errorf("replica %d: %w", s.log.owner, partitions.AsDamage(err))
		}
	}
}

// withSegment calls read with a segment's open file and its index.
func (s *compactedStore) withSegment(segment compaction.Segment, read func(io.ReaderAt, *compaction.Index) error) error {
	f, err := s.Open(segment)
	if err != nil {
		return err
	}
	defer f.Close()
	s.mu.Lock()
	x := s.indexes[segment.ID]
	s.mu.Unlock()
	if x == nil {
		if x, err = compaction.ReadIndex(f, segment); err != nil {
			return err
		}
		s.cache(x)
	}
	return read(f, x)
}

func (s *compactedStore) cache(x *compaction.Index) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.manifest.Lists(x.Segment) {
		return
	}
	if s.indexes == nil {
		s.indexes = map[[16]byte]*compaction.Index{}
	}
	s.indexes[x.Segment.ID] = x
}

// checkLost returns an error if a read from an offset needs a manifest that is damaged.
func (s *compactedStore) checkLost(from id.Offset) error {
	if s.lost == nil {
		return nil
	}
	s.log.mu.Lock()
	defer s.log.mu.Unlock()
	if from < s.log.front || from < s.log.requiredEnd || s.log.front == 0 && s.log.requiredEnd == format.UnknownEnd {
		return s.lost
	}
	return nil
}

// readBatches is ReadBatches below the compacted end. If it returns no batches, the read continues
// in the log at offset next.
func (s *compactedStore) readBatches(from id.Offset, maxBytes int) (batches [][]byte, next id.Offset, err error) {
	if err := s.checkLost(from); err != nil {
		return nil, 0, err
	}
	err = s.view(func(m *compaction.Manifest) error {
		next = max(from, m.Through)
		if from < min(m.Start, m.Through) {
			return fmt.Errorf("offset %d was deleted; the log starts at %d: %w", from, m.Start, partitions.ErrOffsetOutOfRange)
		}
		i := m.Find(from)
		if i == len(m.Segments) {
			return nil
		}
		return s.withSegment(m.Segments[i], func(f io.ReaderAt, x *compaction.Index) (err error) {
			batches, err = x.ReadBatches(f, from, maxBytes)
			return err
		})
	})
	return batches, next, err
}

// findTime is FindTime below the compacted end. If it finds nothing, the search continues in the log
// at offset at.
func (s *compactedStore) findTime(t id.Timestamp, from id.Offset) (at id.Offset, stamp id.Timestamp, found bool, err error) {
	if err := s.checkLost(from); err != nil {
		return 0, 0, false, err
	}
	err = s.view(func(m *compaction.Manifest) error {
		first := max(from, m.Start)
		for _, segment := range m.Segments[m.Find(first):] {
			if segment.Newest < t {
				continue
			}
			err := s.withSegment(segment, func(f io.ReaderAt, x *compaction.Index) (err error) {
				scanner := scannerPool.Get().(*batch.Scanner)
				defer scannerPool.Put(scanner)
				at, stamp, found, err = x.FindTime(f, scanner, t, first)
				return err
			})
			if err != nil || found {
				return err
			}
		}
		at = max(from, m.Through)
		return nil
	})
	return at, stamp, found, err
}

// startKeeping is StartKeeping for a log whose entries above the compacted end hold fewer than bytes.
// The entries below it do not count: their records are in the segments.
func (s *compactedStore) startKeeping(bytes int64) (start id.Offset, err error) {
	err = s.view(func(m *compaction.Manifest) error {
		above, err := s.log.batchBytesAbove(m.Through)
		if err != nil {
			return err
		}
		left := bytes - above
		for i := len(m.Segments) - 1; i >= 0; i-- {
			segment := m.Segments[i]
			if size := segment.Size - int64(segment.FooterSize); size < left {
				left -= size
				continue
			}
			return s.withSegment(segment, func(_ io.ReaderAt, x *compaction.Index) error {
				start = segment.Next
				for b := len(x.Blocks) - 1; b >= 0 && left > 0; b-- {
					start, left = x.Blocks[b].First, left-int64(x.Blocks[b].Size)
				}
				return nil
			})
		}
		return nil
	})
	return start, err
}
