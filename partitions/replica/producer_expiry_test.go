package replica_test

import (
	"runtime"
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

const (
	hour       = id.Timestamp(time.Hour / time.Millisecond)
	expiration = 24 * time.Hour
)

func newExpiryGroup(t *testing.T) *txnGroup {
	g := newTxnGroup(t, 3, replica.Limits{})
	g.extended = true
	return g
}

func (g *txnGroup) expire() {
	g.replica().ExpireProducers(moment(g.now), expiration)
	g.collect(g.lead)
}

// expectProducers checks the producers of every replica.
func (g *txnGroup) expectProducers(want ...id.Producer) {
	g.t.Helper()
	g.checkpointAll()
	for _, r := range g.order {
		var got []id.Producer
		for _, s := range g.members[r].log.checkpoint.Producers {
			got = append(got, s.Producer)
		}
		if !slices.Equal(got, want) {
			g.t.Fatalf("replica %d has the producers %v, want %v", r, got, want)
		}
	}
}

func TestIdleProducersExpire(t *testing.T) {
	g := newExpiryGroup(t)
	g.open(1, 0, 10)
	g.expect(nil, g.send(2, 0, 0, idempotent), g.send(3, 0, 0, idempotent))
	g.now += 12 * hour
	g.expect(nil, g.send(3, 0, 1, idempotent))
	g.now += 11 * hour
	g.expire()
	g.expectProducers(1, 2, 3)

	g.restart() // the checkpoint has each producer's time
	g.now += 2 * hour
	last := g.replica().Status().Last
	g.expire()
	g.expire()
	g.expectProducers(1, 3)
	g.expire()
	if got := g.replica().Status().Last; got != last+1 {
		t.Errorf("the leader wrote %d entries, want 1", got-last)
	}

	for _, r := range g.order { // a replay removes the same producers
		g.members[r].log.checkpoint = g.members[r].log.base
	}
	g.restart()
	g.expectProducers(1, 3)

	g.expect(partitions.ErrUnknownProducer, g.send(2, 0, 1, idempotent, func(p *partitions.Produce) { p.AnySequence = false }))
	g.expect(nil, g.send(2, 0, 1, idempotent), g.mark(1, 1, 10, true))
	g.now += 25 * hour
	g.expire()
	g.expectProducers()
	if got := g.replica().OldestProducerTime(); got != 0 {
		t.Errorf("got the time %d without producers", got)
	}
}

func TestExpiryKeepsABatchInFlight(t *testing.T) {
	for _, batchFirst := range []bool{false, true} {
		g := newExpiryGroup(t)
		g.expect(nil, g.send(1, 0, 0, idempotent))
		g.now += 25 * hour
		if !batchFirst {
			g.expire()
		}
		q := g.send(1, 0, 1, idempotent)
		g.expire()
		g.expect(nil, q)
		g.expectProducers(1)
		retry := g.send(1, 0, 1, idempotent)
		g.expect(nil, retry)
		if !g.responses[retry].Duplicate {
			t.Errorf("batchFirst=%t: the retry was appended", batchFirst)
		}
	}
}

func TestProducersOfAnOlderCheckpointExpireLate(t *testing.T) {
	g := newTxnGroup(t, 3, replica.Limits{})
	g.expect(nil, g.send(1, 0, 0, idempotent))
	g.now += 12 * hour
	g.expect(nil, g.send(2, 0, 0, idempotent))
	g.checkpointAll()
	if times := g.members[g.lead].log.checkpoint.ProducerTimes; times != nil {
		t.Fatalf("got the times %v below feature level 10", times)
	}
	g.extended = true
	g.restart()
	g.now += 23 * hour
	g.expire()
	g.expectProducers(1, 2)
	g.now += 2 * hour
	g.expire()
	g.expectProducers()
}

func TestClockJumpExpiresNoProducer(t *testing.T) {
	g := newExpiryGroup(t)
	g.expect(nil, g.send(1, 0, 0, idempotent))
	now := moment(g.now)
	now.Time += 48 * hour
	g.replica().ExpireProducers(now, expiration)
	g.collect(g.lead)
	g.expectProducers(1)
}

func TestExpiryReleasesMemory(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	const n = 10_000
	g := newTxnGroup(t, 1, replica.Limits{})
	c := g.members[1].log.checkpoint
	for p := range id.Producer(n) {
		c.Producers = append(c.Producers, partitions.ProducerState{Producer: p + 1, Touched: 1, Last: make([]partitions.Appended, 1)})
	}
	before := heap()
	g.restart()
	loaded := heap() - before
	g.now += 25 * hour
	g.expire()
	g.settle()
	if left := heap() - before; left > loaded/10 || len(g.members[1].log.checkpoint.Producers) != 0 {
		t.Errorf("%d of %d bytes are left, and %d producers in the checkpoint",
			left, loaded, len(g.members[1].log.checkpoint.Producers))
	}
	runtime.KeepAlive(c)
}

// A replica that opens trusts the wall clock, which may be wrong or show a long outage.
func TestProducersGetTimeToRetryAfterARestart(t *testing.T) {
	g := newExpiryGroup(t)
	g.expect(nil, g.send(1, 0, 0, idempotent))
	g.now += 300 * hour
	g.restart()
	g.expire()
	g.expectProducers(1)
	g.now += id.Timestamp(replica.JumpTrust.Milliseconds())
	g.expire()
	g.expectProducers()
}
