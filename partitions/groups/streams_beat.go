package groups

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"troupe/partitions"
)

// A StreamsBeat becomes a report, and then takes the same path as a Beat: see heartbeat.go.

// threadReport is the part of a report that only a streams group's member sends.
type threadReport struct {
	request *StreamsBeat
	profile Profile // with the omitted fields filled in
	// active and standby are the listed tasks, sorted.
	active, standby []Task
}

// streamsBeat handles the heartbeat of a streams group's member, or of a client that is joining.
func (c *Coordinator) streamsBeat(req *pendingRequest, q *StreamsBeat) {
	stored := c.machine.Group(q.Group)
	m, thread := stored.Member(q.Member), &threadReport{request: q}
	err := c.checkStreamsBeat(stored, q)
	if err == nil && m != nil && q.Tasks != nil {
		err = thread.findTasks(stored.Application.Topology, q.Tasks)
	}
	switch {
	case err != nil:
		c.reject(req, err)
	case m != nil && q.Shutdown && stored.Application.Shutdown == "":
		c.propose(&shutDown{Group: q.Group, Member: q.Member}, func(err error) {
			if err != nil {
				c.reject(req, err)
			} else if c.open[req.number] == req {
				c.handle(req)
			}
		})
	case q.Epoch == EpochLeaves:
		c.removeMembers(c.groups[q.Group], []string{q.Member}, func(err error) {
			c.respond(req, &StreamsBeaten{Outcome: Outcome{err}, Epoch: EpochLeaves})
		})
	default:
		g := c.activeStreamsGroup(q.Group)
		if m != nil && q.CreationError != "" {
			g.streams.creationError = q.CreationError
		}
		if c.numStandbys(g.name) != g.streams.standbys {
			g.streams.standbys, g.heartbeat.needsAssignment = c.numStandbys(g.name), true
			defer c.proceed(g)
		}
		c.receive(g, m, c.newReport(g, req, q.beat(), thread, m))
	}
}

// beat returns the fields that a Beat has too.
func (q *StreamsBeat) beat() *Beat {
	b := &Beat{
		Group: q.Group, Member: q.Member, Instance: q.Instance, Client: q.Client, Host: q.Host, Epoch: q.Epoch,
		Rebalance: q.Rebalance, Rack: q.Rack,
	}
	if q.Rebalance == 0 {
		b.Same |= SameRebalance
	}
	if q.Tasks == nil && q.Epoch != 0 {
		b.Same |= SameOwned
	}
	return b
}

// activeStreamsGroup is activeGroup for a group that is a streams group, or may become one.
func (c *Coordinator) activeStreamsGroup(name string) *activeGroup {
	g := c.activeGroup(name)
	if g.streams == nil {
		for _, member := range sorted(g.members) {
			if a := g.members[member]; !a.member { // a classic client that was given an id
				c.dropSession(g, a)
			}
		}
		g.streams = &streaming{standbys: c.numStandbys(name)}
	}
	return g
}

