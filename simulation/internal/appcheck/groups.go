package appcheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/simulation/timeline"
)

// groupKey identifies a consumer group, or a queue's use of one topic.
type groupKey struct {
	name  string
	queue queues.ID // 0 for a consumer group
}

// group is a consumer group or a queue. One without a name holds the work that a program has done
// outside any group.
type group struct {
	groupKey
	progress []*progress
	// users are the processes that have joined it, or have read and committed for it.
	users []*Process
	// joined, commits and transactional are set by its first join, commit and commit in a transaction.
	joined, commits, transactional bool
}

func (g *group) String() string {
	if g.queue != 0 {
		return fmt.Sprintf("queue %q", g.name)
	}
	return fmt.Sprintf("group %q", g.name)
}

// progress is the history of a group in one partition.
type progress struct {
	group *group
	log   *partitionLog
	// readers are the processes that it was assigned or delivered to, and those that have committed.
	readers []*Process
	tenures []*tenure // in order of assignment
	// reporter is the last process that has reported work. It is set only in a group without a name.
	reporter *Process
	offsets
	deliveries
}

// A tenure lasts from a partition's assignment to a member until the member itself releases it. It
// outlasts a session that has expired unnoticed.
type tenure struct {
	process            *Process
	member             string
	assigned, released instant
	// withdrawn is set once a response to the member has omitted the partition.
	withdrawn bool
	// displaced is set once the partition has been assigned again.
	displaced bool
}

func (c *Checker) group(key groupKey) *group {
	g := c.groupsByName[key]
	if g == nil {
		g = &group{groupKey: key}
		c.groupsByName[key], c.groups = g, append(c.groups, g)
	}
	return g
}

// in returns the group's progress in a partition.
func (g *group) in(log *partitionLog) *progress {
	for _, p := range log.progress {
		if p.group == g {
			return p
		}
	}
	p := &progress{group: g, log: log}
	g.progress, log.progress = append(g.progress, p), append(log.progress, p)
	return p
}

func (g *group) use(p *Process) {
	if _, known := p.groups[g]; !known {
		g.users = append(g.users, p)
	}
	p.groups[g] = instant{}
}

func (p *progress) addReader(process *Process) {
	if !slices.Contains(p.readers, process) {
		p.readers = append(p.readers, process)
	}
}

// groupRequest records a request to a group's coordinator. It returns a function that records the
// response, or nil.
func (c *Checker) groupRequest(p *Process, request groups.Request) func(groups.Answer) {
	switch q := request.(type) {
	case *groups.ClassicJoin:
		kept := c.keptPartitions(q)
		c.join(p, q.Group).release(p, func(in *progress, t *tenure) bool {
			return t.displaced || t.member == q.Member && !slices.Contains(kept, in.log.id)
		})
	case *groups.ClassicSync:
		return func(a groups.Answer) {
			var assignment kmsg.ConsumerMemberAssignment
			synced, ok := a.(*groups.ClassicSynced)
			if !ok || synced.Err != nil || assignment.ReadFrom(synced.Assignment) != nil {
				return
			}
			var assigned []id.Partition
			for _, t := range assignment.Topics {
				assigned = c.appendPartitions(assigned, t.Topic, t.Partitions)
			}
			c.assign(p, c.group(groupKey{name: q.Group}), q.Member, assigned)
		}
	case *groups.Beat:
		return c.heartbeat(p, q)
	case *groups.Leave:
		c.leave(p, q.Group, func(member string) bool {
			return slices.ContainsFunc(q.Members, func(l groups.Leaving) bool { return l.Member == member })
		})
	case *groups.ShareBeat:
		if q.Epoch == groups.EpochLeaves {
			c.leave(p, q.Group, func(string) bool { return true })
		}
	case *groups.CommitOffsets:
		return c.commitRequest(p, q, nil)
	case *groups.CommitInTransaction:
		return c.commitRequest(p, &q.CommitOffsets, p.transaction(q.Transaction.ID))
	}
	return nil
}

