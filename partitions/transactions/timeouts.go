package transactions

import (
	"slices"
	"time"

	"troupe/partitions"
)

const (
	// timeoutRetry is the delay before a timeout is proposed again if the transaction is still open.
	timeoutRetry = time.Second
	// expiryInterval is the time between two searches for unused ids.
	expiryInterval = time.Minute
	// maxExpired limits the ids that one search removes.
	maxExpired = 10_000
)

// timeouts has the deadlines of open transactions, on the monotonic clock.
type timeouts struct {
	byID map[string]*deadline
	// next is at most the earliest deadline.
	next time.Duration
	// inherited is set until the deadlines from earlier terms are reduced by the time already spent.
	inherited bool
	// clockSuspect is set while the brokers' wall clocks disagree.
	clockSuspect bool
	nextExpiry   time.Duration
}

type deadline struct {
	number    partitions.TransactionNumber
	at        time.Duration
	inherited bool
}

func (t *timeouts) sync(r *record, now time.Duration) {
	switch d := t.byID[r.id]; {
	case r.open.number == 0:
		delete(t.byID, r.id)
	case d == nil || d.number != r.open.number:
		d = &deadline{number: r.open.number, at: now + millis(r.timeoutMillis)}
		t.byID[r.id], t.next = d, min(t.next, d.at)
	}
}

func (t *timeouts) inherit() {
	t.inherited = true
	for _, d := range t.byID { // any order: independent
		d.inherited = true
	}
}

// DoubtClock is called before each Tick, with true if the brokers' wall clocks disagree. Then no id
// expires, and transactions from earlier terms keep their full timeout.
func (c *Coordinator) DoubtClock(doubted bool) { c.timeouts.clockSuspect = doubted }

// tickTimeouts proposes the abort of each transaction that is past its deadline.
func (c *Coordinator) tickTimeouts() {
	t, now := &c.timeouts, c.now.Elapsed
	adjust := t.inherited && !t.clockSuspect
	if now < t.next && !adjust {
		return
	}
	t.inherited, t.next = t.inherited && !adjust, now+MaxTimeout
	var late []string
	for name, d := range t.byID { // any order: sorted below
		if r := c.machine.records[name]; adjust && d.inherited {
			d.at = min(d.at, now+millis(r.timeoutMillis)-millis(max(0, c.now.Time-r.open.started)))
		}
		if d.at <= now {
			late, d.at = append(late, name), now+timeoutRetry
		}
		t.next = min(t.next, d.at)
	}
	slices.Sort(late)
	for _, name := range late {
		// While the previous transaction has markers due, the state machine would reject the
		// command.
		if m := c.markers.byID[name]; m == nil || m.due == 0 {
			c.log.gather(&timeout{target{name, t.byID[name].number}}, nil)
		}
	}
}

// expireIDs proposes the removal of ids that have been unused for too long.
func (c *Coordinator) expireIDs() {
	t := &c.timeouts
	if t.clockSuspect || c.now.Elapsed < t.nextExpiry {
		return
	}
	expiry, set := c.expiry()
	t.nextExpiry = c.now.Elapsed + min(expiryInterval, max(expiry, searchPause))
	var unused []string
	for name, r := range c.machine.records { // any order: sorted below
		idleFor := millis(c.now.Time - r.updated)
		expired := idleFor >= expiry && (set || !r.awaitsProducer(idleFor))
		if r.idle() && (expired || idleFor >= TemporaryExpiry && temporary(name)) {
			unused = append(unused, name)
		}
	}
	slices.Sort(unused)
	for _, name := range unused[:min(len(unused), maxExpired)] {
		c.log.gather(&expire{name, c.machine.records[name].updated}, nil)
	}
}
