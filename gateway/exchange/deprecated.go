package exchange

import (
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Occupied reports whether requests are waiting in the backlog.
//
// Deprecated: Use TryBegin, which also considers unfinished requests.
func (b *Backlog) Occupied() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.occupied
}

// CheckTimes returns a *TimesError for a well-formed batch with timestamps outside the topic's
// bounds. newest is the largest of them.
//
// Deprecated: Use Admission.CheckTimes.
func (d Decompressors) CheckTimes(b []byte, newest, now id.Timestamp, topic partitions.Settings, limits batch.Limits) error {
	topic.BoundAhead = topic.BoundAhead || topic.MostAhead != 0 // older callers set only MostAhead
	a := Admission{Limits: limits, Now: now, topic: topic, shared: &Shared{Inflate: d}}
	return a.CheckTimes(b, newest)
}

// Language is the former name of Protocol.
//
// Deprecated: Use Protocol.
type Language = Protocol

// Terms is the former name of ConnConfig.
//
// Deprecated: Use ConnConfig.
type Terms = ConnConfig
