package groups

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// consumer models a Kafka client of a classic group. It has one request in flight, and rejoins when
// an error requires it.
type consumer struct {
	number   int
	instance string
	alive    bool

	member string
	epoch  int32
	reads  map[id.Partition]id.Offset // the next offset in each partition; nil while it joins
	asks   partitions.Request         // 0: no request is in flight
	then   func(a Answer)
	wants  int            // changes its metadata
	late   *CommitOffsets // delayed until the consumer is in a later epoch
}

// run is one run of the property test: the consumers of one group, with a slow log and changing
// coordinators.
type run struct {
	*host
	random    *rand.Rand
	consumers []*consumer
	// What the members were sent in each epoch.
	members map[int32][]Joined
	owners  map[int32]map[id.Partition]string
	// committed are acknowledged commits, which may never go back.
	committed map[id.Partition]id.Offset
	applied   map[id.Partition]id.Offset
	progress  int
}

const (
	runPartitions = 5
	seeds         = 15
)

// TestClassicGroupsKeepTheirWord has consumers join, leave and crash while leaders change at any
// moment. Within an epoch, all see the same members and a partition has one reader. No acknowledged
// commit is lost, or undone by a former reader.
func TestClassicGroupsKeepTheirWord(t *testing.T) {
	testenv.Long(t)
	progress := 0
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := &run{
				host: newHost(t, Limits{}), random: rand.New(rand.NewPCG(seed, 13)), members: map[int32][]Joined{},
				owners: map[int32]map[id.Partition]string{}, committed: map[id.Partition]id.Offset{}, applied: map[id.Partition]id.Offset{},
			}
			for n := range 5 {
				c := &consumer{number: n}
				if n < 2 {
					c.instance = fmt.Sprint("instance-", n)
				}
				r.consumers = append(r.consumers, c)
			}
			r.paused = true
			for range 3000 {
				r.step()
			}
			r.settle()
			progress += r.progress
		})
	}
	if progress < 100*seeds {
		t.Errorf("%d commits in all: the consumers hardly ever read", progress)
	}
}

func (r *run) step() {
	r.t.Helper()
	c := r.consumers[r.random.IntN(len(r.consumers))]
	switch p := r.random.IntN(1000); {
	case p < 300:
		if len(r.taken) > 0 {
			r.conclude()
			r.run()
			r.checkCommits()
		}
	case p < 600:
		r.host.pass(time.Duration(r.random.IntN(8)) * 50 * time.Millisecond)
	case p < 604:
		r.changeLeader()
	case p < 606:
		r.host.pass(time.Duration(r.random.IntN(20)) * time.Second)
	case p < 610:
		c.vanish(r)
	case p < 612 && c.alive && c.asks == 0 && c.member != "":
		r.call(c, &Leave{Group: "g", Members: []Leaving{{Member: c.member}}}, func(Answer) { *c = consumer{number: c.number, instance: c.instance} })
	default:
		c.act(r)
	}
	r.deliverResponses()
}

// settle leaves the consumers alone: after two minutes every partition has a reader.
func (r *run) settle() {
	r.t.Helper()
	// a member leaves, and the coordinator dies before it starts the rebalance
	if c := r.consumers[4]; c.asks == 0 && c.reads != nil {
		r.call(c, &Leave{Group: "g", Members: []Leaving{{Member: c.member}}}, func(Answer) {})
		*c = consumer{number: c.number}
		for len(r.taken) > 0 {
			r.conclude()
		}
	}
	r.changeLeader()
	r.paused = false
	r.consumers[0].alive = true
	for range 1200 {
		r.host.pass(100 * time.Millisecond)
		for _, c := range r.consumers {
			r.deliverResponses()
			if c.alive {
				c.act(r)
			}
		}
	}
	read := map[id.Partition]string{}
	for _, c := range r.consumers {
		for p := range c.reads { // any order: each for itself
			if read[p] != "" {
				r.t.Errorf("%v is read by %s and by %s", p, read[p], c.member)
			}
			read[p] = c.member
		}
	}
	if state := r.state(); len(read) != runPartitions || state != Stable {
		r.t.Errorf("after minutes of peace the group is %v, and of %d partitions these are read: %v", state, runPartitions, read)
	}
}

