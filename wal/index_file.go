package wal

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/fsys"
)

// The index file stores the bounds of closed segments, so that lookups after a restart need not read the
// segments that they pass. It is derived from the entries. Appends to it are never fsynced and no error
// in it affects the log: a segment without a valid record is scanned again.
//
// No operation has to invalidate a record. One is written only when all entries of its segment are durable
// and committed, and such entries never change. It is used only for a closed segment with the same first
// entry, last entry and size. The one case in which committed entries are replaced is the loss of a log's
// end, by damage that looks like a torn write or by a forced recovery. The new entries then belong to a
// later election, so a record is also rejected if its term is below that of its segment's last entry.

// segmentIndex is what a Log keeps to find segments by offset and time. It implements
// partitions.SegmentIndex.
type segmentIndex struct {
	log   *Log
	cache *indexCache

	// scanning is held while a segment is scanned for its bounds, so that concurrent lookups share the
	// work. It is taken after Log.fileLock and before Log.mu.
	scanning sync.Mutex

	// These fields are guarded by Log.mu.
	times    timeTree   // of segment.newest, by position in Log.segments
	unstored []*segment // with bounds that the file may lack; some may have left the log or changed since
	failed   bool       // the last write failed, and no segment was added to unstored since
	unbuilt  id.Index   // Build continues at this segment; 0 if it is done

	// fileBytes is the size of the file's complete records. It changes only under Log.writing.
	fileBytes atomic.Int64
}

var _ partitions.SegmentIndex = (*segmentIndex)(nil)

// Index returns the log's index of closed segments.
func (l *Log) Index() partitions.SegmentIndex { return &l.index }

func (x *segmentIndex) path() string { return filepath.Join(x.log.directory, indexName) }

// readIndex returns the valid records of a log's index file, and the size of the complete ones.
func readIndex(directory string, owner id.Replica) (records []indexRecord, bytes int64) {
	b, _ := os.ReadFile(filepath.Join(directory, indexName)) // after an error, segments are scanned again
	records = make([]indexRecord, 0, len(b)/indexRecordBytes)
	for ; len(b) >= indexRecordBytes; b = b[indexRecordBytes:] {
		bytes += indexRecordBytes
		if r, ok := parseIndexRecord(b[:indexRecordBytes], owner); ok {
			records = append(records, r)
		}
	}
	return records, bytes
}

// describes reports whether r is a record of the entries from first to below end, in a log with the
// given terms.
func (r *indexRecord) describes(first, end id.Index, terms termStarts) bool {
	return r.first == first && r.end == end && terms.through(end-1).last() <= r.term
}

// load takes the result of readIndex while an undamaged log opens. Of two records for a segment, the
// later one counts.
func (x *segmentIndex) load(records []indexRecord, bytes int64) {
	x.fileBytes.Store(bytes)
	for _, r := range records {
		x.apply(r)
	}
	x.unbuilt = x.log.segments[0].first
	x.nextUnknown()
}

// apply gives a segment the bounds in a record, if the record describes that segment.
func (x *segmentIndex) apply(r indexRecord) {
	l := x.log
	i := l.segmentOf(r.first)
	if i < 0 || i+1 == len(l.segments) {
		return
	}
	if s := l.segments[i]; r.describes(s.first, l.segments[i+1].first, l.recovered.Terms) && s.size == int64(r.size) {
		s.bounds, s.known, s.stored = r.bounds, true, true
		l.staleTotals = l.staleTotals || r.bounds.queueBytes != 0
	}
}

// appendRecord appends the record of closed segment i. The caller holds Log.writing and Log.mu.
func (x *segmentIndex) appendRecord(b []byte, i int) []byte {
	l := x.log
	s := l.segments[i]
	r := indexRecord{first: s.first, end: l.segments[i+1].first, size: uint32(s.size), term: l.state.Term, bounds: s.bounds}
	return r.appendTo(b, l.owner)
}