// checkStreamsBeat returns an error if a heartbeat is malformed, or the group is of another kind.
func (c *Coordinator) checkStreamsBeat(stored *Group, q *StreamsBeat) error {
	l := &c.limits
	if err := cmp.Or(l.checkGroupName(q.Group), l.checkNames(q.Process, q.Endpoint.Host, q.CreationError)); err != nil {
		return err
	}
	live, m := c.groups[q.Group], stored.Member(q.Member)
	switch holder := stored.instance(q.Instance); {
	case c.topics == nil:
		return fmt.Errorf("topic metadata is not loaded yet: %w", partitions.ErrNotReady)
	case (q.Epoch == 0) != (q.Topology != nil) || q.Epoch < EpochAway:
		return fmt.Errorf("the epoch (%d) must be at least %d, and only a join has a topology: %w",
			q.Epoch, EpochAway, ErrInvalidRequest)
	case c.isQueue(q.Group):
		return fmt.Errorf("%q is a queue (share group), not a streams group: %w", q.Group, ErrOtherProtocol)
	case stored != nil && stored.Kind != Streams && len(stored.Members) > 0:
		return fmt.Errorf("group %q has %d members that do not use group.protocol=streams; stop them, and wait "+
			"until their sessions have expired: %w", q.Group, len(stored.Members), ErrOtherProtocol)
	case live != nil && live.streams == nil && (live.changing || live.classic.joining):
		return fmt.Errorf("consumers are joining or leaving group %q: %w", q.Group, partitions.ErrNotReady)
	case q.Epoch == 0:
		if err := CheckTopology(q.Topology, c.topics); err != nil {
			return fmt.Errorf("%v: %w", err, ErrInvalidRequest)
		}
	case stored == nil:
		return unknownGroup(q.Group)
	case holder != nil && holder != m:
		return fmt.Errorf("group %q, instance %q: member %q: %w", q.Group, q.Instance, q.Member, ErrFencedInstance)
	case m == nil || live == nil || live.members[q.Member] == nil:
		return fmt.Errorf("group %q, member %q: %w", q.Group, q.Member, ErrUnknownMember)
	}
	return nil
}

// checkNotStreams returns an error if a consumer's request names a streams group that has members.
func (c *Coordinator) checkNotStreams(request Request) error {
	var name string
	var err error
	switch q := request.(type) {
	case *ClassicJoin:
		name, err = q.Group, ErrOtherProtocol
	case *Beat:
		name, err = q.Group, ErrOtherProtocol
	case *ClassicSync:
		name, err = q.Group, ErrUnknownMember
	case *ClassicBeat:
		name, err = q.Group, ErrUnknownMember
	}
	if g := c.groups[name]; err == nil || g == nil || g.streams == nil {
		return nil
	}
	return fmt.Errorf("group %q has members with group.protocol=streams; stop them first: %w", name, err)
}

// findTasks sets the listed tasks.
func (t *threadReport) findTasks(topology *Topology, listed *NamedAssignment) (err error) {
	find := func(named []NamedTasks) (tasks []Task) {
		for _, n := range named {
			s, found := topology.Find(n.Subtopology)
			if !found {
				err = fmt.Errorf("subtopology %.64q is not in the group's topology: %w", n.Subtopology, ErrInvalidRequest)
			}
			for _, p := range n.Partitions {
				tasks = append(tasks, Task{Subtopology: s, Partition: p})
			}
		}
		slices.SortFunc(tasks, Task.Compare)
		return tasks
	}
	t.active, t.standby = find(listed.Active), find(listed.Standby)
	return err
}

// fill takes the omitted fields from m, which may be nil.
func (t *threadReport) fill(m *Member) {
	q := t.request
	switch {
	case q.Topology != nil:
		t.profile = Profile{Process: q.Member, TopologyEpoch: q.Topology.Epoch}
	case m != nil:
		t.profile = m.Thread.Profile
	}
	t.profile.Process, t.profile.Endpoint = cmp.Or(q.Process, t.profile.Process), cmp.Or(q.Endpoint, t.profile.Endpoint)
}

// admitTopology checks the topology of a join. The first member's becomes the group's.
func (r *revision) admitTopology(joins *Topology) error {
	current := r.topology()
	switch {
	case joins == nil, len(r.current.Members)+r.joined == 0:
	case joins.Epoch >= current.Epoch && !sameTopology(joins, current):
		return fmt.Errorf("the topology differs from that of the group's other members; stop all instances of the "+
			"application before you start the new version: %w", ErrInvalidRequest)
	}
	return nil
}

// sameTopology compares encodings, in which empty and nil lists are the same.
func sameTopology(a, b *Topology) bool { return bytes.Equal(encodeTopology(a), encodeTopology(b)) }

// topology returns the next topology of a streams group.
func (r *revision) topology() *Topology {
	if r.application.Topology != nil || r.current.Application == nil {
		return r.application.Topology
	}
	return r.current.Application.Topology
}
