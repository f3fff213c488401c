package records

import (
	"context"
	"errors"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/position"
	"troupe/partitions/id"
)

// Bound is the stop position that --until specifies.
type Bound struct {
	never  bool      // do not stop
	End    bool      // stop at each partition's current end
	at     time.Time // if set, stop before each partition's first record from this time on
	Offset id.Offset // otherwise, stop before this offset
	noWait bool      // stop at a partition's current end if that comes first
}

// parseBound parses --until and --no-wait.
func parseBound(text string, noWait bool, now time.Time) (Bound, error) {
	if text == "" {
		return Bound{never: !noWait, End: noWait}, nil
	}
	p, err := position.Parse(text, cli.InKnownZone(now))
	if errors.Is(err, position.ErrSyntax) || p.Kind == position.Start {
		return Bound{}, terminal.Usagef("invalid value %q for --until: must be end or an offset, "+
			"a time such as 2015-05-17T10:05:03Z, or a relative time such as -1h", text)
	} else if err != nil {
		return Bound{}, terminal.Usagef("invalid value %q for --until: %v", text, err)
	}
	if p.Time.After(now) && !noWait {
		return Bound{}, terminal.Usagef("--until %s is in the future; add --no-wait to read the records "+
			"that exist now", text)
	}
	noWait = noWait || p.Kind == position.Time
	return Bound{End: p.Kind == position.End, at: p.Time, Offset: p.Offset, noWait: noWait}, nil
}

// hides reports whether an open transaction keeps a partition from the bound, and the scan would not
// wait for it. at is the result of resolveTime.
func (b Bound) hides(l protocol.ListedOffset, at id.Offset) bool {
	return b.stopsAtEnd(l, at) && max(l.StableOffset, l.HighWatermark) < l.LogEnd &&
		(b.End || !b.at.IsZero() || b.Offset > l.StableOffset)
}

// stopsAtEnd reports whether a partition is read to its current end.
func (b Bound) stopsAtEnd(l protocol.ListedOffset, at id.Offset) bool {
	return b.End || b.noWait && max(b.Offset, at) >= l.HighWatermark
}

// resolveTime returns the offset of the bound's time in each partition, or nil if it has no time.
func (b Bound) resolveTime(ctx context.Context, broker *client.Client, topic string,
	chosen []int32) (map[int32]id.Offset, error) {
	if b.at.IsZero() {
		return nil, nil
	}
	listed, err := broker.ListOffsets(ctx, topic, client.FromTime(b.at), chosen...)
	offsets := map[int32]id.Offset{}
	for _, l := range listed {
		offsets[l.Partition] = l.Offset
	}
	return offsets, err
}
