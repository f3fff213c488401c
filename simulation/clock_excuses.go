package simulation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// This file decides what a wrong clock explains. Only a clock that the brokers cannot recognize as wrong
// may make anything expire early, and only by as much as it is off.

const (
	// clockTolerance is how far apart two clocks can be and still count as agreeing.
	clockTolerance = 2 * time.Minute
	// clockDelay bounds how long a reading of a clock is on its way, through pauses and slow links.
	clockDelay = settleTimeout
)

// wrongClock is an interval in which a broker's clock had one offset.
type wrongClock struct {
	oracle.WrongClock
	broker *Broker
	// credible is set if the brokers may take it for right: it is close to the true time or to another
	// wrong clock, or its broker had no peer.
	credible bool
	// unconfirmed is set if the broker read it soon after a start, so possibly before any other clock.
	unconfirmed bool
	// allRight is when all clocks were right again, or oracle.Never. Until then a broker may hold on to it.
	allRight time.Duration
}

// noteClock records that a broker's clock has a new offset.
func (w *World) noteClock(b *Broker) {
	now := w.scheduler.Now()
	if b.drift.wrong != nil {
		b.drift.wrong.Until, b.drift.wrong = now, nil
	}
	if ahead := b.drift.ahead; ahead != 0 {
		near := func(other time.Duration) bool { return (ahead - other).Abs() <= clockTolerance+clockDelay }
		c := &wrongClock{broker: b, credible: near(0), allRight: oracle.Never}
		c.Since, c.Until, c.Ahead = now, oracle.Never, ahead
		for _, other := range w.wrongClocks {
			if other.broker != b && other.Until >= now-clockDelay && near(other.Ahead) {
				c.credible, other.credible = true, true
			}
		}
		b.drift.wrong, w.wrongClocks = c, append(w.wrongClocks, c)
	} else if !slices.ContainsFunc(w.cluster.brokers, func(b *Broker) bool { return b.drift.wrong != nil }) {
		for _, c := range w.wrongClocks {
			c.allRight = min(c.allRight, now)
		}
	}
}

// read notes that the broker has read the clock, at the given time since its start.
func (c *wrongClock) read(uptime time.Duration) {
	c.unconfirmed = c.unconfirmed || uptime < clockDelay
	c.credible = c.credible || c.broker.hasNoPeer()
}

// hasNoPeer reports whether the broker is the only one, at least by its own catalog.
func (b *Broker) hasNoPeer() bool {
	if !b.world.several() || b.node == nil {
		return !b.world.several()
	}
	nodes := b.node.Router().Catalog().Nodes
	for n, node := range nodes { // any order: one is enough
		if n != b.identity && node.State != catalog.Gone {
			return false
		}
	}
	return len(nodes) > 0
}

// believedClocks returns the credible clocks, each for as long as a broker may act on it.
func (w *World) believedClocks() (all []*oracle.WrongClock) {
	for _, c := range w.wrongClocks {
		if !c.credible {
			continue
		}
		lingers := clockDelay
		if c.Ahead < -replica.JumpMost { // its correction is a jump ahead
			lingers += replica.JumpTrust
		}
		all = append(all, &oracle.WrongClock{Since: c.Since, Until: min(c.allRight, oracle.Never-lingers) + lingers, Ahead: c.Ahead})
	}
	return all
}

// believedError returns how far the time that brokers trust may be behind and ahead at a moment.
func (w *World) believedError(at time.Duration) (behind, ahead time.Duration) {
	for _, c := range w.believedClocks() {
		if c.Since <= at && at <= c.Until {
			behind, ahead = max(behind, -c.Ahead), max(ahead, c.Ahead)
		}
	}
	return behind, ahead
}

// timeBehind returns how far the time that a broker uses at a moment may be behind. It has only its own
// clock until it has heard the others, and their time arrives late.
func (w *World) timeBehind(at time.Duration) time.Duration {
	believed, _ := w.believedError(at)
	behind := believed
	for _, c := range w.wrongClocks {
		switch {
		case at < c.Since || at-clockDelay > c.Until:
		case c.unconfirmed:
			behind = max(behind, -c.Ahead, believed+clockDelay)
		default:
			behind = max(behind, believed+2*time.Millisecond) // the broker adds up truncated times
		}
	}
	return behind
}

// clocks describes the clocks for the oracle.
func (w *World) clocks() *oracle.Clocks {
	clocks := &oracle.Clocks{Start: engine.Epoch, Believed: w.believedClocks(), Delay: clockDelay}
	for _, c := range w.wrongClocks {
		clocks.Wrong = append(clocks.Wrong, &c.WrongClock)
	}
	return clocks
}

// leaderTime describes the time of a partition's leader after the faults have stopped.
type leaderTime struct {
	// lag is how far its trusted time is behind, as far as the correction of a credible clock explains it.
	lag time.Duration
	// ahead is how far the partition's entry time is in the future, and repairs whether the leader must
	// correct that at once.
	ahead   time.Duration
	repairs bool
}

func (w *World) leaderTime(p id.Partition) (t leaderTime) {
	b, l := w.cluster.leads(p)
	if l == nil || len(w.wrongClocks) == 0 {
		return t
	}
	now := w.scheduler.Time()
	r := *l.owner // Believe would change the original
	lag := time.Duration(now-r.Believe(b.node.Router().Now()).Time) * time.Millisecond
	if behind, _ := w.believedError(w.scheduler.Now()); behind > 0 && lag > replica.JumpMost {
		t.lag = min(lag, behind+clockDelay)
	}
	first, _ := r.TimeRange()
	t.ahead = max(0, time.Duration(first-now)*time.Millisecond+clockTolerance)
	t.repairs = t.ahead > clockTolerance && t.lag == 0 && !b.hasNoPeer()
	return t
}

// aging reports whether a partition's state must age with the true time.
func (w *World) aging(p id.Partition) bool {
	t := w.leaderTime(p)
	return t.lag == 0 && (t.ahead == 0 || t.repairs)
}

// checkEntryTimes requires that every leader, including the coordinators, repairs a time in the future.
func (w *World) checkEntryTimes() bool {
	unrepaired := func() string {
		for _, p := range slices.SortedFunc(maps.Keys(w.replicas.groups), id.Partition.Compare) {
			if w.deleted[id.Partition{Topic: p.Topic}] {
				continue
			}
			if t := w.leaderTime(p); t.repairs && w.damageMap.unhealthy(p) == 0 {
				return fmt.Sprintf("the entry time of %v is %v ahead", p, t.ahead)
			}
		}
		return ""
	}
	for end := w.scheduler.Now() + settleTimeout; !w.over() && unrepaired() != ""; {
		if w.scheduler.Now() >= end {
			w.violate(oracle.NewViolation("time-in-future", "%s, although all clocks have been right for %v",
				unrepaired(), settleTimeout))
			break
		}
		w.scheduler.Run(w.scheduler.Now()+time.Second, w.over)
	}
	return !w.over()
}
