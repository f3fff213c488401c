package position

import (
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// Range is the offsets to which a group can be reset in a partition. Both ends are included.
type Range struct {
	LogStart, HighWatermark id.Offset
}

// Resolve returns the offset in r that is nearest to p. listed is the offset that ListOffsets returned
// for p; it is ignored if p is itself an offset.
func (r Range) Resolve(p Position, listed id.Offset) id.Offset {
	if p.Kind == Offset {
		listed = p.Offset
	}
	return min(max(listed, r.LogStart), r.HighWatermark)
}

// Shift returns the offset in r that is nearest to committed+n. It limits n before adding it, so the
// sum cannot overflow.
func (r Range) Shift(committed id.Offset, n int64) id.Offset {
	return committed + min(max(id.Offset(n), r.LogStart-committed), r.HighWatermark-committed)
}

// SetQueueTarget makes p the target of a request to reset a queue.
func (p Position) SetQueueTarget(req *protocol.ResetQueueRequest) {
	switch p.Kind {
	case Start:
		req.To = protocol.ResetEarliest
	case End:
		req.To = protocol.ResetLatest
	case Offset:
		req.To, req.Offset = protocol.ResetOffset, p.Offset
	case Time:
		req.To, req.Time = protocol.ResetTime, p.timestamp()
	}
}
