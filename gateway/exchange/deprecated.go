package exchange

import (
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// withAllRoles returns b as a FullBroker. A real broker is one already. Other programs may pass a
// Broker that lacks Watcher or QueueBroker, and get a fallback for each missing role.
func withAllRoles(b Broker) FullBroker {
	if full, ok := b.(FullBroker); ok {
		return full
	}
	watcher, ok := b.(Watcher)
	if !ok {
		watcher = fallback{b}
	}
	queueBroker, ok := b.(QueueBroker)
	if !ok {
		queueBroker = fallback{b}
	}
	return struct {
		Broker
		Watcher
		QueueBroker
	}{b, watcher, queueBroker}
}

// fallback implements the roles that FullBroker adds to Broker.
type fallback struct{ clock Clock }

// Watch returns bounds that contain no offset, so every fetch reads the partition.
func (fallback) Watch(id.Partition, partitions.Observer) (partitions.Bounds, bool, func()) {
	return partitions.Bounds{LogStart: 1, HighWatermark: 0}, true, func() {}
}

// Timer uses After, and so cannot be cancelled.
func (b fallback) Timer(d time.Duration, f func()) (cancel func()) {
	b.clock.After(d, f)
	return func() {}
}

// usesFallbackWatcher reports whether b lacks a Watcher of its own. Its fetches then set no timer:
// no partition rests, so each read ends at the deadline by itself.
func usesFallbackWatcher(b Broker) bool { return optional[Watcher](b) == nil }

var errQueuesUnsupported = fmt.Errorf("this broker does not support queues: %w", catalog.ErrLevel)

func (fallback) Queue(_ id.Partition, _ queues.Request, done func(queues.Answer)) func() {
	done(queues.Answer{Err: errQueuesUnsupported})
	return func() {}
}

func (fallback) ChangeQueues(_ catalog.QueueCommand, done func(error)) { done(errQueuesUnsupported) }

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
