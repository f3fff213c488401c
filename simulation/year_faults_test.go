package simulation

import (
	"maps"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// dailyFaults are the faults of a calendar, besides those of single frames and of requests to the
// store. Each gets a broker that may restart, and reports whether it has happened.
var dailyFaults = []struct {
	name   string
	inject func(c *calendar, b *Broker) bool
}{
	{"power loss", func(_ *calendar, b *Broker) bool { b.losePower("during the day"); return true }},
	{"kill", func(_ *calendar, b *Broker) bool { b.end(false); return true }},
	{"restart", func(_ *calendar, b *Broker) bool { b.stop(); return true }},
	{"absence", (*calendar).keepDown},
	{"lost journal", (*calendar).loseJournal},
	{"pause", func(c *calendar, _ *Broker) bool { c.world.cluster.oversleep(); return true }},
	{"panic", func(c *calendar, _ *Broker) bool { c.steady.panicSoon(); return true }},
	{"full disk", func(_ *calendar, b *Broker) bool { b.fill(); return true }},
	{"network partition", func(c *calendar, _ *Broker) bool {
		c.world.cluster.network.Cut(leadersOf(c.world.cluster))
		return true
	}},
	{"store outage", func(c *calendar, _ *Broker) bool {
		c.world.store.downUntil = c.world.scheduler.Now() + day
		return true
	}},
}

// faultDays is the time between two faults.
const faultDays = 3

// scheduleFault makes the next kind of fault hit the day's clients.
func (c *calendar) scheduleFault() {
	w := c.world
	fault := dailyFaults[c.today/faultDays%len(dailyFaults)]
	b := w.cluster.brokers[(c.steady.number+1+c.random.IntN(2))%3]
	w.scheduler.At(b.scope, time.Duration(c.random.Int64N(int64(300*time.Millisecond))), func() {
		if w.cluster.Up() && fault.inject(c, b) {
			c.injected[fault.name]++
		}
	})
}

// keepDown takes a broker away for two days, in which topics come and go and logs are trimmed.
func (c *calendar) keepDown(b *Broker) bool {
	b.dark = true
	b.losePower("for two days")
	c.world.scheduler.At(b.scope, 2*day, func() {
		b.dark = false
		b.Start()
	})
	return true
}

// loseJournal removes one file of a broker's journal. The broker sets the other aside, and its
// replicas are replaced. It is always the same broker, so that its aside/ fills within the first
// quarter.
func (c *calendar) loseJournal(*Broker) bool {
	b := c.world.cluster.brokers[(c.steady.number+1)%3]
	b.losePower("and its journal is damaged")
	if state, _ := b.drive.Journal(); state.ID == 0 {
		return false
	}
	b.removeJournalFile("journal-0")
	lost := b.drive.Replicas()
	maps.DeleteFunc(lost, func(_ id.Replica, p id.Partition) bool { return p == catalog.Partition() })
	c.world.lostJournal(lost)
	return true
}
