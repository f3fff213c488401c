package keyindex

import (
	"bytes"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

const (
	// minReadCost is what the read of a small batch counts toward Limits.ReadBytes.
	minReadCost = 4 << 10
	// recordOverhead and headerOverhead are what a record and each of its headers take in memory, beside their bytes.
	recordOverhead = 96
	headerOverhead = 48
)

// errStalePairs ends a search for one record. Only the pairs of records that compaction has removed make it long.
var errStalePairs = fmt.Errorf("the index by key is being rebuilt after a compaction pass: %w", partitions.ErrNotReady)

// Reader answers requests as of one position in the log. It is not safe for concurrent use, and must be closed.
type Reader struct {
	config *Config
	index  Index
	source Source
	log    Log // the index is complete for its span
	open   []*runReader

	spent, read int // by the current request: toward Limits.ReadBytes, and the bytes of batches
}

// NewReader returns a reader as of the end of the log, or of the index if that is lower. The position must not be below
// the compacted end: compaction removes records in favor of later ones, which the reader would miss.
func (c *Config) NewReader(x Index, log Log, source Source) *Reader {
	log.Next = min(log.Next, x.End(log.First))
	return &Reader{config: c, index: x, source: source, log: log}
}

// Position returns the offset below which the reader sees all records.
func (r *Reader) Position() id.Offset { return r.log.Next }

// Close closes the reader's files.
func (r *Reader) Close() {
	for _, f := range r.open {
		_ = f.file.Close()
	}
	r.open = nil
}

// Answer looks a request up. For an append, the response has neither Duplicate nor Conflict if it may take place as
// of Position. The error is a *DamageError, ErrChanged, or one of the log.
func (r *Reader) Answer(q *Request) (a Response, err error) {
	r.spent, r.read, a.Version = 0, 0, NoVersion
	switch q.Op {
	case OpRead:
		a.Dense = r.index.denseFrom(q.From)
		err = r.readPage(q, &a)
	case OpAppend:
		err = r.checkAppend(q, &a)
	case OpDescribe:
		a.Misplaced, err = r.countMisplaced()
	}
	if r.source.Compacted() != r.log.Compacted {
		err = ErrChanged
	}
	a.ReadBytes = int64(r.read)
	return a, err
}

func (r *Reader) checkAppend(q *Request, a *Response) (err error) {
	if q.ID != nil {
		hasID := func(record *batch.RawRecord) bool {
			return bytes.Equal(record.Key, q.Key) && bytes.Equal(record.Header(IDHeader), q.ID)
		}
		a.Version, _, err = r.last(r.config.idHash(q.Key, q.ID), hasID)
		if a.Duplicate = a.Version != NoVersion; a.Duplicate || err != nil {
			return err
		}
	}
	if q.If == Always {
		return nil
	}
	var tombstone bool
	a.Version, tombstone, err = r.last(r.config.keyHash(q.Key), q.hasKey)
	a.Conflict = q.If == IfVersion && a.Version != q.Version || q.If == IfNew && a.Version != NoVersion && !tombstone
	return err
}

func (q *Request) hasKey(record *batch.RawRecord) bool { return bytes.Equal(record.Key, q.Key) }

// last returns the offset of the last record with a hash that matches, or NoVersion.
func (r *Reader) last(hash uint64, match func(*batch.RawRecord) bool) (at id.Offset, tombstone bool, err error) {
	at = NoVersion
	s := walk{hash: hash, match: match, Span: r.log.Span, newestFirst: true, left: 1, take: func(record *batch.RawRecord) bool {
		at, tombstone = record.Offset, record.Tombstone
		return true
	}}
	err = r.hits(hash, s.Span, true, func(hit id.Offset) (bool, error) {
		if r.spent >= r.config.ReadBytes {
			return false, errStalePairs
		}
		_, err := r.visit(&s, hit)
		return at == NoVersion, err
	})
	return at, tombstone, err
}

func (r *Reader) readPage(q *Request, a *Response) (err error) {
	room := int64(q.MaxBytes)
	s := walk{hash: r.config.keyHash(q.Key), match: q.hasKey, newestFirst: q.NewestFirst, left: int(q.Limit)}
	s.First, s.Next = max(q.From, r.log.First), min(q.Until, r.log.Next)
	s.take = func(record *batch.RawRecord) bool {
		size := int64(len(record.Fields) + recordOverhead + headerOverhead*record.Headers)
		if room -= size; room < 0 {
			a.NextBytes = size
			return false
		}
		a.Records = append(a.Records, record.Decode())
		return true
	}
	err = r.hits(s.hash, s.Span, s.newestFirst, func(hit id.Offset) (ok bool, err error) {
		if s.has(hit) && (s.left == 0 || r.spent >= r.config.ReadBytes) {
			a.More = true
			return false, nil
		}
		ok, err = r.visit(&s, hit)
		a.More = !ok
		return ok, err
	})
	if a.Resume = s.First; s.newestFirst {
		a.Resume = s.Next
	}
	n := len(a.Records)
	a.Current = q.Until == NoEnd && (!a.More || s.newestFirst && n > 0)
	switch {
	case err != nil || !a.Current:
	case n > 0:
		a.Version = max(a.Records[0].Offset, a.Records[n-1].Offset)
	case q.From > r.log.First:
		a.Version, _, err = r.last(s.hash, q.hasKey)
	}
	return err
}

// walk is a search through the hits of a hash.
type walk struct {
	// Span has the offsets that are still to be searched. It shrinks from one end.
	partitions.Span
	newestFirst bool
	hash        uint64
	match       func(*batch.RawRecord) bool
	// take receives up to left matches. If it returns false, the record stays in Span.
	take func(*batch.RawRecord) bool
	left int
}

func (s *walk) has(at id.Offset) bool { return at >= s.First && at < s.Next }

// pass removes the offsets from first to below next from the span, and all that come before them.
func (s *walk) pass(first, next id.Offset) {
	if s.newestFirst {
		s.Next = min(s.Next, first)
	} else {
		s.First = max(s.First, next)
	}
}

// visit takes the matches in the batch of a hit. It reports whether it has taken all of them.
func (r *Reader) visit(s *walk, hit id.Offset) (all bool, err error) {
	if !s.has(hit) {
		return true, nil // the batch of an earlier hit had it
	}
	batches, lease, err := r.source.Read(hit, 1)
	if lease != nil {
		defer lease.Release()
	}
	if r.spent += minReadCost; err != nil {
		return false, err
	}
	if len(batches) == 0 {
		s.pass(hit, hit+1)
		return true, nil
	}
	var matches []batch.RawRecord
	scanned, all := 0, true
	err = r.config.withRecords(batches[0], func(record batch.RawRecord) bool {
		scanned += len(record.Fields)
		if s.has(record.Offset) && s.match(&record) {
			if len(matches) > 2*s.left {
				matches = slices.Delete(matches, 0, s.left) // only the newest are needed
			}
			matches = append(matches, record)
		}
		return record.Offset < s.Next && (s.newestFirst || len(matches) <= s.left)
	}, func() { all = s.takeAll(matches) })
	r.spent, r.read = r.spent+max(scanned, len(batches[0]), minReadCost)-minReadCost, r.read+len(batches[0])
	if first, next, _ := batch.Offsets(batches[0]); all {
		s.pass(min(first, hit), next)
	}
	return all, err
}

func (s *walk) takeAll(matches []batch.RawRecord) bool {
	if s.newestFirst {
		slices.Reverse(matches)
	}
	for i := range matches {
		if s.left == 0 || !s.take(&matches[i]) {
			return false
		}
		s.left--
		s.pass(matches[i].Offset, matches[i].Offset+1)
	}
	return true
}
