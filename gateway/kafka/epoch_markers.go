package kafka

import (
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// An epoch's end is extended by at most maxEpochReads reads of epochReadBytes.
const (
	maxEpochReads  = 64
	epochReadBytes = 64 << 10
)

// epochExtension is the end of a past leader epoch in a response.
type epochExtension struct {
	partition id.Partition
	end       *int64
}

// extendEpochs moves the end of each epoch past the markers and aborted records that follow it, and
// then calls done. The partitions are read one after another to bound the memory.
//
// franz-go remembers the epoch of the last record that it returned, but its position also passes
// markers and aborted records. A new leader's first writes are often just those. With the exact end,
// the client would find its position behind the end of its epoch, and report a loss of data.
func (s *Session) extendEpochs(queue []epochExtension, done func()) {
	for len(queue) > 0 && queue[0].end == nil {
		queue = queue[1:]
	}
	if len(queue) == 0 {
		done()
		return
	}
	s.extendEpoch(queue[0], partitions.ReadCommitted, maxEpochReads, func() { s.extendEpochs(queue[1:], done) })
}

// extendEpoch leaves the end where it is if a read fails. From the stable offset on, only clients that
// read uncommitted records can have advanced.
func (s *Session) extendEpoch(e epochExtension, isolation partitions.Isolation, reads int, done func()) {
	q := partitions.Fetch{Offset: id.Offset(*e.end), MaxBytes: epochReadBytes, Isolation: isolation}
	s.cfg.Broker.Fetch(e.partition, q, func(a partitions.FetchAnswer) {
		next, found := firstRecord(a.Batches, q.Offset)
		if a.Err == nil {
			*e.end = int64(next)
		}
		s.cfg.Run(func() {
			switch {
			case a.Err != nil, found, next >= a.HighWatermark, reads == 1:
				done()
			case next > q.Offset:
				s.extendEpoch(e, isolation, reads-1, done)
			case isolation == partitions.ReadCommitted:
				s.extendEpoch(e, partitions.ReadUncommitted, reads-1, done)
			default:
				done()
			}
		})
	})
}

// firstRecord skips the leading markers and empty batches of a read from an offset. It returns the
// offset behind them, and reports whether another batch follows.
func firstRecord(batches [][]byte, from id.Offset) (next id.Offset, found bool) {
	for _, b := range batches {
		h, err := batch.ParseHeader(b)
		if err != nil || h.Records > 0 && !h.Control() {
			return from, true
		}
		from = max(from, h.NextOffset())
	}
	return from, false
}
