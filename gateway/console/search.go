package console

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/recordfilter"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// search scans offset ranges of a topic's partitions for records that match its filter. It
// fetches little at a time, from one partition after another, and sleeps in between; see pace.
//
// Invariant: the offsets that were read and those that are left are disjoint, and together make up
// the original ranges.
type search struct {
	topic     string
	topicID   id.TopicID           // the topic that is expected, or 0 for any
	exact     bool                 // records that are lost, deleted or hidden are reported, as an export needs
	filter    *recordfilter.Filter // nil matches every record
	key       []byte               // if not nil, the records are read through the index by key; see useIndex
	newest    bool                 // read from the end, newest records first
	compacted bool                 // the topic is compacted, so a null value is a tombstone
	sparse    bool                 // some offsets may have no record, because of compaction or transactions
	mayWrite  bool                 // the user may produce to the topic
	left      []offsetRange
	read      int64    // offsets
	matched   int64    // records that match the filter
	bytes     int64    // of batches
	damaged   []string // messages about offsets that could not be read; if exact, also about missing ones
	// edge is the timestamp of the record at which the last window has stopped, or noEdge.
	edge    id.Timestamp
	inflate batch.Decompressor
	pace    *pace
	decoder *recordDecoder
	// collect, if set, receives the matching records of an oldest-first search in place of rows. It
	// reports whether the search must stop.
	collect func(partition int32, r *decodedRecord) (full bool)
}

// offsetRange is the part of a partition that remains to be read: From inclusive, Until exclusive.
type offsetRange struct {
	Partition   int32
	From, Until id.Offset
	width       id.Offset // the window size when reading from the end
	// dense is above 0 after a window was abandoned. It is the offset at which that happened: many
	// records lie just below it.
	dense id.Offset
}

// Sizes of fetches and windows.
const (
	fetchBytes  = 256 << 10 // while the broker is idle
	firstWidth  = 2000      // records in the first window when reading from the end
	smallWindow = 1 << 20   // bytes; after a smaller window, the next is wider
	largeWindow = 8 << 20
	// searchedBytes limits a batch's decompressed size. The actual size was already checked when
	// the batch was produced.
	searchedBytes    = 1 << 30
	yieldEvery       = 32 // records
	maxDamageReports = 20 // unreadable ranges that are reported
)

// noEdge is search.edge after a window without records.
const noEdge id.Timestamp = math.MinInt64

// total counts the offsets that are left.
func (s *search) total() (n int64) {
	for _, one := range s.left {
		n += max(0, partitions.Between(one.From, one.Until))
	}
	return n
}

// window reads the next window of a range, and returns at most want records in the search's order.
// It shortens the range by everything up to the last record returned, or by the whole window.
func (s *search) window(ctx context.Context, c *conversation, at, want int) ([]*row, error) {
	one := &s.left[at]
	before, bytes := *one, s.bytes
	s.edge = noEdge
	if s.key != nil {
		if found, ok, err := s.keyWindow(ctx, c, one, want); ok {
			return found, err
		}
		s.key = nil // a scan can skip damage, read large records, and stop at an open transaction
	}
	from, until := one.From, one.Until
	if s.newest {
		if one.width == 0 {
			one.width = firstWidth
			if s.filter == nil {
				one.width = id.Offset(want)
			}
		}
		if one.dense > 0 && until-one.dense <= firstWidth {
			one.dense, one.width = 0, firstWidth
		}
		from = max(from, until-one.width)
		if one.dense > 0 {
			from = max(from, one.dense+(until-one.dense)/2)
		}
	}
	var found []*row
	full := false
	next := from
	for next < until && !full {
		var err error
		if next, full, err = s.fetch(ctx, c, one.Partition, next, until, want, &found); err != nil {
			return nil, err
		}
		if !s.newest {
			break
		}
		// Windows widen quickly over removed offsets, and can then cover far too many records.
		// Abandon such a window, and bisect the rest of it.
		if s.sparse && s.bytes-bytes > largeWindow && until-next > firstWidth {
			one.dense, s.edge = next, noEdge
			return nil, nil
		}
	}
	if s.newest {
		one.Until = from
		if len(found) > want { // the older ones are read again by a later window
			found = found[len(found)-want:]
			one.Until, s.edge = found[0].Offset, found[0].Time
		}
		slices.Reverse(found)
		switch taken := s.bytes - bytes; {
		case taken < smallWindow && one.width < math.MaxInt64/8:
			one.width *= 4
		case taken > largeWindow:
			one.width = max(1, one.width/2)
		}
	} else {
		one.From = min(next, until)
	}
	s.read += partitions.Between(before.From, before.Until) - partitions.Between(one.From, one.Until)
	return found, nil
}

