package kafka

import (
	"errors"

	"troupe/gateway/exchange"
	"troupe/partitions"
)

// confirmOutOfRange verifies each error about an offset beyond the end of the log, and then calls
// then. A deposed leader that does not know it yet may hold less than clients have read. A client
// that gets OFFSET_OUT_OF_RANGE resets to one end of the log, and so reads everything twice or
// misses records. ListOffsets is safe, because the leader confirms it with a quorum.
func (s *Session) confirmOutOfRange(parts []exchange.FetchPart, then func()) {
	var beyond []*exchange.FetchPart
	for i := range parts {
		if p := &parts[i]; errors.Is(p.Err, partitions.ErrOffsetOutOfRange) && p.Offset > p.HighWatermark {
			beyond = append(beyond, p)
		}
	}
	all := exchange.NewGather(len(beyond), then)
	for _, p := range beyond {
		s.cfg.Broker.ListOffsets(p.Partition, partitions.ListOffsets{At: partitions.OffsetLatest}, func(a partitions.OffsetAnswer) {
			switch {
			case a.Err != nil:
				p.Err = a.Err
			case p.Offset <= a.Offset:
				p.Err = partitions.ErrNotLeader
			}
			all.Done()
		})
	}
}
