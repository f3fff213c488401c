package replica

import (
	"container/list"
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// OldestProducerTime returns when the least recently used producer was last used, or 0 if there is
// no producer. No producer expires earlier than that one.
func (r *Replica) OldestProducerTime() id.Timestamp {
	if e := r.applied.producers.order.Front(); e != nil {
		return max(1, e.Value.(*trackedProducer).usedAt)
	}
	return 0
}

// ProducerCount returns how many producers the replica remembers.
func (r *Replica) ProducerCount() int { return r.applied.producers.order.Len() }

// ExpireProducers makes a leader remove the producers that have been idle for the given time. It
// does nothing if it cannot write now, so the owner must call it again.
//
// After an outage or a jump of the clock, even a producer that is still retrying a batch looks idle.
// So nothing expires until the replica has been open, with a steady clock, for a while.
func (r *Replica) ExpireProducers(now partitions.Moment, idle time.Duration) {
	if r.writable(false) != nil || r.leading.lastExpiry > r.applied.index || r.Misdated(now) {
		return
	}
	cutoff := r.Believe(now).Time - id.Timestamp(idle.Milliseconds())
	if now.Elapsed-r.clock.steady < min(idle, JumpTrust) {
		return
	}
	through := r.applied.producers.lastIdle(cutoff, &r.applied.transactions)
	if through == 0 {
		return
	}
	clock := r.entryTime(now)
	if r.node.Propose(encodeEntry(nil, partitions.EntryExpiry, clock, partitions.ProducerExpiry{Through: through}.AppendTo(nil))) != nil {
		return
	}
	r.leading.clock, r.leading.lastExpiry = clock, r.nextIndex()
	r.drain()
}

// stepExpiry applies an EntryExpiry.
func (a *applied) stepExpiry(e partitions.Entry) error {
	x, err := partitions.ParseProducerExpiry(e.Payload)
	if err != nil {
		return fmt.Errorf("entry %d: %v: %w", e.Index, err, partitions.ErrDamaged)
	}
	a.producers.expire(x.Through, &a.transactions)
	return nil
}

// checkpointExpired is how many producers an entry must remove to cause a checkpoint. A restart then
// does not load them, and the base checkpoint of an empty log can drop them.
const checkpointExpired = 100

// stamp sets the time of the producer that was touched last.
func (p *producers) stamp(at id.Timestamp) {
	if e := p.order.Back(); e != nil {
		e.Value.(*trackedProducer).usedAt = at
	}
}

// lastIdle returns the highest Touched among the producers that have no open transaction and were
// last used at or before cutoff. It returns 0 if there is none.
func (p *producers) lastIdle(cutoff id.Timestamp, transactions *transactionTable) (through id.Index) {
	for e := p.order.Front(); e != nil; e = e.Next() {
		s := e.Value.(*trackedProducer)
		if s.usedAt > cutoff {
			break
		}
		if transactions.find(s.Producer) == nil {
			through = s.Touched
		}
	}
	return through
}

// expire removes the producers of a ProducerExpiry.
func (p *producers) expire(through id.Index, transactions *transactionTable) {
	p.peak = max(p.peak, p.order.Len())
	for e := p.order.Front(); e != nil && e.Value.(*trackedProducer).Touched <= through; {
		next := e.Next()
		if producer := e.Value.(*trackedProducer).Producer; transactions.find(producer) == nil {
			delete(p.byID, producer)
			p.order.Remove(e)
		}
		e = next
	}
	if n := p.order.Len(); n <= p.peak/2 { // a map never releases its memory
		p.byID, p.peak = make(map[id.Producer]*list.Element, n), n
		for e := p.order.Front(); e != nil; e = e.Next() {
			p.byID[e.Value.(*trackedProducer).Producer] = e
		}
	}
}

// saveTimes sets ProducerTimes in a checkpoint of this table.
func (p *producers) saveTimes(c *partitions.Checkpoint) {
	times := make([]id.Timestamp, len(c.Producers))
	for i := range times {
		times[i] = p.byID[c.Producers[i].Producer].Value.(*trackedProducer).usedAt
	}
	c.ProducerTimes = fixed.NilIfEmpty(times)
}

// restoreTimes must be called after restore. If the checkpoint has no times, its clock is an upper
// bound on them, so the producers expire late but never early.
func (p *producers) restoreTimes(c *partitions.Checkpoint) {
	for i := range c.Producers {
		s := p.byID[c.Producers[i].Producer].Value.(*trackedProducer)
		s.usedAt = c.Clock
		if i < len(c.ProducerTimes) {
			s.usedAt = c.ProducerTimes[i]
		}
	}
}
