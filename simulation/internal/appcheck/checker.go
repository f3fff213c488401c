package appcheck

import (
	"cmp"
	"fmt"
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/simulation/timeline"
)

// Config connects a Checker to a run.
type Config struct {
	// Now returns the time that messages show.
	Now func() time.Duration
	// Record receives the events of the application's processes, without a time. It may be nil.
	Record func(timeline.Event)
}

// A Checker records the history of one run.
type Checker struct {
	config Config
	ticks  uint64
	// catalog is the newest state that any observed broker has had. It is nil until a process connects.
	catalog      *catalog.State
	decompressor batch.Decompressor

	// The slices are in order of creation, so that findings do not depend on the order of a map.
	processes    []*Process
	logs         []*partitionLog
	logsByID     map[id.Partition]*partitionLog
	groups       []*group
	groupsByName map[groupKey]*group
	works        []*work
	transactions []*transaction
	orders       []*order
	unsupported  []anomaly

	// coordinators replay the partitions of the groups' topic.
	coordinators [groups.Partitions]*groups.StateMachine
	// goal is the time of the first call of Pending.
	goal instant
}

// New returns a checker with an empty history.
func New(config Config) *Checker {
	c := &Checker{config: config, logsByID: map[id.Partition]*partitionLog{}, groupsByName: map[groupKey]*group{}}
	for i := range c.coordinators {
		c.coordinators[i] = groups.NewStateMachine()
	}
	return c
}

// Findings examines the history so far, and returns the failures before the notes. With final, it
// also reports whatever Pending still waits for.
func (c *Checker) Findings(rules Rules, final bool) []Finding {
	r, l := &report{rules: rules}, c.attributeWork()
	for _, p := range l.checked {
		c.checkCommits(r, p)
		c.checkCommittedWork(r, p, l)
		c.checkSkips(r, p, l)
		checkRepeatedWork(r, p, l)
	}
	l.checkAttribution(r)
	for _, a := range c.unsupported {
		r.add(a)
	}
	for _, log := range c.logs {
		log.checkWrites(r, final)
		log.checkRetries(r)
		log.checkNumbers(r)
		log.checkSendOrder(r)
	}
	for _, p := range c.processes {
		p.checkProducer(r)
	}
	if final {
		c.setGoal()
		c.checkTransactions(r)
		c.checkLag(r, l)
		c.checkActivity(r)
	}
	return r.sorted()
}

// Pending describes something that the application has yet to do, or returns "" if there is
// nothing. Groups must consume the records, and producers end the transactions, that exist at the
// first call. So the first call belongs after the last fault.
func (c *Checker) Pending() string {
	c.setGoal()
	l := c.attributeWork()
	for _, t := range c.transactions {
		if t.leftOpen(c.goal) && !t.disturbed {
			return fmt.Sprintf("%s has an open transaction", t.process.name)
		}
	}
	for _, behind := range c.lags(l) {
		if behind.progress.group.active() || behind.progress.quitter() != nil {
			return fmt.Sprintf("%v has not consumed %s", behind.progress.group, behind.progress.log.describe(behind.first))
		}
	}
	for _, p := range l.checked {
		for _, u := range c.unprocessed(p, l, 0) {
			if u.work == nil && !c.givenUp(u.commit) {
				return fmt.Sprintf("%s has not processed %s", u.commit.process.name, p.log.describe(u.offset))
			}
		}
	}
	if stalled := c.stalledReaders(l); len(stalled) > 0 {
		return stalled[0].message()
	}
	return cmp.Or(c.pendingWrite(), c.pendingProducer())
}

// An instant is a point in the history. The zero value means never.
type instant struct {
	tick uint64 // orders instants with the same time
	at   time.Duration
}

func (c *Checker) now() instant {
	c.ticks++
	return instant{c.ticks, c.config.Now()}
}

func (i instant) happened() bool { return i.tick != 0 }

// before reports whether i has happened, and did so before j.
func (i instant) before(j instant) bool { return i.happened() && i.tick < j.tick }

// longBefore is before, with at least gap between the two.
func (i instant) longBefore(j instant, gap time.Duration) bool {
	return i.before(j) && j.at-i.at >= gap
}

func (i instant) String() string { return fmt.Sprintf("%.3fs", i.at.Seconds()) }

// learn keeps the newer of two catalogs.
func (c *Checker) learn(s *catalog.State) {
	if s != nil && (c.catalog == nil || s.Version > c.catalog.Version) {
		c.catalog = s
	}
}

// record emits an event of a process. log is nil for an event without a partition.
func (c *Checker) record(p *Process, log *partitionLog, e timeline.Event) {
	if c.config.Record == nil {
		return
	}
	if e.Source = p.name; log != nil {
		e.Partition = log.name()
	}
	c.config.Record(e)
}
