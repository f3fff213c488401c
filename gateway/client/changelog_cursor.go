package client

import (
	"time"

	"troupe/gateway/protocol"
)

// cursor is a changelog's position in one partition. It decides when the records read so far give
// the right value for every key, and when the partition has to be loaded again.
//
// Compaction shows as offsets without a record. Such an offset held one of two things:
//
//   - A superseded record. Its successor is below the high watermark of the same response, so the
//     state is complete again once the cursor has reached that.
//   - A tombstone that has expired. That is harmless if it is below the Settled offset from before
//     the load began, because no older value of its key was served then. Otherwise the cursor must
//     confirm, after the fetch, that the offset is not below Purged.
//
// Markers and aborted records leave such offsets too. They cannot be told apart, and are treated alike.
// Without them, a cursor that keeps up sees no missing offsets and needs no requests other than fetches.
type cursor struct {
	topic  *topic
	number int32

	next    Offset // records below it have been applied
	target  Offset // the state is complete when next has reached it
	settled Offset // the leader's Settled before the load began
	loadEnd Offset // the high watermark before the load began
	lastGap Gap    // of those that the load has passed; zero if none

	loading  bool // target has not been reached since the load began
	fetching bool // the reader is fetching the partition
	reload   bool // the next start begins a new load

	missed int // consecutive loads that were abandoned because a tombstone may have been missed

	retry    time.Time // the earliest time to start, unless fetching
	failures int       // consecutive failures
	problem  error     // the last failure, or nil after progress
	progress uint64    // counts the fetches that were applied
}

// beginLoad moves the cursor to the start of a partition.
func (c *cursor) beginLoad(p *protocol.DescribedPartition) {
	c.next, c.target, c.loadEnd, c.settled = p.LogStart, p.ReadableEnd(), p.HighWatermark, 0
	if p.Compaction != nil {
		c.settled = p.Compaction.Settled
	}
	c.loading, c.reload, c.lastGap = true, false, Gap{}
}

// reached reports whether the state is complete and includes all records below end.
func (c *cursor) reached(end Offset) bool {
	return !c.reload && !c.loading && c.next >= max(c.target, end)
}

// cursorStep is what a fetch means for a cursor.
type cursorStep struct {
	next    Offset
	skipped bool // some offsets had no record
	// suspect is the first skipped offset that may have held a tombstone that matters, or NoOffset.
	suspects Offset
	// lost reports a gap that is newer than the load. Records that were applied may be lost too.
	lost bool
}

func (c *cursor) examine(f *Fetched) cursorStep {
	s := cursorStep{next: c.next, suspects: NoOffset}
	skipTo := func(to Offset) {
		if to <= s.next {
			return
		}
		if s.suspects == NoOffset && to > c.settled {
			s.suspects = max(s.next, c.settled)
		}
		s.next, s.skipped = to, true
	}
	for i := range f.Records {
		skipTo(f.Records[i].Offset)
		s.next = f.Records[i].Offset + 1
	}
	for _, gap := range f.Gaps {
		skipTo(gap.Next)
		s.lost = s.lost || gap.Next > c.loadEnd
	}
	skipTo(f.Next)
	return s
}

// advance moves past a fetch whose records were applied.
func (c *cursor) advance(s cursorStep, highWatermark Offset) {
	if s.skipped {
		c.target = max(c.target, highWatermark)
	}
	if s.next > c.next {
		c.next, c.failures, c.problem = s.next, 0, nil
		c.progress++
	}
}

// pause stops reading, until a time that grows with the number of failures.
func (c *cursor) pause(why error) {
	c.fetching, c.problem, c.retry = false, why, time.Now().Add(backoff(c.failures, why))
	c.failures++
}
