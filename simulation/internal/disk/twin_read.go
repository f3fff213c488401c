package disk

import (
	"encoding/binary"
	"fmt"
	"sort"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
)

// read returns the verified frame of an entry.
func (t *Twin) read(i int) (partitions.Entry, error) {
	e := t.entries[i]
	if e.lost {
		return partitions.Entry{}, t.lost(i)
	}
	b, err := t.device.volume.ReadFile(t.path(e.segment))
	if err != nil {
		return partitions.Entry{}, err
	}
	if e.at+e.size > int64(len(b)) {
		return partitions.Entry{}, fmt.Errorf("segment %s ends in the middle of entry %d: %w",
			SegmentFile(e.segment), t.first+id.Index(i), partitions.ErrDamaged)
	}
	frame, err := wal.ParseFrame(b[e.at:e.at+e.size], t.owner)
	if err == nil && frame.Entry.Index != t.first+id.Index(i) {
		err = fmt.Errorf("found entry %d, expected %d: %w",
			frame.Entry.Index, t.first+id.Index(i), partitions.ErrDamaged)
	}
	return frame.Entry, err
}

// Entries implements partitions.Log.
func (t *Twin) Entries(lo, hi id.Index, maxBytes int) ([]partitions.Entry, error) {
	if t.closed {
		return nil, partitions.ErrClosed
	}
	if lo < t.first || hi > t.last()+1 || lo >= hi {
		return nil, fmt.Errorf("entries [%d, %d) are outside the log's range %d to %d: %w",
			lo, hi, t.first, t.last(), wal.ErrRange)
	}
	var entries []partitions.Entry
	for bytes := 0; lo < hi; lo++ {
		e, err := t.read(int(lo - t.first))
		if err != nil && len(entries) > 0 {
			break // return the valid entries; the next call returns the error
		}
		if err != nil {
			return nil, err
		}
		bytes += wal.ReadCost(&e)
		if bytes > maxBytes && len(entries) > 0 {
			break
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// ReadBatches implements partitions.Log.
func (t *Twin) ReadBatches(from, until id.Offset, maxBytes int) ([][]byte, error) {
	if t.closed {
		return nil, partitions.ErrClosed
	}
	if from < t.front {
		return nil, t.trimmed(from)
	}
	var batches [][]byte
	i := t.holding(from)
	if gap, ok := t.gapBefore(i); ok && (i == len(t.entries) || t.entries[i].base > from) {
		return nil, t.lost(gap)
	}
	for bytes := 0; i < len(t.entries); i++ {
		e := t.entries[i]
		if e.lost && len(batches) > 0 {
			break
		}
		if e.lost {
			return nil, t.lost(i)
		}
		if !e.batch {
			continue
		}
		if e.next > until {
			break
		}
		entry, err := t.read(i)
		if err != nil {
			return nil, err
		}
		bytes += len(entry.Payload)
		if bytes > maxBytes && len(batches) > 0 {
			break
		}
		batches = append(batches, entry.Payload)
	}
	return batches, nil
}

// LeaseBatches implements partitions.Log. It returns no Lease.
func (t *Twin) LeaseBatches(from, until id.Offset, maxBytes int) ([][]byte, partitions.Lease, error) {
	batches, err := t.ReadBatches(from, until, maxBytes)
	return batches, nil, err
}

// Scrub implements partitions.Log.
func (t *Twin) Scrub(from id.Index) (next id.Index, bytes int64, err error) {
	if t.closed {
		return 0, 0, partitions.ErrClosed
	}
	n := sort.Search(len(t.segments), func(n int) bool { return n+1 == len(t.segments) || t.segments[n+1].first > from })
	if n+1 == len(t.segments) {
		return 0, 0, nil
	}
	s, next := t.segments[n], t.segments[n+1].first
	for at := max(s.first, t.first); at < next; at++ {
		if _, err := t.read(int(at - t.first)); err != nil {
			t.disk.checks.FalseDamage(t.partition, t.owner, "a scrub", err)
			return next, s.size, err
		}
	}
	t.disk.checks.count(EventScrub)
	return next, s.size, nil
}

// holding returns the position of the first batch that ends above an offset.
func (t *Twin) holding(from id.Offset) int {
	return t.batchFrom(sort.Search(len(t.entries), func(i int) bool {
		i = t.batchFrom(i)
		return i == len(t.entries) || t.entries[i].next > from
	}))
}

// gapBefore finds a lost entry between entry i and the preceding batch. It may have been a batch.
func (t *Twin) gapBefore(i int) (int, bool) {
	for i--; i >= 0 && !t.entries[i].batch; i-- {
		if t.entries[i].lost {
			return i, true
		}
	}
	return 0, false
}

func (t *Twin) lost(i int) error {
	return fmt.Errorf("segment %s, entry %d: %w", SegmentFile(t.entries[i].segment), t.first+id.Index(i), partitions.ErrDamaged)
}

// batchFrom returns the position of the first batch at or after entry i. Other entries hold no
// offsets.
func (t *Twin) batchFrom(i int) int {
	for i < len(t.entries) && !t.entries[i].batch {
		i++
	}
	return i
}

// StartKeeping implements partitions.Log.
func (t *Twin) StartKeeping(bytes int64) (next id.Offset, err error) {
	if t.closed {
		return 0, partitions.ErrClosed
	}
	first := len(t.segments) - 1
	for next := t.first + id.Index(len(t.entries)); first > 0; first-- {
		s := t.segments[first]
		size, entries := s.size, int64(next-s.first)
		for _, e := range t.entries[max(s.first, t.first)-t.first : max(next, t.first)-t.first] {
			if e.queue {
				size, entries = size-e.size-int64(len(binary.AppendUvarint(nil, uint64(e.size)))), entries-1
			}
		}
		bytes -= wal.MinBatchBytes(size, entries)
		if bytes <= 0 {
			break
		}
		next = s.first
	}
	for i, e := range t.entries {
		if t.first+id.Index(i) < t.segments[first].first && e.batch && !e.lost {
			next = e.next
		}
	}
	return next, nil
}

// FindTime implements partitions.Log.
func (t *Twin) FindTime(at id.Timestamp, from, until id.Offset) (base id.Offset, stamp id.Timestamp, found bool, err error) {
	if t.closed {
		return 0, 0, false, partitions.ErrClosed
	}
	for i, e := range t.entries {
		if e.lost {
			return 0, 0, false, t.lost(i)
		}
		if !e.batch || e.newest < at || e.next <= from {
			continue
		}
		if e.next > until {
			break
		}
		if _, err := t.read(i); err != nil {
			return 0, 0, false, err
		}
		return max(e.base, from), e.newest, true, nil
	}
	return 0, 0, false, nil
}
