package catalog

import (
	"math"
	"strconv"
	"strings"
)

// countUnit is a unit suffix and its multiplier.
type countUnit struct {
	name  string
	count int64
}

// byteUnits are the suffixes for bytes. A suffix precedes any shorter one that it ends with.
var byteUnits = []countUnit{
	{"kib", 1 << 10}, {"mib", 1 << 20}, {"gib", 1 << 30}, {"tib", 1 << 40},
	{"kb", 1e3}, {"mb", 1e6}, {"gb", 1e9}, {"tb", 1e12},
	{"b", 1},
}

// timeUnits are the suffixes for milliseconds.
var timeUnits = []countUnit{{"ms", 1}, {"s", 1000}, {"m", 60_000}, {"h", 3_600_000}, {"d", 86_400_000}}

// minuteUnits are the suffixes for minutes.
var minuteUnits = []countUnit{{"m", 1}, {"h", 60}, {"d", 24 * 60}}

// parseCount parses a non-negative integer with an optional unit: "1048576", "1MiB", "1 MiB",
// "500kB", "7d". It rejects fractions, so that every broker derives exactly the same number.
func parseCount(text, unit string) (int64, bool) {
	text = strings.ToLower(strings.TrimSpace(text))
	scale := int64(1)
	for _, u := range map[string][]countUnit{"bytes": byteUnits, "ms": timeUnits, "minutes": minuteUnits}[unit] {
		if number, ok := strings.CutSuffix(text, u.name); ok {
			text, scale = strings.TrimSpace(number), u.count
			break
		}
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 || n > math.MaxInt64/scale {
		return 0, false
	}
	return n * scale, true
}

// capitalMinutes returns the number of a time such as 6M, which parseCount reads as minutes and many
// people as months.
func capitalMinutes(text, unit string) (number string, found bool) {
	number, found = strings.CutSuffix(strings.TrimSpace(text), "M")
	return strings.TrimSpace(number), found && (unit == "ms" || unit == "minutes")
}
