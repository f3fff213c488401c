package groups

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var kafkaSeeds = flag.Uint64("kafka-seeds", 24, "number of seeds in TestKafkaConsumersSharePartitions")

// style is how a Kafka consumer takes part in its group.
type style int

const (
	incremental style = iota // group.protocol=consumer
	eager                    // classic: gives up all partitions before it joins
	cooperative              // classic: keeps its partitions while it joins
)

// kafkaConsumer has one request in flight, and omits what it has already sent.
type kafkaConsumer struct {
	style            style
	member, instance string
	epoch            int32
	// assigned is the last assignment. New partitions are read at once, and revoked ones for a while.
	assigned []id.Partition
	next     map[id.Partition]id.Offset
	// sent is the list of partitions in the last heartbeat. full is set after an error.
	sent   []id.Partition
	full   bool
	rejoin bool

	request partitions.Request // 0: none is in flight
	then    func(Answer)
}

func (c *kafkaConsumer) reads() []id.Partition {
	var all []id.Partition
	for p := range c.next { // any order: sorted below
		all = append(all, p)
	}
	slices.SortFunc(all, id.Partition.Compare)
	return all
}

// kafkaRun is a group of such consumers, with a slow log.
type kafkaRun struct {
	*host
	random    *rand.Rand
	topics    *catalog.State
	styles    []style // of consumers that start now
	faults    bool
	consumers [5]*kafkaConsumer // nil: not running
	started   int
	committed map[id.Partition]id.Offset
}

const kafkaPartitions = 7

// TestKafkaConsumersSharePartitions starts and stops consumers of both protocols while responses are
// lost and coordinators fail. No partition ever has two readers, no committed offset goes back, and
// soon after the faults end every partition has a reader.
func TestKafkaConsumersSharePartitions(t *testing.T) {
	conversions := 0
	for seed := range *kafkaSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := &kafkaRun{
				host: newHost(t, Limits{Session: 10 * time.Second}), random: rand.New(rand.NewPCG(seed, 24)),
				topics: atNewestLevel(fmt.Sprint("t:", kafkaPartitions)), committed: map[id.Partition]id.Offset{},
			}
			r.c.Know(r.topics)
			r.paused = true
			classic, kind := []style{eager, cooperative}[seed%2], Offsets
			for _, r.styles = range [][]style{{classic}, {classic, incremental}, {incremental}, {classic, incremental}, {classic}} {
				r.faults = true
				for range 400 {
					r.step()
					if g := r.machine.Group("g"); g != nil && len(g.Members) > 0 && g.Kind != kind {
						kind = g.Kind
						conversions++
					}
				}
				r.settle()
			}
		})
	}
	if conversions < 3*int(*kafkaSeeds) {
		t.Errorf("only %d conversions", conversions)
	}
}

// settle waits until every partition has a reader, for far less than the rebalance timeout.
func (r *kafkaRun) settle() {
	r.faults = false
	if r.consumers[0] == nil {
		r.start(0)
	}
	for deadline := r.now.Elapsed + 40*time.Second; ; r.step() {
		read, running := 0, 0
		for _, c := range r.consumers {
			if c != nil {
				read, running = read+len(without(c.reads(), without(c.reads(), c.assigned))), running+1
			}
		}
		g := r.machine.Group("g")
		if read == kafkaPartitions && len(g.Members) == running && r.c.state(g) == Stable {
			return
		}
		if r.now.Elapsed > deadline {
			r.t.Fatalf("%d partitions are read by %d consumers; the group: %+v", read, running, g)
		}
	}
}

func (r *kafkaRun) chance(oneIn int) bool { return r.faults && r.random.IntN(oneIn) == 0 }

