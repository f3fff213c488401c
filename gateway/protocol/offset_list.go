package protocol

import (
	"strconv"
	"strings"
)

// OffsetsPerList is how many offsets callers of FormatOffsets put in one list, so that it fits in a log
// line or a command's argument.
const OffsetsPerList = 256

// OthersAtStart is the first item in the list of a deleted group. It resets every unlisted partition that the group
// reads to its start, because the consumers may have run as a new group meanwhile, and have skipped records there.
const OthersAtStart = "others=start"

// FormatOffsets returns offsets in the form that `troupe group reset --offsets` accepts, such as
// "orders@t16:0=40,1=none,refunds@t17:0=7". A negative offset is written as "none". A topic ID of 0 is omitted.
func FormatOffsets(offsets []OffsetCommit) string {
	items := make([]string, len(offsets))
	for i, o := range offsets {
		value := "none"
		if o.Offset >= 0 {
			value = strconv.FormatInt(int64(o.Offset), 10)
		}
		items[i] = strconv.Itoa(int(o.Partition)) + "=" + value
		switch {
		case i > 0 && offsets[i-1].Topic == o.Topic:
		case o.TopicID == 0:
			items[i] = o.Topic + ":" + items[i]
		default:
			items[i] = o.Topic + "@" + o.TopicID.String() + ":" + items[i]
		}
	}
	return strings.Join(items, ",")
}
