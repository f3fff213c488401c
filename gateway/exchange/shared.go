package exchange

import "sync/atomic"

// Shared is what the connections of a server draw on together.
type Shared struct {
	Inflate  Decompressors
	Bytes    *Budget
	Excerpts Excerpts
	parked   atomic.Int64 // fetches that wait for records, at most Limits.ParkedFetchesInAll

	idleEntries atomic.Int64 // in the sets that connections keep between fetches

	transcoders transcoders

	throttleMillis int
	throttled      atomic.Uint32 // counts the waits that were told
}

// NewShared returns what connections share that live within the limits.
func NewShared(limits Limits, decompressors int) *Shared {
	return &Shared{
		Inflate: NewDecompressors(decompressors), transcoders: newTranscoders(decompressors),
		Bytes: NewBudget(limits.InflightBytesInAll), throttleMillis: limits.ThrottleMillis,
		Excerpts: newExcerpts(decompressors),
	}
}

// ThrottleMillis returns how long the next client that is throttled is asked to wait: half of Limits.ThrottleMillis more or less, so that those
// who are refused together do not come back together.
func (s *Shared) ThrottleMillis() int {
	const step, steps = 61, 101 // successive multiples lie far apart
	part := int(s.throttled.Add(1)*step%steps) - steps/2
	return max(s.throttleMillis+s.throttleMillis*part/(steps-1), 1)
}

// park counts one more parked fetch unless there are most already.
func (s *Shared) park(most int) bool {
	if s.parked.Add(1) <= int64(most) {
		return true
	}
	s.parked.Add(-1)
	return false
}

// Parked returns how many fetches are parked.
func (s *Shared) Parked() int { return int(s.parked.Load()) }
