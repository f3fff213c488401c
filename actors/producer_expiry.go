package actors

import (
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
	if t.level() < catalog.Expiry || !t.clocks.agrees() {
		return
	}
	idle, _ := t.newest.Load().ClusterDuration(catalog.ProducerIDExpiration)
	overdue := t.seams.Clock.Now().Time - id.Timestamp((idle + min(idle/10, maxExpiryDelay)).Milliseconds())
	for _, a := range all {
		if oldest := id.Timestamp(a.oldestProducer.Load()); oldest != 0 && oldest <= overdue && a.leads.Load() != 0 {
			t.send(a.pid, expireProducers{idle: idle})
		}
	}
}

// publishProducers updates the time that the ticker reads.
func (p *partition) publishProducers() {
	if oldest := int64(p.current.replica.OldestProducerTime()); oldest != p.oldestProducer.Load() {
		p.oldestProducer.Store(oldest)
	}
}