// heartbeat records a request of the protocol of KIP-848, which native clients use too.
func (c *Checker) heartbeat(p *Process, q *groups.Beat) func(groups.Answer) {
	g := c.group(groupKey{name: q.Group})
	switch {
	case q.Epoch < 0:
		c.leave(p, q.Group, func(member string) bool { return member == q.Member })
		return nil
	case q.Epoch == 0:
		c.join(p, q.Group).release(p, func(_ *progress, t *tenure) bool { return t.displaced || t.member == q.Member })
	case q.Same&groups.SameOwned == 0:
		// A member also omits a new partition until it has begun to read it.
		g.release(p, func(in *progress, t *tenure) bool {
			return t.member == q.Member && t.withdrawn && !slices.Contains(q.Owned, in.log.id)
		})
	}
	return func(a groups.Answer) {
		if beaten, ok := a.(*groups.Beaten); ok && beaten.Err == nil {
			c.assign(p, g, q.Member, beaten.Partitions)
		}
	}
}

// keptPartitions returns the partitions that a classic member goes on reading while it joins. Members
// with eager assignors keep none, although some list their previous partitions.
func (c *Checker) keptPartitions(q *groups.ClassicJoin) (kept []id.Partition) {
	for _, protocol := range q.Protocols {
		var metadata kmsg.ConsumerMemberMetadata
		eager := slices.Contains([]string{"range", "roundrobin", "sticky"}, strings.ToLower(protocol.Name))
		if eager || metadata.ReadFrom(protocol.Metadata) != nil {
			continue
		}
		for _, t := range metadata.OwnedPartitions {
			kept = c.appendPartitions(kept, t.Topic, t.Partitions)
		}
	}
	return kept
}

func (c *Checker) appendPartitions(all []id.Partition, topic string, numbers []int32) []id.Partition {
	if t := c.catalog.Topic(id.Topic(topic)); t != nil {
		for _, n := range numbers {
			all = append(all, id.Partition{Topic: t.ID, Number: n})
		}
	}
	return all
}

func (c *Checker) join(p *Process, name string) *group {
	g := c.group(groupKey{name: name})
	g.joined = true
	g.use(p)
	c.record(p, nil, timeline.Event{Kind: timeline.KindRebalance, What: "joins", Group: name})
	return g
}

// leave records that the members of p for which leaves returns true leave a group or a queue.
func (c *Checker) leave(p *Process, name string, leaves func(member string) bool) {
	c.record(p, nil, timeline.Event{Kind: timeline.KindRebalance, What: "leaves", Group: name})
	for _, g := range c.groups {
		if _, used := p.groups[g]; used && g.name == name {
			g.release(p, func(_ *progress, t *tenure) bool { return leaves(t.member) })
			p.groups[g] = c.now()
		}
	}
}

// assign records a response that lists all partitions of a member.
func (c *Checker) assign(p *Process, g *group, member string, assigned []id.Partition) {
	g.use(p)
	for _, in := range g.progress {
		if t := in.owner(); t != nil && t.process == p && t.member == member {
			t.withdrawn = !slices.Contains(assigned, in.log.id)
		}
	}
	for _, partition := range assigned {
		in := g.in(c.log(partition))
		if t := in.owner(); t != nil && t.process == p && t.member == member {
			continue
		} else if t != nil {
			t.displaced = true
			c.record(t.process, in.log, timeline.Event{Kind: timeline.KindRevoke, What: "loses", Group: g.name})
		}
		in.addReader(p)
		in.tenures = append(in.tenures, &tenure{process: p, member: member, assigned: c.now()})
		c.record(p, in.log, timeline.Event{Kind: timeline.KindAssign, Group: g.name})
	}
}

// release ends the tenures of p that the filter selects.
func (g *group) release(p *Process, filter func(*progress, *tenure) bool) {
	for _, in := range g.progress {
		for _, t := range in.tenures {
			if t.process != p || t.released.happened() || !filter(in, t) {
				continue
			}
			if t.released = p.checker.now(); !t.displaced {
				p.checker.record(p, in.log, timeline.Event{Kind: timeline.KindRevoke, Group: g.name})
			}
		}
	}
}

// owner returns the newest tenure, or nil if there is none or it has ended.
func (p *progress) owner() *tenure {
	if n := len(p.tenures); n > 0 && !p.tenures[n-1].released.happened() {
		return p.tenures[n-1]
	}
	return nil
}

// tenuresAt returns the last tenure of a process, and that of any process, that began before an
// instant. Each may be nil.
func (p *progress) tenuresAt(process *Process, i instant) (own, newest *tenure) {
	for _, t := range p.tenures {
		if !t.assigned.before(i) {
			break
		}
		if newest = t; t.process == process {
			own = t
		}
	}
	return own, newest
}
