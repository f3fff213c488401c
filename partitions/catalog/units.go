package catalog

import (
	"math"
	"strconv"
	"strings"
)

// countUnit is a unit behind a number.
type countUnit struct {
	name  string
	count int64
}

// byteUnits are the units people write behind a number of bytes. Longer names stand before those they end in.
var byteUnits = []countUnit{
	{"kib", 1 << 10}, {"mib", 1 << 20}, {"gib", 1 << 30}, {"tib", 1 << 40},
	{"kb", 1e3}, {"mb", 1e6}, {"gb", 1e9}, {"tb", 1e12},
	{"b", 1},
}

// timeUnits likewise, behind a number of milliseconds.
var timeUnits = []countUnit{{"ms", 1}, {"s", 1000}, {"m", 60_000}, {"h", 3_600_000}, {"d", 86_400_000}}

// minuteUnits are the units behind a number of minutes.
var minuteUnits = []countUnit{{"m", 1}, {"h", 60}, {"d", 24 * 60}}

// parseCount reads a whole number, for bytes and milliseconds with an optional unit: "1048576", "1MiB", "1 MiB", "500kB", "7d". No fractions: a
// setting means one number, and everybody must read the same.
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
