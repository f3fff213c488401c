package keyindex

import (
	"errors"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Log describes a replica's log at one moment.
type Log struct {
	// Span is from the log start to the stable offset.
	partitions.Span
	Compacted Compacted
}

// Source reads the committed records of a Log.
type Source interface {
	// Read returns batches from an offset on, without aborted records. It returns none if there are no more. The
	// lease may be nil.
	Read(from id.Offset, maxBytes int) ([][]byte, partitions.Lease, error)
	// Compacted returns the present state, which may be later than the Log's.
	Compacted() Compacted
}

// ErrChanged means that a compaction pass ended while the log was read. The work must start over.
var ErrChanged = errors.New("keyindex: the log was compacted meanwhile")

// scanBytes is the size of a scan's reads.
const scanBytes = 512 << 10

// Scan is the job of indexing offsets of the log.
type Scan struct {
	// Span may be more than fits into a run.
	partitions.Span
	compacted Compacted
	continues *Run // in memory, and ending at First; may be nil
}

// full reports whether a run in memory may not grow.
func (c *Config) full(r *Run) bool { return len(r.memory) >= c.RunPairs || r.scanned >= c.RunBytes }

// Unsaved returns how many runs in memory wait for their files.
func (c *Config) Unsaved(x Index) (n int) {
	for i, p := range x.parts {
		if p.run.Number == 0 && (i < len(x.parts)-1 || c.full(p.run)) {
			n++
		}
	}
	return n
}

// NextScan returns the scan of the first offsets that the index lacks. last reports whether no run follows them.
// The span is empty if the index is complete. Runs that overlap a busy span do not grow.
func (c *Config) NextScan(x Index, log Log, busy []partitions.Span) (s Scan, last bool) {
	s = Scan{Span: partitions.Span{First: x.End(log.First), Next: log.Next}, compacted: log.Compacted}
	for _, p := range x.parts {
		if p.First > s.First {
			s.Next = min(s.Next, p.First)
			return s, false
		}
		if r := p.run; r.Number == 0 && r.Next == s.First && !c.full(r) && !r.outdated(log.Compacted) && !overlaps(busy, p.Span) {
			s.continues = r
		}
	}
	return s, true
}

// NextRescan returns the scan of the first offsets whose pairs predate a compaction pass. Its span is empty if
// there are none.
func (c *Config) NextRescan(x Index, log Log) Scan {
	s := Scan{compacted: log.Compacted}
	for _, p := range x.parts {
		switch outdated := p.run.outdated(log.Compacted); {
		case s.First == s.Next && outdated:
			s.Span = p.Span
		case s.First < s.Next && outdated && p.First == s.Next:
			s.Next = p.Next
		}
	}
	s.Next = min(s.Next, log.Next)
	return s
}

func overlaps(spans []partitions.Span, s partitions.Span) bool {
	return slices.ContainsFunc(spans, func(b partitions.Span) bool { return b.First < s.Next && s.First < b.Next })
}

// Scan indexes the start of a span, and returns a run in memory and the bytes that it has read. Only one scan of an
// index may run at a time.
func (c *Config) Scan(s Scan, source Source) (_ *Run, read int, err error) {
	if source.Compacted() != s.compacted {
		return nil, 0, ErrChanged
	}
	r := Run{Span: partitions.Span{First: s.First, Next: s.First}, placement: c.Placement}
	if s.continues != nil {
		r = *s.continues
	} else {
		r.memory = make([]pair, 0, min(s.Next-s.First, id.Offset(c.RunPairs)))
	}
	known, scanned := len(r.memory), r.scanned
	add := func(record batch.RawRecord) bool {
		if record.Offset >= r.Next && record.Offset < s.Next {
			r.memory, r.Next = c.appendPairs(r.memory, &record, record.Offset), record.Offset+1
		}
		return len(r.memory) < c.RunPairs
	}
	for r.Next < s.Next && !c.full(&r) {
		batches, lease, err := source.Read(r.Next, min(scanBytes, c.RunBytes))
		if err == nil && len(batches) == 0 {
			r.Next, r.batchEnd = s.Next, s.Next
		}
		for i := 0; i < len(batches) && err == nil && r.Next < s.Next && !c.full(&r); i++ {
			r.scanned += len(batches[i])
			h, _ := batch.ParseHeader(batches[i])
			next := h.NextOffset()
			if id.Offset(h.Records) < next-h.BaseOffset {
				r.sparseEnd = next
			}
			if err = c.withRecords(batches[i], add, nil); len(r.memory) < c.RunPairs {
				r.Next = min(next, s.Next)
			}
			if r.Next == next {
				r.batchEnd = next
			}
		}
		if lease != nil {
			lease.Release()
		}
		if err != nil {
			return nil, 0, err
		}
	}
	if source.Compacted() != s.compacted {
		return nil, 0, ErrChanged
	}
	r.compacted, r.pairs = s.compacted, int64(len(r.memory))
	for _, p := range r.memory[known:] {
		if p.hash == misplacedHash {
			r.misplaced++
		}
	}
	return &r, r.scanned - scanned, nil
}