// changeLeader switches to a new leader. Proposals in flight may or may not have reached the log.
func (r *run) changeLeader() {
	for len(r.taken) > 0 && r.random.IntN(2) == 0 {
		b := r.taken[0].Batch
		r.taken = r.taken[1:]
		results := r.machine.Apply(r.ends, b).([]error)
		r.log = append(r.log, b)
		r.ends += id.Offset(len(results))
		r.checkCommits()
	}
	before, twice := r.machine.Snapshot(), NewStateMachine()
	for _, b := range r.log {
		twice.Apply(0, b)
		twice.Apply(0, b)
	}
	r.failOver()
	if diff := cmp.Diff(before, r.machine.Snapshot()); diff != "" {
		r.t.Fatalf("the same log gives another state: %s", diff)
	}
	if diff := cmp.Diff(r.machine.groups, twice.groups); diff != "" {
		r.t.Fatalf("a command that is applied twice changes something twice: %s", diff)
	}
	r.checkCommits()
}

// checkCommits checks that commits never go back.
func (r *run) checkCommits() {
	g := r.machine.Group("g")
	for p, offset := range r.applied {
		o, _ := g.Commit(p)
		if o.Offset < offset || o.Offset < r.committed[p] {
			r.t.Fatalf("the commit in %v went back from %d to %d, acknowledged is %d", p, offset, o.Offset, r.committed[p])
		}
	}
	if g != nil {
		for _, o := range g.Commits {
			r.applied[o.Partition] = o.Offset
		}
	}
}

// call sends a request. then gets the response, unless the consumer has vanished.
func (r *run) call(c *consumer, q Request, then func(a Answer)) {
	c.then = then
	c.asks = r.send(q)
}

func (r *run) deliverResponses() {
	for _, c := range r.consumers {
		if a := r.answers[c.asks]; a != nil && c.asks != 0 {
			c.asks = 0
			c.then(a)
		}
	}
}

// vanish ends a consumer without leaving. The broker may notice that its connection is gone.
func (c *consumer) vanish(r *run) {
	if c.asks != 0 && r.random.IntN(2) == 0 {
		r.c.GiveUp(c.asks)
		r.host.run()
	}
	*c = consumer{number: c.number, instance: c.instance, wants: c.wants}
}

// act does what a consumer does next.
func (c *consumer) act(r *run) {
	switch {
	case c.asks != 0:
	case c.late != nil && c.late.Epoch < c.epoch:
		r.call(c, c.late, func(a Answer) {
			if a.Refused() == nil {
				r.t.Fatalf("%s is at epoch %d, and commits for %d", c.member, c.epoch, c.late.Epoch)
			}
			c.late = nil
		})
	case !c.alive:
		c.alive = r.random.IntN(20) == 0
	case c.reads == nil:
		c.join(r)
	case r.paused && r.random.IntN(300) == 0:
		c.wants++ // another subscription
		c.reads = nil
	case r.random.IntN(2) == 0:
		r.call(c, &ClassicBeat{Group: "g", Member: c.member, Instance: c.instance, Epoch: c.epoch}, func(a Answer) { c.handleError(a.Refused()) })
	default:
		c.commit(r)
	}
}

// handleError rejoins if an error requires it.
func (c *consumer) handleError(err error) {
	switch {
	case err == nil:
		return
	case errors.Is(err, ErrUnknownMember):
		c.member = ""
	case errors.Is(err, ErrFencedInstance):
		*c = consumer{number: c.number, instance: c.instance}
		return
	case errors.Is(err, partitions.ErrNotLeader) || errors.Is(err, partitions.ErrOutcomeUnknown):
		return // it asks again
	}
	c.reads = nil
}

