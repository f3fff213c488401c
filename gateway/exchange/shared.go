package exchange

import (
	"sync/atomic"

	"troupe/gateway/internal/keyed"
)

// Shared holds the resources that all connections of a server share.
type Shared struct {
	Inflate    Decompressors
	Bytes      *Budget
	Excerpts   Excerpts
	Placements keyed.Placements
	Notices    func() []string // those of DescribeCluster that only this broker knows; may be nil
	parked     atomic.Int64    // fetches that wait for records, at most Limits.ParkedFetchesInAll

	idleEntries atomic.Int64 // in the sets that connections keep between fetches

	transcoders transcoders
	large       knownBatches
	inflated    knownBatches // single records of compressed batches
	schemaIDs   schemaIDCache

	throttleMillis int
	throttled      atomic.Uint32 // counts the calls of ThrottleMillis
}

// NewShared returns the shared resources for a server with the given limits.
func NewShared(limits Limits, decompressors int) *Shared {
	return &Shared{
		Inflate: NewDecompressors(decompressors), transcoders: newTranscoders(decompressors),
		Bytes: NewBudget(limits.InflightBytesInAll), throttleMillis: limits.ThrottleMillis,
		Excerpts: newExcerpts(decompressors),
	}
}

// ThrottleMillis returns how long the next throttled client should wait: Limits.ThrottleMillis with
// a jitter of up to 50%, so that clients that are rejected together do not retry together.
func (s *Shared) ThrottleMillis() int {
	const step, steps = 61, 101 // successive multiples lie far apart
	part := int(s.throttled.Add(1)*step%steps) - steps/2
	return max(s.throttleMillis+s.throttleMillis*part/(steps-1), 1)
}

// park counts one more parked fetch, unless that would exceed limit.
func (s *Shared) park(limit int) bool {
	if s.parked.Add(1) <= int64(limit) {
		return true
	}
	s.parked.Add(-1)
	return false
}

// Parked returns how many fetches are parked.
func (s *Shared) Parked() int { return int(s.parked.Load()) }
