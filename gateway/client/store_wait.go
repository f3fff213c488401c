package client

import (
	"errors"
	"time"

	"troupe/gateway/protocol"
)

// A StoreWait describes a read that is waiting for the object store of tiered storage.
type StoreWait struct {
	Topic     string
	Partition int32
	// Waited is about how long the read has waited so far.
	Waited time.Duration
	// Err is the broker's latest error, or nil if a download is only slow.
	Err error
}

// WithStoreWait sets a function that is called each time a consumer's fetch or a lookup by time is
// delayed by the object store. The client keeps retrying. The function may be called concurrently
// and must not block. Older brokers do not report such delays.
func WithStoreWait(f func(StoreWait)) Option { return func(s *settings) { s.onStoreWait = f } }

// storeWait tracks consecutive fetches of a partition that the object store has delayed.
type storeWait struct {
	since time.Time // zero if the last fetch was not delayed
	// failure outlasts later responses that only say that the next download is running.
	failure error
}

// note records the result of a fetch, and reports whether the store delayed it.
func (w *storeWait) note(p *protocol.FetchedPartition, now time.Time) bool {
	switch {
	case p.Downloading:
	case p.Err != nil && p.Err.Details.ObjectStore:
		w.failure = p.Err
	default:
		*w = storeWait{}
		return false
	}
	if w.since.IsZero() {
		w.since = now
	}
	return true
}

// isStoreError reports whether a broker has named the object store as the cause of err.
func isStoreError(err error) bool {
	e, ok := errors.AsType[*protocol.Error](err)
	return ok && e.Details.ObjectStore
}
