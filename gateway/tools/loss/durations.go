package loss

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"troupe/partitions/catalog"
)

const minuteMillis = 60_000

// Durations says how each duration in set is read, such as "retention.ms=6m means 6 minutes".
func Durations(known []catalog.Setting, set map[string]string) (lines []string) {
	for _, s := range known {
		scale := map[string]int64{"ms": 1, "minutes": minuteMillis}[s.Unit]
		value, _ := s.Canonical(set[s.Name])
		if n, err := strconv.ParseInt(value, 10, 64); err == nil && scale > 0 && n > 0 && n < math.MaxInt64/scale {
			lines = append(lines, fmt.Sprintf("%s=%s means %s", s.Name, strings.TrimSpace(set[s.Name]), Spell(n*scale)))
		}
	}
	return lines
}

// Spell writes a positive number of milliseconds in words, such as "1 hour 30 minutes".
func Spell(millis int64) string {
	var parts []string
	for _, unit := range []struct {
		name   string
		millis int64
	}{{"day", 24 * 60 * minuteMillis}, {"hour", 60 * minuteMillis}, {"minute", minuteMillis}, {"second", 1000}, {"millisecond", 1}} {
		if millis >= unit.millis {
			parts = append(parts, plural(millis/unit.millis, unit.name))
			millis %= unit.millis
		}
	}
	return strings.Join(parts, " ")
}
