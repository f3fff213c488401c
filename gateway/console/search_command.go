package console

import (
	"fmt"
	"strings"
	"time"

	"troupe/gateway/tools/position"
)

// command returns the troupe command that prints the records of all pages of the search, or "" if
// the form is invalid.
func (p *recordsPage) command() string {
	if !p.valid {
		return ""
	}
	words := []string{"consume", shell(p.Topic)}
	if p.Partition != "" {
		words = append(words, "--partition", shell(p.Partition))
	}
	words = append(words, "--from", positionFlag(p.from))
	if !p.Follows && p.until.Kind == position.Start {
		words = append(words, "--until", "0") // the flag does not take "start"
	} else if !p.Follows {
		words = append(words, "--until", positionFlag(p.until))
	}
	if p.until.Kind == position.Offset || p.until.Kind == position.Time {
		words = append(words, "--no-wait")
	}
	if p.Decodes {
		words = append(words, "--decode")
	}
	if p.filter != nil {
		words = append(words, "--filter", shell(p.filter.String()))
	}
	return strings.Join(words, " ")
}

// positionFlag formats a position so that it means the same later, and in any time zone.
func positionFlag(p position.Position) string {
	switch p.Kind {
	case position.Start:
		return "start"
	case position.End:
		return "end"
	case position.Offset:
		return fmt.Sprint(int64(p.Offset))
	}
	return p.Time.UTC().Truncate(time.Millisecond).Format(time.RFC3339Nano)
}
