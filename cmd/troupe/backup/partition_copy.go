package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// partitionCopy brings one partition's segments up to the partition's End.
type partitionCopy struct {
	*creation
	partitionRef
	// existing are the usable segments of its generation that end above the partition's Start,
	// ordered by First. They can overlap.
	existing []Segment
	// verified is the offset up to which the segments are known to lack no tombstone that they need.
	verified id.Offset
	// gapEnd is the end of the last range that the cluster deleted before it was copied, or 0.
	gapEnd id.Offset
	// stableEnd is the last stable offset that was read together with the partition's End.
	stableEnd id.Offset
	// tierEnd is a tier end that the partition has reached, or 0.
	tierEnd id.Offset
}

// plan finds the segments that a generation has already. It trusts those of the previous backup if
// their size is right, and sets p.verified to the end of the leading ones.
func (p *partitionCopy) plan(ctx context.Context, generation id.Offset) error {
	bounds := p.partition()
	bounds.Generation, bounds.Segments, bounds.Omitted, bounds.Unchecked = generation, nil, nil, nil
	p.existing, p.verified = nil, 0
	var previous []Segment
	if t := p.previous[p.topic.partitionDir(0)]; t != nil && p.number < len(t.Partitions) &&
		t.Partitions[p.number].Generation == generation {
		previous, bounds.Unchecked = t.Partitions[p.number].Segments, t.Partitions[p.number].Unchecked
	}
	leading := true
	for _, s := range previous {
		if s.Next <= bounds.Start {
			continue
		}
		if key := p.segmentKey(s); !p.dir.files.has(key, s.Bytes) || p.dir.isFenced(key) {
			leading = false
			continue
		}
		if p.existing = append(p.existing, s); leading {
			p.verified = s.Next
		}
	}
	return p.adopt(ctx)
}

// adopt verifies the other segments that fill a gap in p.existing or continue it, and adds them. They
// are those of an interrupted backup, or the inputs of a merged segment that is lost.
func (p *partitionCopy) adopt(ctx context.Context) error {
	var others []Segment
	dir := p.generationDir()
	for _, f := range p.dir.files.partition(p.partitionRef) {
		s, ok := parseSegmentName(path.Base(f.key))
		if ok && path.Dir(f.key) == dir && s.Next > p.partition().Start && s.First >= p.verified &&
			!p.dir.isFenced(f.key) {
			others = append(others, s)
		}
	}
	slices.SortFunc(others, compareSegments)
	trusted, end := p.existing, id.Offset(0) // end is that of the last adopted segment
	for _, s := range others {
		overlaps := func(t Segment) bool { return s.First < t.Next && t.First < s.Next }
		if s.Next <= end || slices.ContainsFunc(trusted, overlaps) {
			continue
		}
		switch s, err := p.describe(ctx, s); {
		case errors.As(err, new(*DamageError)):
			p.warnOfDamage(err)
		case err != nil:
			return err
		default:
			p.existing, end = append(p.existing, s), s.Next
		}
	}
	slices.SortFunc(p.existing, compareSegments)
	return nil
}

// describe returns the full description of a segment of which only the name is known. It verifies the
// file, unless this process has written or verified it already.
func (p *partitionCopy) describe(ctx context.Context, s Segment) (Segment, error) {
	key := p.segmentKey(s)
	if known, ok := p.dir.checked.Load(key); ok && p.dir.files.has(key, known.(Segment).Bytes) {
		return known.(Segment), nil
	}
	s, err := p.dir.readSegment(ctx, key, s, func(batch.Header, []byte) error { return nil })
	if err == nil {
		p.dir.checked.Store(key, s)
	}
	return s, err
}

// compareSegments orders by first offset, and puts a merged segment before its inputs.
func compareSegments(a, b Segment) int {
	return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(b.Next, a.Next), cmp.Compare(a.CRC, b.CRC))
}

func (p *partitionCopy) warnOfDamage(err error) {
	p.Observer.Warn(err.Error() + "; the records in this file will be copied again")
}

// missing estimates the number of records to copy.
func (p *partitionCopy) missing(described protocol.DescribedPartition) int64 {
	bounds := p.partition()
	n := described.Gaps.Count(bounds.Start, bounds.End)
	for _, s := range p.existing {
		n -= described.Gaps.Count(max(s.First, bounds.Start), s.Next)
	}
	if c := described.Compaction; c != nil {
		n = min(n, c.Records+int64(max(bounds.End-c.End, 0)))
	}
	return max(n, 0)
}

// run copies the partition.
func (p *partitionCopy) run(ctx context.Context) error {
	if err := p.checkHistory(ctx); err != nil {
		return err
	}
	if err := p.mergeExisting(ctx); err != nil {
		return err
	}
	if err := p.extend(ctx); err != nil {
		return err
	}
	if err := p.outrunCompaction(ctx); err != nil {
		return err
	}
	bounds := p.partition()
	logEnd := max(bounds.logEnd(), bounds.End, p.stableEnd)
	bounds.LogEnd = &logEnd
	// The partition can start after a gap: see startAfterGap.
	bounds.Omitted = slices.DeleteFunc(bounds.Omitted, func(o OmittedRange) bool { return o.First < bounds.Start })
	return p.checkOpenTransactions(ctx)
}

