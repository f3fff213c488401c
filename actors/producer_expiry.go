package actors

import (
	"math"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Each partition publishes when its least recently used producer was last used. The ticker compares
// that with the time, so a partition gets no message until it has a producer to expire.

// maxExpiryDelay bounds how long after its expiration a producer is removed. The delay, otherwise a
// tenth of the expiration, lets one log entry remove many producers.
const maxExpiryDelay = 10 * time.Minute

// expireProducers makes a leader remove the producers that have been idle for the given time.
type expireProducers struct {
	unlogged
	idle time.Duration
}

// expireProducers sends that message to each leader that has an overdue producer.
func (t *ticker) expireProducers(all []*address) {
	state := t.admitted()
	if state == nil || !t.clocks.agrees() {
		return
	}
	now := t.seams.Clock.Now().Time
	idle, chosen := state.ClusterDuration(catalog.ProducerIDExpiration)
	if !chosen {
		idle = min(idle, affordableIdleTime(all, t.limits.Producers, now))
	}
	overdue := now - id.Timestamp((idle + min(idle/10, maxExpiryDelay)).Milliseconds())
	for _, a := range all {
		if oldest := id.Timestamp(a.oldestProducer.Load()); oldest != 0 && oldest <= overdue && a.leads.Load() != 0 {
			t.send(a.pid, expireProducers{idle: idle})
		}
	}
}

// minProducerIdleTime is well above the time for which clients retry a batch by default.
const minProducerIdleTime = 15 * time.Minute

// affordableIdleTime returns how long producers may be idle. While the replicas remember more than limit, it expires
// the oldest quarter of the time that they cover.
func affordableIdleTime(all []*address, limit int64, now id.Timestamp) time.Duration {
	total, first := int64(0), now
	for _, a := range all {
		total += a.producers.Load()
		if oldest := id.Timestamp(a.oldestProducer.Load()); oldest != 0 && a.leads.Load() != 0 {
			first = min(first, oldest)
		}
	}
	if total <= limit {
		return math.MaxInt64
	}
	return max(time.Duration(now-first)*time.Millisecond/4*3, minProducerIdleTime)
}

// publishProducers updates what the ticker reads.
func (p *partition) publishProducers() {
	n, oldest := p.current.replica.ProducerCount(), p.current.replica.OldestProducerTime()
	if int64(oldest) != p.oldestProducer.Load() || int64(n) != p.producers.Load() {
		p.oldestProducer.Store(int64(oldest))
		p.producers.Store(int64(n))
	}
}
