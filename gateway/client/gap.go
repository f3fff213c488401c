package client

import (
	"fmt"
	"slices"
)

// A GapError reports that a partition has lost records: see [Fetched.Gaps]. Nothing after the gap has
// been returned, and a group has committed nothing beyond it. To accept the loss, poll again.
type GapError struct {
	Topic     string
	Partition int32
	Gap
}

// Error names the partition and the offsets.
func (e *GapError) Error() string {
	return fmt.Sprintf("read %s/%d: records starting at offset %d may have been lost; the partition continues at offset %d",
		e.Topic, e.Partition, e.First, e.Next)
}

// polledToGap takes the records before the first gap, which must exist. The rest stays for the next poll.
func (r *partitionReader) polledToGap() Fetched {
	f, gap := r.ready, r.ready.Gaps[0]
	n := slices.IndexFunc(f.Records, func(record Record) bool { return record.Offset >= gap.Next })
	if n < 0 {
		n = len(f.Records)
	}
	r.ready.Records, r.ready.Gaps, r.polledTo = f.Records[n:], f.Gaps[1:], gap.First
	f.Topic, f.Partition, f.Next = r.topic.name, r.number, gap.First
	f.Records, f.Gaps, f.Err = f.Records[:n:n], f.Gaps[:1:1], &GapError{f.Topic, f.Partition, gap}
	if len(r.ready.Records) == 0 {
		r.bytes = 0 // or a gap that is no update by itself could leave the buffer full
	}
	return f
}

// gapAfter returns a *GapError for a gap that may have held a newer record of a key than those found.
// If the key was found, partitions without it do not count: their gaps would fail every key for good.
// The changelog must have stopped.
func (l *changelog) gapAfter(found []Record) error {
	var first *GapError
	for number, c := range l.cursors { // any order
		i := slices.IndexFunc(found, func(r Record) bool { return r.Partition == number })
		hides := len(found) == 0 && c.lastGap != Gap{} || i >= 0 && found[i].Offset < c.lastGap.First
		if hides && (first == nil || number < first.Partition) {
			first = &GapError{l.name, number, c.lastGap}
		}
	}
	if first == nil {
		return nil
	}
	return first
}
