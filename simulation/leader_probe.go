package simulation

import (
	"time"

	"troupe/partitions/id"
)

// leaderProbe is a client with a connection to every broker. As soon as a new leader acknowledges a
// batch, it asks all brokers for the partition's offsets, because that is when the old leader may
// not yet know that it is deposed.
type leaderProbe struct {
	world *World
	// consumers has one client per broker, with a timeout long enough to outlast a pause.
	consumers []*Consumer
	newest    map[id.Partition]id.Term
}

// probeTimeout is longer than most pauses.
const probeTimeout = 8 * time.Second

func newLeaderProbe(w *World) *leaderProbe {
	l := &leaderProbe{world: w, newest: map[id.Partition]id.Term{}}
	if w.several() {
		for i, b := range w.cluster.brokers {
			c := newConsumer(w, w.options.Consumers+1+i)
			c.client.home, c.timeout = b, probeTimeout
			l.consumers = append(l.consumers, c)
		}
	}
	return l
}

// acknowledged records that the leader of a term has acknowledged a batch.
func (l *leaderProbe) acknowledged(t *Topic, number int32, term id.Term) {
	p := id.Partition{Topic: t.ID, Number: number}
	if term <= l.newest[p] {
		return
	}
	l.newest[p] = term
	for _, c := range l.consumers {
		at := c.position(t, number)
		l.soon(c, t, 20*time.Millisecond, func() { c.list(at, func(id.Offset) {}) })
		l.soon(c, t, 200*time.Millisecond, func() { c.earliest(at) })
		l.soon(c, t, time.Second, func() { c.search(at) })
	}
}

func (l *leaderProbe) soon(c *Consumer, t *Topic, within time.Duration, send func()) {
	l.world.scheduler.At(c.client.instance, time.Duration(c.random.Int64N(int64(within))), func() {
		if l.world.load && !t.Deleted && l.world.plan.Turn(c.client.name) {
			send()
		}
	})
}