// store appends the records that the file lacks and that can no longer change. The caller holds Log.writing.
func (x *segmentIndex) store() {
	l := x.log
	if !l.level.reached(IndexLevel) || l.writable() != nil {
		return
	}
	records, segments := x.takeUnstored()
	if len(records) == 0 {
		return
	}
	if x.write(records) == nil {
		x.fileBytes.Add(int64(len(records)))
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range segments {
		s.stored = false
	}
	x.unstored, x.failed = append(segments, x.unstored...), true
}

// flush is store for a log that will not be appended to soon. It also retries after a failed write.
func (x *segmentIndex) flush() {
	x.log.mu.Lock()
	x.failed = false
	x.log.mu.Unlock()
	x.store()
}

// takeUnstored returns the records to write, and marks their segments as stored.
func (x *segmentIndex) takeUnstored() (records []byte, segments []*segment) {
	l := x.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if x.failed {
		return nil, nil
	}
	var waiting []*segment
	for _, s := range x.unstored {
		switch i := l.segmentOf(s.first); {
		case i < 0 || l.segments[i] != s || !s.known || s.stored || s.bounds.damaged || s.size > math.MaxInt32:
		case l.segments[i+1].first-1 > min(max(l.commit, l.checkpointed), l.durable):
			waiting = append(waiting, s)
		default:
			records, segments, s.stored = x.appendRecord(records, i), append(segments, s), true
		}
	}
	x.unstored = waiting
	return records, segments
}

// write puts records after the last complete one, over whatever a failed or torn write has left.
func (x *segmentIndex) write(records []byte) error {
	at, flags := x.fileBytes.Load(), os.O_CREATE|os.O_WRONLY
	if at == 0 {
		flags |= os.O_TRUNC
	}
	f, err := os.OpenFile(x.path(), flags, fsys.ModeIn(x.log.directory))
	if err != nil {
		return err
	}
	if at == 0 {
		err = fsys.KeepOwner(x.path())
	}
	if err == nil {
		err = x.log.sys.WriteAt(f, records, at)
	}
	return errors.Join(err, f.Close())
}

// shrink rewrites the file if most of its records are obsolete. The caller holds Log.writing.
//
// The new file is fsynced before it is renamed, so that a power loss does not cost the whole index. Either
// file is valid afterwards, so the directory needs no fsync.
func (x *segmentIndex) shrink() {
	const blockBytes = 4 << 10
	l := x.log
	if x.fileBytes.Load() <= int64(2*len(l.segments)*indexRecordBytes+blockBytes) || !l.level.reached(IndexLevel) {
		return
	}
	var records []byte
	l.mu.Lock()
	for i, s := range l.segments {
		if s.stored {
			records = x.appendRecord(records, i)
		}
	}
	l.mu.Unlock()
	path := x.path()
	if fsys.WriteNewFile(l.sys, path+fsys.NewSuffix, records) != nil || l.sys.Rename(path+fsys.NewSuffix, path) != nil {
		_ = os.Remove(path + fsys.NewSuffix) // what stays is removed by the next opening
		return
	}
	x.fileBytes.Store(int64(len(records)))
}

// Complete implements partitions.SegmentIndex.
func (x *segmentIndex) Complete() bool {
	x.log.mu.Lock()
	defer x.log.mu.Unlock()
	return x.unbuilt == 0
}

// Build implements partitions.SegmentIndex.
func (x *segmentIndex) Build(maxBytes int64) error {
	l := x.log
	err := x.scanUnknown(maxBytes)
	l.writing.Lock()
	defer l.unlock()
	x.flush()
	return err
}

func (x *segmentIndex) scanUnknown(maxBytes int64) error {
	l := x.log
	if err := l.beginRead(); err != nil {
		return err
	}
	defer l.fileLock.RUnlock()
	for budget := (scanBudget{bytes: maxBytes, uncached: true}); ; {
		i, ok := x.nextUnknown()
		if !ok || budget.bytes <= 0 {
			return nil
		}
		if _, _, err := l.bounded(i, &budget); err != nil {
			return err
		}
	}
}

// nextUnknown advances unbuilt to the next closed segment without bounds, and returns its position.
func (x *segmentIndex) nextUnknown() (i int, ok bool) {
	l := x.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if x.unbuilt == 0 {
		return 0, false
	}
	for i = max(l.segmentOf(x.unbuilt), 0); i+1 < len(l.segments); i++ {
		if !l.segments[i].known {
			x.unbuilt = l.segments[i].first
			return i, true
		}
	}
	x.unbuilt = 0
	return 0, false
}
