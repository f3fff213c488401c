package display

import (
	"time"

	"github.com/dustin/go-humanize"

	"troupe/partitions/id"
)

// Plural formats a count with its noun: 1 partition, 6 partitions.
func Plural(n int64, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return humanize.Comma(n) + " " + thing + "s"
}

// TimeText formats a timestamp in UTC: 2006-01-02T15:04:05Z.
func TimeText(t id.Timestamp) string { return time.UnixMilli(int64(t)).UTC().Format(time.RFC3339) }

// BytesText formats a size: 1.5 MiB.
func BytesText(n int64) string { return humanize.IBytes(uint64(max(0, n))) }

// NodeText formats a broker ID, or returns "none" for 0.
func NodeText(n id.Node) string {
	if n == 0 {
		return "none"
	}
	return n.String()
}
