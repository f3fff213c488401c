package kafka

import (
	"troupe/gateway/exchange"
	"troupe/partitions"
)

// fillWatermarks queries the bounds of the partitions that a fetch has not read, because its
// response was full or there was no memory for it, and then calls done. Clients cache the high
// watermark of every partition without an error and compute their lag from it.
func (s *Session) fillWatermarks(parts []exchange.FetchPart, done func()) {
	var unread []*exchange.FetchPart
	for i := range parts {
		if p := &parts[i]; p.Err == nil && p.HighWatermark == exchange.NotTold {
			unread = append(unread, p)
		}
	}
	all := exchange.NewGather(len(unread), done)
	// The leader answers this from memory, with both bounds and without a quorum.
	earliest := partitions.ListOffsets{At: partitions.OffsetEarliest}
	for _, p := range unread {
		s.cfg.Broker.ListOffsets(p.Partition, earliest, func(a partitions.OffsetAnswer) {
			if a.Err == nil || a.Verified {
				p.LogStart, p.HighWatermark, p.Withheld, p.Term = a.LogStart, a.HighWatermark, a.Withheld, a.Term
			} else {
				p.Err = a.Err
			}
			all.Done()
		})
	}
}