// fetch does one fetch and appends the matches to found. It returns the next offset to read. full
// means that it stopped early because it found enough.
func (s *search) fetch(ctx context.Context, c *conversation, number int32, from, until id.Offset, want int, found *[]*row) (next id.Offset, full bool, err error) {
	if err = s.pace.begin(ctx); err != nil {
		return from, false, err
	}
	defer s.pace.end(ctx)
	s.beginFetch(ctx)
	wanted := protocol.FetchPartition{Topic: s.topic, TopicID: s.topicID, Partition: number, Offset: from}
	p, err := c.fetch(ctx, wanted, s.pace.now.bytes, protocol.FormBatch)
	if err != nil {
		return from, false, err
	}
	if p.Err != nil && errors.Is(p.Err, protocol.CodeOffsetOutOfRange) && p.Err.Details.LogStart > from {
		s.noteMissing(number, from, min(p.Err.Details.LogStart, until), wereDeleted)
		return p.Err.Details.LogStart, false, nil
	}
	if p.Err != nil && errors.Is(p.Err, protocol.CodeDamaged) && len(p.Batches) == 0 {
		if next, err = s.skipDamage(ctx, c, number, from, until); err == nil {
			s.noteDamage(number, from, next-1, p.Err)
		}
		return next, false, err
	}
	if p.Err != nil && len(p.Batches) == 0 {
		return from, false, p.Err
	}
	covered := from // batches are contiguous, even compacted ones, except at a gap
	for _, b := range p.Batches {
		s.bytes += int64(len(b))
		if h, err := batch.ParseHeader(b); err == nil {
			s.noteMissing(number, covered, min(h.BaseOffset, until), wereLost)
			covered = max(covered, h.NextOffset())
		}
		if next, full, err = s.scanBatch(ctx, b, number, from, until, want, found); full || err != nil {
			return next, full, err
		}
	}
	if p.NextOffset <= from {
		s.noteMissing(number, from, until, "are beyond its end")
		return until, false, nil
	}
	s.noteMissing(number, covered, min(p.NextOffset, until), wereLost)
	return p.NextOffset, false, nil
}

// skipDamage returns the first readable offset after damage. It uses an exponential search followed
// by bisection.
func (s *search) skipDamage(ctx context.Context, c *conversation, number int32, from, until id.Offset) (id.Offset, error) {
	readable := func(at id.Offset) (bool, error) {
		p, err := c.fetch(ctx, protocol.FetchPartition{Topic: s.topic, Partition: number, Offset: at}, 1, protocol.FormBatch)
		return err == nil && len(p.Batches) > 0, err
	}
	bad, good := from, until
	for step := id.Offset(1); bad+step < good; step *= 2 {
		ok, err := readable(bad + step)
		if err != nil {
			return from, err
		}
		if ok {
			good = bad + step
			break
		}
		bad += step
	}
	for good-bad > 1 {
		middle := bad + (good-bad)/2
		ok, err := readable(middle)
		if err != nil {
			return from, err
		}
		if ok {
			good = middle
		} else {
			bad = middle
		}
	}
	return good, nil
}

// noteDamage records a range that cannot be read, and the reason.
func (s *search) noteDamage(number int32, from, last id.Offset, why error) {
	if len(s.damaged) < maxDamageReports {
		s.damaged = append(s.damaged,
			fmt.Sprintf("offsets %d to %d of partition %d cannot be read and were skipped: %v", from, last, number, why))
	}
}

// Why offsets are missing.
const (
	wereDeleted = "were deleted by retention or a trim"
	wereLost    = "are a gap, whose records may have been lost"
)

// noteMissing records that an exact search lacks the offsets from first to below next, if there are any.
func (s *search) noteMissing(number int32, first, next id.Offset, why string) {
	if s.exact && first < next && len(s.damaged) < maxDamageReports {
		s.damaged = append(s.damaged, fmt.Sprintf("offsets %d to %d of partition %d %s", first, next-1, number, why))
	}
}

