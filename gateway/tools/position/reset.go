package position

import (
	"fmt"
	"slices"
	"time"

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

// earliestUnixTime is 2010. Lower numbers, such as a round billion, are more likely meant as the end.
const earliestUnixTime = 1_262_304_000

// unixTime returns the time up to a year from now that p's offset spells in seconds, milliseconds,
// microseconds or nanoseconds since 1970, and reports whether there is one.
func (p Position) unixTime(now time.Time) (time.Time, bool) {
	for n := int64(p.Offset); n >= earliestUnixTime; n /= 1000 {
		if n <= now.AddDate(1, 0, 0).Unix() {
			return time.Unix(n, 0).UTC(), true
		}
	}
	return time.Time{}, false
}

// CheckClamped returns an error if p is an offset that was probably not meant as one, so that the reset
// would skip the records that the user wants to read again. resolved has each partition's new offset.
func (p Position) CheckClamped(resolved []id.Offset, now time.Time) error {
	if p.Kind != Offset || len(resolved) == 0 {
		return nil
	}
	if at, ok := p.unixTime(now); ok && slices.Min(resolved) < p.Offset {
		return fmt.Errorf("nothing was reset: offset %d is beyond a partition's end, and looks like a Unix time; "+
			`write that time as %s, or use "end" to skip all records`, p.Offset, at.Format(time.RFC3339))
	}
	if highest := slices.Max(resolved); highest < p.Offset {
		return fmt.Errorf("nothing was reset: offset %d is beyond the end of every partition, the highest being %d; "+
			`write a date as %s, or use "end" to skip all records`, p.Offset, highest, now.Format(time.DateOnly))
	}
	return nil
}

// CheckPast returns an error if p is a time more than a minute ahead. A reset or a trim would take it for the end, although
// it is more likely a mistyped date or time zone.
func (p Position) CheckPast(now time.Time) error {
	if p.Kind == Time && p.Time.After(now.Add(time.Minute)) {
		return fmt.Errorf(`%s is in the future; to go past all records, use "end"`, p.Time.Format(time.RFC3339))
	}
	return nil
}
