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
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// search reads stretches of a topic's partitions and finds the records that meet conditions. It asks for little at a time, one partition after
// the other, and rests in between: see pace.
//
// Invariant: what was read and what is left are all there was to read, and share no record.
type search struct {
	topic      string
	conditions []condition
	newest     bool // the newest records first, or alone
	compacted  bool // the topic is compacted, so a null value is a tombstone
	sparse     bool // some offsets may have no record, because of compaction or transactions
	left       []stretch
	read       int64    // offsets
	met        int64    // records that meet the conditions
	bytes      int64    // of batches
	damaged    []string // what could not be read, for people
	inflate    batch.Decompressor
	pace       *pace
}

// stretch is a part of a partition that is yet to be read: from From on, below Until.
type stretch struct {
	Partition   int32
	From, Until id.Offset
	width       id.Offset // how much is read at a time, from the end
	// dense is above 0 after a window was abandoned. It is the offset at which that happened: many
	// records lie just below it.
	dense id.Offset
}

// Sizes of what is read at a time.
const (
	fetchBytes  = 256 << 10 // where nobody writes
	firstWidth  = 2000      // records, of a partition that is read from its end
	smallWindow = 1 << 20   // bytes: fewer, and the next window is wider
	largeWindow = 8 << 20
	// searchedBytes is the most that a batch may decompress to. What it really comes to was bounded when the batch was taken.
	searchedBytes = 1 << 30
	breatheEvery  = 32 // records
	mostUnread    = 20 // stretches that are told
)

// total counts the offsets that are left.
func (s *search) total() (n int64) {
	for _, one := range s.left {
		n += max(0, partitions.Between(one.From, one.Until))
	}
	return n
}

