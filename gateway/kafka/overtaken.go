package kafka

import (
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// overtaken has the partitions in which a connection's last fetch was below the log start. On that
// OFFSET_OUT_OF_RANGE, most consumers ask for the latest offset by default, and so skip every retained record too.
// That one request gets the log start instead. The error itself stays, for the consumers that handle it.
//
// It is safe for concurrent use.
type overtaken struct {
	used atomic.Bool // whether partitions has any; spares fetches the lock
	mu   sync.Mutex
	// partitions has at most those of the cluster. A value is set if the client's last listing was not of the end.
	// A request for the end is then the second half of a query for the partition's range.
	partitions map[id.Partition]bool
}

// note records the results of a fetch.
func (o *overtaken) note(parts []exchange.FetchPart) {
	for i := range parts {
		p := &parts[i]
		below := p.Err != nil && p.Offset >= 0 && p.Offset < p.LogStart && isOutOfRange(p.Err)
		if below || p.Err == nil && o.used.Load() {
			o.set(p.Partition, below)
		}
	}
}

// isOutOfRange reports whether the client gets OFFSET_OUT_OF_RANGE. It does not if the log is also damaged.
func isOutOfRange(err error) bool {
	code, _ := exchange.CodeOf(err)
	return code == protocol.CodeOffsetOutOfRange
}

func (o *overtaken) set(p id.Partition, below bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !below {
		delete(o.partitions, p)
	} else if o.partitions == nil {
		o.partitions = map[id.Partition]bool{p: false}
	} else if _, found := o.partitions[p]; !found {
		o.partitions[p] = false
	}
	o.used.Store(len(o.partitions) > 0)
}

// resets records a request, and reports whether it is the reset after such fetches. One that also names other
// partitions is not: the application wants to know their ends. If it is, the caller must call set for each partition
// that it answers.
func (o *overtaken) resets(seen exchange.CatalogView, r *kmsg.ListOffsetsRequest) bool {
	if !o.used.Load() {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	resets := true
	for _, t := range r.Topics {
		topic, err := seen.Resolve(t.Topic, 0)
		if err != nil {
			return false
		}
		for _, req := range t.Partitions {
			p := id.Partition{Topic: topic.ID, Number: req.Partition}
			inRangeQuery, found := o.partitions[p]
			if found {
				o.partitions[p] = req.Timestamp != latestTime
			}
			resets = resets && found && !inRangeQuery && req.Timestamp == latestTime
		}
	}
	return resets
}
