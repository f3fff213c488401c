package exchange

import (
	"time"

	"troupe/gateway/internal/activity"
)

// Track counts the result of a completed fetch as reads of a connection.
func (f *Fetch) Track(conn *activity.Conn, now time.Duration) {
	tally := conn.Reads(now)
	for i := range f.Parts {
		switch p := &f.Parts[i]; {
		case p.Err != nil && len(p.Batches) == 0:
		case len(p.Batches) == int(p.Next-p.Offset): // one record each, so no header has to be read
			tally.Add(p.Partition.Topic, len(p.Batches), bytesOf(p.Batches))
		default:
			tally.AddBatches(p.Partition.Topic, p.Batches...)
		}
	}
	tally.Flush()
}