// window reads the next piece of a stretch, and returns at most want records of it in the order wished for. The stretch is shorter then by
// everything up to the last of them, or by the whole piece.
func (s *search) window(ctx context.Context, c *conversation, at, want int) ([]*row, error) {
	one := &s.left[at]
	before, bytes := *one, s.bytes
	from, until := one.From, one.Until
	if s.newest {
		if one.width == 0 {
			one.width = firstWidth
			if len(s.conditions) == 0 {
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
			one.dense = next
			return nil, nil
		}
	}
	if s.newest {
		one.Until = from
		if len(found) > want { // the older ones are found again when they are wanted
			found = found[len(found)-want:]
			one.Until = found[0].Offset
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

// fetch reads once, and adds what it finds. It returns where to go on; full: enough was found before the end of what was read.
func (s *search) fetch(ctx context.Context, c *conversation, number int32, from, until id.Offset, want int, found *[]*row) (next id.Offset, full bool, err error) {
	if err = s.pace.begin(ctx); err != nil {
		return from, false, err
	}
	defer s.pace.end(ctx)
	answer := new(protocol.FetchResponse)
	err = c.ask(ctx, &protocol.FetchRequest{MaxBytes: s.pace.now.bytes, Partitions: []protocol.FetchPartition{{Topic: s.topic, Partition: number, Offset: from}}}, answer)
	if err != nil {
		return from, false, err
	}
	p := &answer.Partitions[0]
	if p.Err != nil && errors.Is(p.Err, protocol.CodeOffsetOutOfRange) && p.Err.Details.LogStart > from {
		return p.Err.Details.LogStart, false, nil // deleted meanwhile
	}
	if p.Err != nil && errors.Is(p.Err, protocol.CodeDamaged) && len(p.Batches) == 0 {
		if next, err = s.past(ctx, c, number, from, until); err == nil {
			s.unread(number, from, next-1, p.Err)
		}
		return next, false, err
	}
	if p.Err != nil && len(p.Batches) == 0 {
		return from, false, p.Err
	}
	for _, b := range p.Batches {
		s.bytes += int64(len(b))
		if next, full, err = s.look(ctx, b, number, from, until, want, found); full || err != nil {
			return next, full, err
		}
	}
	if p.NextOffset <= from {
		return until, false, nil // there is nothing any more
	}
	return p.NextOffset, false, nil
}

// past finds where a partition can be read again behind damage: first with longer and longer steps, then by halves.
func (s *search) past(ctx context.Context, c *conversation, number int32, from, until id.Offset) (id.Offset, error) {
	readable := func(at id.Offset) (bool, error) {
		answer := new(protocol.FetchResponse)
		err := c.ask(ctx, &protocol.FetchRequest{MaxBytes: 1, Partitions: []protocol.FetchPartition{{Topic: s.topic, Partition: number, Offset: at}}}, answer)
		return err == nil && len(answer.Partitions[0].Batches) > 0, err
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

// unread notes a stretch that cannot be read, and why.
func (s *search) unread(number int32, from, last id.Offset, why error) {
	if len(s.damaged) < mostUnread {
		s.damaged = append(s.damaged,
			fmt.Sprintf("offsets %d to %d of partition %d cannot be read and were skipped: %v", from, last, number, why))
	}
}

// look goes through the records of a batch, in this search's turn.
func (s *search) look(ctx context.Context, b []byte, number int32, from, until id.Offset, want int, found *[]*row) (next id.Offset, full bool, err error) {
	next = from
	seen := 0
	err = s.inflate.Walk(b, searchedBytes, protocol.MaxHeaders, func(r *batch.Record) bool {
		if seen++; seen%breatheEvery == 0 {
			s.pace.breathe(ctx)
		}
		if r.Offset < from || r.Offset >= until {
			return r.Offset < until
		}
		if slices.ContainsFunc(s.conditions, func(c condition) bool { return !c.meets(r) }) {
			return true
		}
		s.met++
		*found = append(*found, rowOf(number, r, partBytes, s.compacted))
		if len(*found) > 2*want { // only the last ones are wanted where the newest come first
			*found = slices.Delete(*found, 0, len(*found)-want-1)
		}
		next, full = r.Offset+1, !s.newest && len(*found) >= want
		return !full
	})
	if err != nil {
		return next, false, fmt.Errorf("cannot read record: %w", err)
	}
	return next, full, nil
}

// first returns the next records of all stretches by their times, where there is no condition: the first of each partition are compared, and
// what is not shown stays left. Each partition keeps its order, whatever times its records have.
func (s *search) first(ctx context.Context, c *conversation, want int) ([]*row, error) {
	each := max(1, min(want, mostCompared/max(1, len(s.left))))
	before, found := slices.Clone(s.left), make([][]*row, len(s.left))
	for at := range s.left {
		enough := 1
		if s.sparse { // a window may hold only a few records
			enough = each
		}
		for len(found[at]) < enough && s.left[at].From < s.left[at].Until && s.bytes < mostRead {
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

// mostCompared is how many records are read to find those that come first.
const mostCompared = 2000

// writeLeft writes what is left, for the address that goes on with it.
func writeLeft(left []stretch) string {
	var words []string
	for _, one := range left {
		if one.From < one.Until {
			words = append(words, fmt.Sprintf("%d:%d-%d", one.Partition, one.From, one.Until))
		}
	}
	return strings.Join(words, ",")
}

// readLeft reads what writeLeft has written.
func readLeft(text string) ([]stretch, error) {
	var left []stretch
	for word := range strings.SplitSeq(text, ",") {
		number, offsets, _ := strings.Cut(word, ":")
		from, until, _ := strings.Cut(offsets, "-")
		p, err := strconv.ParseInt(number, 10, 32)
		a, wrong := strconv.ParseInt(from, 10, 64)
		b, too := strconv.ParseInt(until, 10, 64)
		if errors.Join(err, wrong, too) != nil || p < 0 || a < 0 || b < a {
			return nil, &formError{"invalid search position in the URL; start a new search"}
		}
		left = append(left, stretch{Partition: int32(p), From: id.Offset(a), Until: id.Offset(b)})
	}
	return left, nil
}