func (r *kafkaRun) step() {
	r.pass(partitions.TickMillis * time.Millisecond)
	for len(r.taken) > 0 && r.random.IntN(3) > 0 {
		r.conclude()
		r.run()
	}
	if r.chance(100) {
		if len(r.taken) > 0 && r.chance(2) {
			r.log = append(r.log, r.taken[0].Batch)
		}
		r.failOver()
		r.c.Know(r.topics)
		r.run()
	}
	for i, c := range r.consumers {
		switch {
		case c == nil && r.chance(4+8*i):
			r.start(i)
		case c == nil:
		case r.chance(80):
			r.stop(i)
		case c.request != 0:
			r.receive(c)
		case r.random.IntN(3+3*i) == 0: // slow consumers miss changes
			r.act(c)
		}
	}
	r.check()
}

func (r *kafkaRun) check() {
	readers := map[id.Partition]*kafkaConsumer{}
	for _, c := range r.consumers {
		if c == nil {
			continue
		}
		for p := range c.next { // any order: each for itself
			if readers[p] != nil {
				r.t.Fatalf("%v: %v is read by %+v and by %+v; the group: %+v", r.now.Elapsed, p, readers[p], c, r.machine.Group("g"))
			}
			readers[p] = c
		}
	}
	if g := r.machine.Group("g"); g != nil {
		for _, o := range g.Commits {
			if o.Offset < r.committed[o.Partition] {
				r.t.Fatalf("%v: the commit in %v goes back from %d to %d", r.now.Elapsed, o.Partition, r.committed[o.Partition], o.Offset)
			}
			r.committed[o.Partition] = o.Offset
		}
	}
}

func (r *kafkaRun) start(i int) {
	r.started++
	c := &kafkaConsumer{style: r.styles[r.random.IntN(len(r.styles))], rejoin: true, next: map[id.Partition]id.Offset{}}
	if c.style == incremental {
		c.member = fmt.Sprint("m", r.started)
	}
	if i == 1 {
		c.instance = "static"
	}
	r.consumers[i] = c
}

func (r *kafkaRun) stop(i int) {
	c := r.consumers[i]
	r.consumers[i] = nil
	r.c.GiveUp(c.request)
	switch {
	case r.chance(10): // it crashes
		r.run()
	case c.instance == "":
		r.send(&Leave{Group: "g", Members: []Leaving{{Member: c.member}}})
	case c.style == incremental:
		r.send(emptyBeat(c.member, EpochAway))
	}
}

// call sends a request. then is called unless it fails.
func (r *kafkaRun) call(c *kafkaConsumer, q Request, then func(Answer)) {
	c.request, c.then = r.send(q), then
}

func (r *kafkaRun) receive(c *kafkaConsumer) {
	a := r.answers[c.request]
	if r.chance(30) { // the connection breaks
		r.c.GiveUp(c.request)
		r.run()
		a = &Done{Outcome{partitions.ErrOutcomeUnknown}}
	}
	if a == nil {
		return
	}
	c.request = 0
	switch err := a.Refused(); {
	case err == nil:
		c.then(a)
	case errors.Is(err, ErrMemberNamed):
		c.member = a.(*ClassicJoined).Member
	case errors.Is(err, ErrUnknownMember), errors.Is(err, ErrFencedMember), errors.Is(err, ErrUnknownGroup):
		if len(c.next) > 0 {
			r.t.Fatalf("%+v is removed from the group while it reads: %v", c, err)
		}
		c.epoch, c.rejoin = 0, true
		if c.style != incremental {
			c.member = ""
		}
	case errors.Is(err, ErrRebalancing):
		c.rejoin, c.full = true, true
	case errors.Is(err, partitions.ErrOutcomeUnknown), errors.Is(err, partitions.ErrNotLeader),
		errors.Is(err, partitions.ErrNotReady), errors.Is(err, ErrInstanceInUse):
		c.full = true
	case errors.Is(err, ErrStaleEpoch) && c.rejoin && c.style != incremental: // it missed the response to its join
	default:
		r.t.Fatalf("%+v gets %v; the group: %+v", c, err, r.machine.Group("g"))
	}
}

