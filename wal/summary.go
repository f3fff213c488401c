package wal

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// The summary of a closed segment says when its batches expire, and has the replica's state at its end.
// It is in the file summary-<index in 20 digits> with the highest index up to the segment's first entry.
//
// Like the index file, summaries are derived from committed entries and never fsynced, and no operation
// has to invalidate them. A file is appended to only by the open log that created it, and only until a
// write fails, so no record follows a torn one. Opening a log reads none.
const (
	summaryPrefix = "summary-"
	// A file is full with summariesPerFile records, or at half the size of a segment.
	summariesPerFile = 64
)

// summaryFiles are the summary files of one replica.
type summaryFiles struct {
	mu      sync.Mutex // taken after Log.fileLock, and held while a file is written or removed
	indices []id.Index // ascending
	// current is the file that takes more records, or 0.
	current id.Index
	records int
	bytes   int64

	expiry atomic.Pointer[loadedExpiry] // the table that was read last
}

// summaryStore implements partitions.SummaryStore.
type summaryStore struct {
	log *Log
	*summaryFiles
}

// Summaries returns the summaries of the log's closed segments.
func (l *Log) Summaries() partitions.SummaryStore { return l.summaries() }

func (l *Log) summaries() summaryStore { return summaryStore{l, &l.checkpoints.summaries} }

func (s summaryStore) path(index id.Index) string {
	return filepath.Join(s.log.directory, summaryPrefix+format.SegmentName(index))
}

// fileOf returns the file for the segment that begins at an index, or 0. The caller holds mu.
func (f *summaryFiles) fileOf(first id.Index) id.Index {
	if n, _ := slices.BinarySearch(f.indices, first+1); n > 0 {
		return f.indices[n-1]
	}
	return 0
}

// SegmentAt implements partitions.SummaryStore.
func (s summaryStore) SegmentAt(index id.Index) (first, last id.Index) {
	l := s.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if active := l.segments[len(l.segments)-1]; index >= active.first || len(l.segments) == 1 {
		return active.first, 0
	}
	i := max(l.segmentOf(index), 0)
	return l.segments[i].first, l.segments[i+1].first - 1
}

// MayDropFirst implements partitions.SummaryStore.
func (s summaryStore) MayDropFirst(start id.Offset, below id.Index) bool {
	l := s.log
	l.mu.Lock()
	defer l.mu.Unlock()
	first := l.segments[0]
	return len(l.segments) > 1 && l.segments[1].first <= below+1 && (!first.known || first.bounds.next <= start)
}

// endingAt returns the position of the closed segment with the given last entry.
func (s summaryStore) endingAt(last id.Index) (i int, ok bool) {
	l := s.log
	l.mu.Lock()
	defer l.mu.Unlock()
	next := l.segmentOf(last + 1)
	return next - 1, next > 0 && l.segments[next].first == last+1
}

// Save implements partitions.SummaryStore. It omits an expiry table that is not in memory, because
// a start must not scan a segment of every log.
func (s summaryStore) Save(summary partitions.Summary) {
	l := s.log
	if !l.level.reached(SteadyStateLevel) || l.isPoisoned.Load() || l.beginRead() != nil {
		return
	}
	defer l.fileLock.RUnlock()
	i, ok := s.endingAt(summary.Last)
	if !ok {
		return
	}
	v, _, err := l.bounded(i, unlimited())
	if err != nil || v.bounds.damaged {
		return
	}
	r := summaryRecord{segment: summaryKey(v), state: summary.State}
	if v.index != nil && !v.index.damaged {
		r.expiry = v.index.expiry.encode()
	} else if _, saved := s.read(v, false); saved {
		return // before a restart
	}
	s.append(v.first, r.encode(l.owner))
}

// append stores the record of the segment that begins at first.
func (s summaryStore) append(first id.Index, record []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current == 0 || s.current != s.fileOf(first) {
		s.current, s.records, s.bytes, s.indices = first, 0, 0, insertSorted(s.indices, first)
	}
	err := s.write(record)
	s.records, s.bytes = s.records+1, s.bytes+int64(len(record))
	if err != nil || s.records == summariesPerFile || s.bytes >= int64(s.log.segmentBytes/2) {
		s.current = 0
	}
}

func (s summaryStore) write(record []byte) error {
	if s.records == 0 {
		f, err := fsys.BeginFile(s.log.sys, s.path(s.current), record)
		if err != nil {
			return err
		}
		return f.Close()
	}
	f, err := os.OpenFile(s.path(s.current), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(s.log.sys.WriteAt(f, record, s.bytes), f.Close())
}

// Load implements partitions.SummaryStore. A segment gets its summary only when an entry follows it, so a
// checkpoint at its end counts too.
func (s summaryStore) Load(last id.Index) (partitions.Summary, bool) {
	l := s.log
	if l.beginRead() != nil {
		return partitions.Summary{}, false
	}
	defer l.fileLock.RUnlock()
	i, ok := s.endingAt(last)
	if !ok {
		return partitions.Summary{}, false
	}
	if b, err := os.ReadFile(filepath.Join(l.directory, format.CheckpointName(last))); err == nil {
		if c, err := format.ParseCheckpoint(b, l.owner); err == nil && c.Index == last {
			return partitions.Summary{Last: last, State: c}, true
		}
	}
	v, _ := l.viewAt(i)
	r, ok := s.read(v, true)
	return partitions.Summary{Last: last, State: r.state}, ok
}

// read returns the record of a closed segment whose bounds are known.
func (s summaryStore) read(v view, withState bool) (summaryRecord, bool) {
	s.mu.Lock()
	index := s.fileOf(v.first)
	s.mu.Unlock()
	if index == 0 || !v.known {
		return summaryRecord{}, false
	}
	f, err := os.Open(s.path(index))
	if err != nil {
		return summaryRecord{}, false
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return summaryRecord{}, false
	}
	return findSummary(io.NewSectionReader(f, 0, info.Size()), s.log.owner, summaryKey(v), withState)
}

// sweep removes the files whose segments have all left the log. The next call retries after an error.
// The caller holds Log.writing.
func (s summaryStore) sweep() {
	first, last := s.SegmentAt(0)
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.indices) > 0 && (last == 0 || s.indices[0] < s.fileOf(first)) {
		if err := s.log.sys.Remove(s.path(s.indices[0])); err != nil && !errors.Is(err, os.ErrNotExist) {
			return
		}
		s.indices = s.indices[1:]
	}
}
