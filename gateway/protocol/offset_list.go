package protocol

import (
	"strconv"
	"strings"
)

// OffsetsPerList is how many offsets callers of FormatOffsets put in one list, so that it fits in a log
// line or a command's argument.
const OffsetsPerList = 256

// FormatOffsets returns offsets in the form that `troupe group reset --offsets` accepts, such as
// "orders:0=40,1=none,refunds:0=7". A negative offset is written as "none".
func FormatOffsets(offsets []OffsetCommit) string {
	items := make([]string, len(offsets))
	for i, o := range offsets {
		value := "none"
		if o.Offset >= 0 {
			value = strconv.FormatInt(int64(o.Offset), 10)
		}
		items[i] = strconv.Itoa(int(o.Partition)) + "=" + value
		if i == 0 || offsets[i-1].Topic != o.Topic {
			items[i] = o.Topic + ":" + items[i]
		}
	}
	return strings.Join(items, ",")
}
