package console

import (
	"strconv"
	"strings"
	"time"

	"troupe/gateway/tools/position"
)

// parsePosition parses a form field that holds a position. An empty field means ifEmpty. A time without
// a zone is in UTC, as on the console's pages.
func parsePosition(text string, ifEmpty position.Kind, now time.Time) (position.Position, error) {
	text = strings.TrimSpace(text)
	if text == "" {
		return position.Position{Kind: ifEmpty}, nil
	}
	p, err := position.Parse(text, now.UTC())
	if err != nil {
		return p, &formError{"invalid position " + strconv.Quote(oneLine(text, 40)) + ": must be start, end, " +
			"an offset such as 42, a time such as 14:05 or 2015-05-17T10:05, or a relative time such as -1h or -7d"}
	}
	return p, nil
}

// parseResetPosition parses the field that holds the target of a reset.
func parseResetPosition(text string, now time.Time) (position.Position, error) {
	p, err := parsePosition(text, position.End, now)
	if err != nil {
		return p, err
	} else if err := p.CheckPast(now); err != nil {
		return p, &formError{err.Error()}
	}
	return p, nil
}