// scanBatch appends a batch's matching records to found. The search must hold its turn.
func (s *search) scanBatch(ctx context.Context, b []byte, number int32, from, until id.Offset, want int, found *[]*row) (next id.Offset, full bool, err error) {
	next = from
	seen, record := 0, new(decodedRecord)
	var stopped error // by the filter
	err = s.inflate.Walk(b, searchedBytes, protocol.MaxHeaders, func(r *batch.Record) bool {
		seen++
		if seen%yieldEvery == 0 {
			s.pace.yield(ctx)
		}
		if r.Offset < from || r.Offset >= until {
			return r.Offset < until
		}
		if !s.newest || s.edge == noEdge {
			s.edge = r.Timestamp
		}
		*record = decodedRecord{Record: r, decoder: s.decoder}
		var matched bool
		if matched, stopped = s.matches(record); !matched {
			return stopped == nil
		}
		s.matched++
		if s.collect != nil {
			next, full = r.Offset+1, s.collect(number, record)
			return !full
		}
		shown := rowOf(number, record, partBytes, s.compacted)
		shown.MayWrite = s.mayWrite
		*found = append(*found, shown)
		if len(*found) > 2*want { // a newest-first search needs only the last ones
			*found = slices.Delete(*found, 0, len(*found)-want-1)
		}
		next, full = r.Offset+1, !s.newest && len(*found) >= want
		return !full
	})
	if err != nil {
		return next, false, fmt.Errorf("cannot read record: %w", err)
	}
	return next, full, stopped
}

// first returns the next records of a search without a filter, merging the partitions by
// timestamp. Records that it does not return stay in s.left. Each partition keeps its offset order,
// whatever its timestamps.
func (s *search) first(ctx context.Context, c *conversation, want int) ([]*row, error) {
	each := max(1, min(want, maxCompared/max(1, len(s.left))))
	before, found := slices.Clone(s.left), make([][]*row, len(s.left))
	for at := range s.left {
		enough := 1
		if s.sparse { // a window may hold only a few records
			enough = each
		}
		for len(found[at]) < enough && s.left[at].From < s.left[at].Until && s.bytes < maxSearchBytes {
			rows, err := s.window(ctx, c, at, each-len(found[at]))
			if err != nil {
				s.left = before // no row is shown, so the next page must not skip any
				return nil, err
			}
			found[at] = append(found[at], rows...)
		}
	}
	var all []*row
	for len(all) < want {
		best := -1
		for at, rows := range found {
			if len(rows) > 0 && (best < 0 || s.newest && rows[0].Time > found[best][0].Time || !s.newest && rows[0].Time < found[best][0].Time) {
				best = at
			}
		}
		if best < 0 {
			break
		}
		all = append(all, found[best][0])
		found[best] = found[best][1:]
	}
	for at, rows := range found {
		switch one := &s.left[at]; {
		case len(rows) == 0:
		case s.newest:
			one.From, one.Until = before[at].From, rows[0].Offset+1
		default:
			one.From, one.Until = rows[0].Offset, before[at].Until
		}
	}
	return all, nil
}

// maxCompared limits the records that first reads for merging.
const maxCompared = 2000

// writeLeft encodes the remaining ranges for the URL that continues a search.
func writeLeft(left []offsetRange) string {
	var words []string
	for _, one := range left {
		if one.From < one.Until {
			words = append(words, fmt.Sprintf("%d:%d-%d", one.Partition, one.From, one.Until))
		}
	}
	return strings.Join(words, ",")
}

// readLeft decodes the output of writeLeft.
func readLeft(text string) ([]offsetRange, error) {
	var left []offsetRange
	for word := range strings.SplitSeq(text, ",") {
		number, offsets, _ := strings.Cut(word, ":")
		from, until, _ := strings.Cut(offsets, "-")
		p, err := strconv.ParseInt(number, 10, 32)
		a, fromErr := strconv.ParseInt(from, 10, 64)
		b, untilErr := strconv.ParseInt(until, 10, 64)
		if errors.Join(err, fromErr, untilErr) != nil || p < 0 || a < 0 || b < a {
			return nil, &formError{"invalid search position in the URL; start a new search"}
		}
		left = append(left, offsetRange{Partition: int32(p), From: id.Offset(a), Until: id.Offset(b)})
	}
	return left, nil
}
