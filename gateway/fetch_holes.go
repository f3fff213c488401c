package gateway

import (
	"sync"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

const (
	// isolationVersion is the first version of Fetch whose clients know transactions.
	isolationVersion = 2
	// maxHoleResponses is how many consecutive responses with only a hole an older client gets.
	maxHoleResponses = 8
	// maxHoleRuns bounds the partitions that a holeLimiter remembers.
	maxHoleRuns = 4 * protocol.MaxPartitions
)

// holeLimiter protects clients that predate transactions from a long series of aborted ones. Those
// clients count a hole against their prefetch limit but free it only together with a record, so they
// would stop fetching for good.
//
// After maxHoleResponses, the limiter keeps the hole to itself and reads on behind it. The client gets
// one hole for the whole range, with the next record. The first holes are delivered so that the
// client's position stays above the log start when retention deletes the last marker.
type holeLimiter struct {
	mu   sync.Mutex
	runs map[id.Partition]holeRun
}

// holeRun is a series of responses that had only a hole for a partition.
type holeRun struct {
	responses   int
	from, until id.Offset // the hole that the client has not received; empty if they are equal
}

// start returns the offset from which to serve a fetch.
func (l *holeLimiter) start(p id.Partition, requested id.Offset) id.Offset {
	l.mu.Lock()
	defer l.mu.Unlock()
	if run := l.runs[p]; run.from == requested {
		return run.until
	}
	return requested
}

// limit adjusts the response for a part that was read from the offset that start returned.
func (l *holeLimiter) limit(part *exchange.FetchPart, requested id.Offset, resp *protocol.FetchedPartition) {
	switch {
	case part.Offset == requested:
	case resp.Err != nil && len(resp.Batches) == 0:
		resp.NextOffset = requested
		return
	default:
		resp.Batches = hideMarkers(append([][]byte{batch.Hole(requested, part.Offset)}, resp.Batches...))
	}
	if len(resp.Batches) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	only := resp.Batches[0]
	if len(resp.Batches) > 1 || !isHidden(only) || exchange.NextOffset(only) != resp.NextOffset || baseOffset(only) > requested {
		delete(l.runs, part.Partition) // records or a gap
		return
	}
	if l.runs == nil || len(l.runs) >= maxHoleRuns {
		l.runs = map[id.Partition]holeRun{}
	}
	run := holeRun{responses: min(l.runs[part.Partition].responses, maxHoleResponses) + 1}
	if run.responses > maxHoleResponses {
		run.from, run.until = requested, resp.NextOffset
		resp.Batches, resp.NextOffset = nil, requested
	}
	l.runs[part.Partition] = run
}

// baseOffset returns the first offset of a batch whose header is valid.
func baseOffset(b []byte) id.Offset {
	h, _ := batch.ParseHeader(b)
	return h.BaseOffset
}