func (c *consumer) join(r *run) {
	q := joinRequest(c.member, fmt.Sprint("range:", c.wants), "sticky")
	q.Instance = c.instance
	r.call(c, q, func(a Answer) {
		joined := a.(*ClassicJoined)
		if errors.Is(joined.Err, ErrMemberNamed) {
			c.member = joined.Member
			return
		}
		c.handleError(joined.Err)
		if joined.Err != nil {
			return
		}
		c.member, c.epoch = joined.Member, joined.Epoch
		sync := &ClassicSync{Group: "g", Member: c.member, Instance: c.instance, Epoch: c.epoch}
		if joined.Leader == c.member && !joined.Keeps {
			sync.Assignments = r.assigns(joined)
		}
		r.call(c, sync, func(a Answer) { c.synced(r, a.(*ClassicSynced)) })
	})
}

// assigns acts as the group's leader. Every leader of an epoch must see the same members, except
// those that left or were replaced.
func (r *run) assigns(joined *ClassicJoined) []Assigned {
	if before := r.members[joined.Epoch]; before != nil && len(joined.Members) > len(before) {
		r.t.Fatalf("epoch %d has had the members %v, and gained some: %v", joined.Epoch, before, joined.Members)
	}
	r.members[joined.Epoch] = joined.Members
	parts := make([][]id.Partition, len(joined.Members))
	first := r.random.IntN(len(parts))
	for n := range int32(runPartitions) {
		i := (first + int(n)) % len(parts)
		parts[i] = append(parts[i], id.Partition{Topic: 16, Number: n})
	}
	all := make([]Assigned, len(parts))
	for i, m := range joined.Members {
		b, _ := json.Marshal(parts[i])
		all[i] = Assigned{m.Member, b}
	}
	return all
}

func (c *consumer) synced(r *run, a *ClassicSynced) {
	c.handleError(a.Err)
	if a.Err != nil {
		return
	}
	var parts []id.Partition
	if len(a.Assignment) > 0 {
		if err := json.Unmarshal(a.Assignment, &parts); err != nil {
			r.t.Fatal(err)
		}
	}
	owners := r.owners[c.epoch]
	if owners == nil {
		owners = map[id.Partition]string{}
		r.owners[c.epoch] = owners
	}
	who := c.instance
	if who == "" {
		who = c.member
	}
	for _, p := range parts {
		if other := owners[p]; other != "" && other != who {
			r.t.Fatalf("epoch %d: %v belongs to %s and to %s", c.epoch, p, other, who)
		}
		owners[p] = who
	}
	r.call(c, &FetchOffsets{Group: "g", Partitions: parts}, func(a Answer) {
		c.handleError(a.Refused())
		if a.Refused() != nil {
			return
		}
		c.reads = map[id.Partition]id.Offset{}
		for _, p := range parts {
			c.reads[p] = 0
		}
		for _, o := range a.(*Fetched).Offsets {
			c.reads[o.Partition] = o.Offset
		}
		for p, offset := range c.reads {
			if r.members[c.epoch] != nil && r.machine.Group("g").Epoch == c.epoch && offset < r.committed[p] {
				r.t.Fatalf("%s reads %v from %d, committed is %d", c.member, p, offset, r.committed[p])
			}
		}
	})
}

func (c *consumer) commit(r *run) {
	q := &CommitOffsets{Group: "g", Member: c.member, Instance: c.instance, Epoch: c.epoch}
	for n := range int32(runPartitions) {
		p := id.Partition{Topic: 16, Number: n}
		if _, reads := c.reads[p]; reads {
			c.reads[p] += id.Offset(r.random.IntN(3))
			q.Offsets = append(q.Offsets, Commit{Partition: p, Offset: c.reads[p]})
		}
	}
	if r.random.IntN(50) == 0 {
		c.late = q
		return
	}
	r.call(c, q, func(a Answer) {
		c.handleError(a.Refused())
		if a.Refused() != nil {
			return
		}
		r.progress++
		for _, o := range q.Offsets {
			r.committed[o.Partition] = max(r.committed[o.Partition], o.Offset)
		}
	})
}