func (r *kafkaRun) act(c *kafkaConsumer) {
	switch revoked := without(c.reads(), c.assigned); {
	case len(c.next) > 0 && !c.full && r.random.IntN(4) == 0:
		r.commit(c)
	case len(revoked) > 0 && r.random.IntN(2) == 0:
		for _, p := range revoked {
			delete(c.next, p)
		}
		c.rejoin = true
	case c.style == incremental:
		r.heartbeat(c)
	case c.rejoin:
		r.join(c)
	default:
		r.call(c, &ClassicBeat{Group: "g", Member: c.member, Instance: c.instance, Epoch: c.epoch}, func(Answer) { c.full = false })
	}
}

func (r *kafkaRun) commit(c *kafkaConsumer) {
	q := &CommitOffsets{Group: "g", Member: c.member, Instance: c.instance, Epoch: c.epoch}
	for _, p := range c.reads() {
		c.next[p]++
		q.Offsets = append(q.Offsets, Commit{Partition: p, Offset: c.next[p]})
	}
	r.call(c, q, func(Answer) {})
}

func (r *kafkaRun) assign(c *kafkaConsumer, assigned []id.Partition) {
	c.assigned = assigned
	for _, p := range without(assigned, c.reads()) {
		o, _ := r.machine.Group("g").Commit(p)
		c.next[p] = o.Offset
	}
}

func (r *kafkaRun) heartbeat(c *kafkaConsumer) {
	q, reads := emptyBeat(c.member, c.epoch), c.reads()
	switch {
	case c.full || c.epoch == 0:
		q = joinBeat(c.member)
		q.Epoch, q.Instance, q.Owned = c.epoch, c.instance, reads
	case !slices.Equal(reads, c.sent):
		q.Owned, q.Same = reads, sameAll&^SameOwned
	}
	c.sent, c.full = reads, false
	r.call(c, q, func(a Answer) {
		c.epoch = a.(*Beaten).Epoch
		// A consumer that reads exactly its assignment has nothing more to say.
		m := r.machine.Group("g").Member(c.member)
		if m.Epoch == c.epoch && slices.Equal(reads, a.(*Beaten).Partitions) && !slices.Equal(m.Owned, reads) {
			r.t.Fatalf("%+v reads %v, and the group waits for it to give up %v", c, reads, m.revoking())
		}
		r.assign(c, a.(*Beaten).Partitions)
	})
}

func (r *kafkaRun) join(c *kafkaConsumer) {
	c.full = true
	if c.style == eager { // no commits until the sync has returned
		clear(c.next)
	}
	r.call(c, &ClassicJoin{
		Group: "g", Member: c.member, Instance: c.instance, Session: 10_000, Rebalance: 300_000, Type: consumerType, Named: true,
		Protocols: []Protocol{{"sticky", subscriptionOf(r.topics, "t", c.reads(), c.epoch)}},
	}, func(a Answer) {
		joined := a.(*ClassicJoined)
		c.member, c.epoch = joined.Member, joined.Epoch
		sync := &ClassicSync{Group: "g", Member: c.member, Instance: c.instance, Epoch: c.epoch, Protocol: joined.Protocol}
		if joined.Leader == c.member && !joined.Keeps {
			sync.Assignments = r.divide(joined.Members)
		}
		r.call(c, sync, func(a Answer) {
			assigned, _, _ := decodeAssignment(a.(*ClassicSynced).Assignment, r.topics)
			c.rejoin, c.full = false, false
			r.assign(c, assigned)
		})
	})
}

// divide assigns as a classic leader does. A partition that another member still owns is left out,
// until that member has revoked it and joined again.
func (r *kafkaRun) divide(members []Joined) []Assigned {
	owners := map[id.Partition]int{}
	for i, m := range members {
		sub, _ := decodeSubscription(m.Metadata, r.topics)
		for _, p := range sub.owned {
			owners[p] = i
		}
	}
	all := make([]Assigned, len(members))
	for i, m := range members {
		var share []id.Partition
		for n := i; n < kafkaPartitions; n += len(members) {
			p := parts(int32(n))[0]
			if owner, owned := owners[p]; !owned || owner == i {
				share = append(share, p)
			}
		}
		all[i] = Assigned{m.Member, encodeAssignment(0, share, r.topics)}
	}
	return all
}
