package exchange

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Another broker's bounds cannot be read here. An idle partition that it leads rests on a long poll
// instead: a fetch that stays parked at the leader while the consumer's fetches come and go.
//
// The poll's response only wakes the entry, and the partition is then read again. The response may be
// older than the fetch that is current when it arrives, so its high watermark could be below an
// offset that was acknowledged before that fetch began. For the same reason a part that rests on a
// poll has no bounds, and an empty response waits until every leader has confirmed it.

const (
	// pollWait is how long a long poll stays parked. It bounds how late a consumer that is busy with
	// other partitions notices a lost poll, or bounds that moved without new records.
	pollWait = 3 * time.Second

	// A poll costs a round trip and one batch that is sent twice, so a partition must first return
	// some empty responses: minBusy, and one more per busyBytes of its last records, up to maxBusy.
	minBusy   = 2
	maxBusy   = 16
	busyBytes = 4 << 10
)

// remoteState is what an entry knows about a partition that is not led here.
type remoteState struct {
	busy    int       // empty responses still needed before a long poll
	emptyAt id.Offset // offset of the last empty response
	poll    *longPoll // parked at emptyAt, or nil
}

type longPoll struct {
	until  time.Duration
	giveUp func() // nil until the broker's Fetch has returned
}

// noteResponse records the response to a read. next is where the following read begins.
func (e *FetchEntry) noteResponse(a *partitions.FetchAnswer, next id.Offset) {
	if a.Err != nil || len(a.Batches) > 0 {
		e.stopPoll()
		e.busy = min(minBusy+bytesOf(a.Batches)/busyBytes, maxBusy)
		return
	}
	if next != e.emptyAt {
		e.stopPoll()
	}
	e.busy, e.emptyAt = max(e.busy-1, 0), next
	if !e.local {
		e.bounds = boundsOf(a)
	}
}

// startPoll reports whether the entry can rest on a long poll at offset, and starts one if needed.
func (e *FetchEntry) startPoll(offset id.Offset) bool {
	if e.busy > 0 || offset != e.emptyAt {
		return false
	}
	if e.poll != nil {
		return true
	}
	s := e.set
	poll := &longPoll{until: s.broker.Now().Elapsed + pollWait}
	request := partitions.Fetch{Offset: offset, MaxBytes: 1, Until: poll.until, Isolation: s.isolation}
	e.poll = poll
	s.polls++
	s.deferred = append(s.deferred, func() {
		giveUp := s.broker.Fetch(e.partition, request, func(a partitions.FetchAnswer) { e.pollEnded(poll, &a) })
		s.mu.Lock()
		defer s.unlock()
		poll.giveUp = giveUp
		if e.poll != poll {
			s.deferred = append(s.deferred, giveUp)
		}
	})
	return true
}

// pollEnded wakes the entry. If the poll only timed out, the next fetch starts another without a
// read.
func (e *FetchEntry) pollEnded(poll *longPoll, a *partitions.FetchAnswer) {
	s := e.set
	s.mu.Lock()
	defer s.unlock()
	if e.poll != poll {
		return
	}
	e.poll = nil
	s.polls--
	if a.Err != nil || len(a.Batches) > 0 || boundsOf(a) != e.bounds || s.broker.Now().Elapsed < poll.until {
		e.busy = minBusy
	}
	e.wake()
}

func (e *FetchEntry) stopPoll() {
	if e.poll == nil {
		return
	}
	if e.poll.giveUp != nil {
		e.set.deferred = append(e.set.deferred, e.poll.giveUp)
	}
	e.poll = nil
	e.set.polls--
}

func boundsOf(a *partitions.FetchAnswer) partitions.Bounds {
	return partitions.Bounds{LogStart: a.LogStart, HighWatermark: a.HighWatermark, Withheld: a.Withheld, Term: a.Term}
}

func bytesOf(batches [][]byte) (n int) {
	for _, b := range batches {
		n += len(b)
	}
	return n
}
