package main

import (
	"strconv"
	"time"

	"troupe/cmd/troupe/internal/position"
	"troupe/cmd/troupe/terminal"
	"troupe/partitions/id"
)

// noOffset marks an offset that does not exist, such as that of a partition without a commit.
const noOffset id.Offset = -1

// parsePosition parses the value of a flag that holds a position. A time without a zone is in the
// location of now.
func parsePosition(flag, text string, now time.Time) (position.Position, error) {
	p, ok := position.Parse(text, now)
	if !ok {
		return p, terminal.Usagef("invalid value %q for %s: must be start, end, an offset such as 42, "+
			"a time such as 2015-05-17 or 2015-05-17T10:05:03Z, or a relative time such as -1h or -7d", text, flag)
	}
	return p, nil
}

// bound is the stop position that --until specifies.
type bound struct {
	never  bool      // do not stop
	end    bool      // stop at each partition's current end
	offset id.Offset // otherwise, stop before this offset
}

// parseBound parses "end" or an offset. Empty text means no bound.
func parseBound(text string) (bound, error) {
	switch text {
	case "":
		return bound{never: true}, nil
	case "end":
		return bound{end: true}, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return bound{}, terminal.Usagef("invalid value %q for --until: must be end or an offset", text)
	}
	return bound{offset: id.Offset(n)}, nil
}