// extend chains existing and new segments up to the partition's End. It raises End to the end of the
// last batch, which can lie beyond it after compaction.
func (p *partitionCopy) extend(ctx context.Context) error {
	bounds := p.partition()
	at := bounds.Start
	if n := len(bounds.Segments); n > 0 {
		at = bounds.Segments[n-1].Next
	}
	for at < bounds.End {
		for len(p.existing) > 0 && (p.existing[0].Next <= at || p.existing[0].First < at && len(bounds.Segments) > 0) {
			p.existing = p.existing[1:]
		}
		until := bounds.End
		if len(p.existing) > 0 {
			until = p.existing[0].First
		}
		if until <= at {
			bounds.Segments, at = append(bounds.Segments, p.existing[0]), p.existing[0].Next
			continue
		}
		s, err := p.copySegment(ctx, at, until)
		if isStoreError(err) {
			s, err = p.omitTiered(ctx, at, until, err)
		}
		switch start := deletedUpTo(err); {
		case start > at: // nothing was copied yet, so the partition just starts later
			at = min(start, bounds.End)
			bounds.Start = at
		case err != nil:
			return err
		default:
			bounds.Segments, at = append(bounds.Segments, s), s.Next
		}
	}
	bounds.End = at
	return nil
}

// deletedUpTo returns the log start offset in a fetch's OFFSET_OUT_OF_RANGE, or 0 for other errors.
func deletedUpTo(err error) id.Offset {
	var brokerErr *protocol.Error
	if errors.As(err, &brokerErr) && brokerErr.Code == protocol.CodeOffsetOutOfRange {
		return brokerErr.Details.LogStart
	}
	return 0
}

func (p *partitionCopy) fetch(ctx context.Context, at id.Offset, maxBytes int) (*protocol.FetchedPartition, error) {
	return p.client.FetchBatches(ctx, p.topic.Name, p.topic.ID, int32(p.number), at, int32(maxBytes))
}

// copySegment writes a segment that begins at from and ends at until, or earlier if it is full.
func (p *partitionCopy) copySegment(ctx context.Context, from, until id.Offset) (Segment, error) {
	w, err := p.dir.createSegment(p.generationDir(), from)
	if err != nil {
		return Segment{}, err
	}
	for w.Next < until && w.Bytes < p.segmentBytes {
		if err := p.copyChunk(ctx, w, until); isStoreError(err) && w.Bytes > 0 {
			break // keep these records; the next segment tries again
		} else if err != nil {
			w.discard()
			return Segment{}, err
		}
	}
	err = w.finish(ctx)
	return w.Segment, err
}

// copyChunk appends the batches of one fetch to a segment.
func (p *partitionCopy) copyChunk(ctx context.Context, w *segmentWriter, until id.Offset) error {
	before := w.Segment
	maxBytes := min(chunkBytes(p.throttle.Rate), int(p.segmentBytes))
	fetched, err := p.fetchFor(ctx, forCopy, w.Next, maxBytes)
	// If the cluster deletes records faster than they are copied, keep what was copied, with a gap.
	for at := w.Next; deletedUpTo(err) > at && (w.Bytes > 0 || len(p.partition().Segments) > 0); {
		at = deletedUpTo(err)
		p.gapEnd = max(p.gapEnd, min(at, until))
		p.partition().omit(w.Next, min(at, until), OmittedDeleted)
		p.Observer.Warn(fmt.Sprintf("%v: offsets %d to %d were deleted from the cluster before they were copied",
			p.partitionRef, w.Next, min(at, until)-1))
		if at >= until {
			w.Next = until
			return nil
		}
		fetched, err = p.fetchFor(ctx, forCopy, at, maxBytes)
	}
	if err != nil {
		return err
	}
	for _, b := range fetched.Batches {
		h, err := batch.Verify(b)
		if err != nil {
			return fmt.Errorf("%v: %w", p.partitionRef, err)
		}
		if h.BaseOffset >= until {
			break
		}
		if h.NextOffset() <= w.Next {
			continue
		}
		// Compaction repacks batches, so this one can overlap what the backup has.
		if h.BaseOffset < w.Next && (w.Bytes > 0 || len(p.partition().Segments) > 0) {
			if h, b, err = trimBatch(h, b, w.Next); err != nil {
				return fmt.Errorf("%v: %w", p.partitionRef, err)
			}
		}
		if err := w.write(h, b); err != nil {
			return err
		}
	}
	w.Next = max(w.Next, min(fetched.NextOffset, until)) // skips a gap
	if w.Next == before.Next {
		return fmt.Errorf("%v: the broker returned no records at offset %d, although the end offset is %d",
			p.partitionRef, w.Next, until)
	}
	p.Observer.Add(w.Records-before.Records, w.Bytes-before.Bytes)
	return p.throttle.Wait(ctx, int(w.Bytes-before.Bytes))
}
