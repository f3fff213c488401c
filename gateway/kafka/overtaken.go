package kafka

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/id"
)

// overtaken has the partitions in which a connection's last fetch was below the log start. On that
// OFFSET_OUT_OF_RANGE, most consumers ask for the latest offset by default, and so skip every retained record too.
// That one request gets the log start instead. The error itself stays, for the consumers that handle it.
//
// It is safe for concurrent use.
type overtaken struct {
	used       atomic.Bool // whether partitions has any; spares fetches the lock
	mu         sync.Mutex
	partitions map[id.Partition]bool // at most those of the cluster; all values are true
}

// note records the results of a fetch.
func (o *overtaken) note(parts []exchange.FetchPart) {
	for i := range parts {
		p := &parts[i]
		below := p.Offset >= 0 && p.Offset < p.LogStart && errors.Is(p.Err, partitions.ErrOffsetOutOfRange)
		if below || p.Err == nil && o.used.Load() {
			o.set(p.Partition, below)
		}
	}
}

func (o *overtaken) set(p id.Partition, below bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !below {
		delete(o.partitions, p)
	} else if o.partitions == nil {
		o.partitions = map[id.Partition]bool{p: true}
	} else {
		o.partitions[p] = true
	}
	o.used.Store(len(o.partitions) > 0)
}

// chose records that the client has got an offset other than the end, so that it needs no help.
func (o *overtaken) chose(p id.Partition) {
	if o.used.Load() {
		o.set(p, false)
	}
}

// resets reports whether a request is the reset after such fetches. One that also names other partitions is not:
// the application wants to know their ends.
func (o *overtaken) resets(seen exchange.CatalogView, r *kmsg.ListOffsetsRequest) bool {
	if !o.used.Load() {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, t := range r.Topics {
		topic, err := seen.Resolve(t.Topic, 0)
		for _, p := range t.Partitions {
			if err != nil || p.Timestamp != latestTime || !o.partitions[id.Partition{Topic: topic.ID, Number: p.Partition}] {
				return false
			}
		}
	}
	return true
}
