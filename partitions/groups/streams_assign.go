package groups

import (
	"cmp"
	"slices"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/internal/streams"
)

// An active task moves like a partition: see reconcile.go. Beyond that:
//   - A member gets a task, in either role, only after the other members of its process have released it.
//   - A member keeps a standby until it gets that task as active, and gets a standby at once for an active
//     task that it has to release. So its stores stay open.

// defaultStreamsDelay is how long the first members of a group wait for others. Without it, the first
// instance would begin to restore every task.
const defaultStreamsDelay = 3 * time.Second

// streaming is the coordinator's in-memory state of a streams group, which also uses heartbeat.
type streaming struct {
	standbys int // the setting when it was last checked
	// layout caches the layout of the topology resolved. It is reset when topics change.
	layout   *streams.Layout
	resolved *Topology
	// nextCreation is when a member may next try to create the internal topics. creationError is why the
	// last attempt failed.
	nextCreation  time.Duration
	creationError string
	endpoints     endpointCache
	numOffsets    int // of all members
}

func (c *Coordinator) numStandbys(group string) int {
	if c.topics == nil {
		return 0
	}
	n, _ := c.topics.GroupNumber(group, catalog.StreamsStandbyReplicas)
	return int(n)
}

// layout returns the layout of a group's topology with the known topics.
func (c *Coordinator) layout(s *streaming, t *Topology) *streams.Layout {
	if s.layout == nil || s.resolved != t {
		s.layout, s.resolved = resolve(t, c.topics), t
		if s.layout.Problem != streams.MissingInternal {
			s.nextCreation, s.creationError = 0, ""
		}
	}
	return s.layout
}

// delayFirstAssignment starts the initial delay of a group that has been empty.
func (c *Coordinator) delayFirstAssignment(g *activeGroup) {
	c.pauseFor(g, c.setting(g.name, catalog.StreamsInitialDelay, defaultStreamsDelay))
}

// assignTasks gives all members new targets, which are empty unless the topology can run. It reports false
// if it must be called again after they have released their tasks.
//
// That is the case if an input was replaced by another topic of its name. Kafka Streams keeps positions by
// name, so a task that kept running would skip the new topic's first records.
func (c *Coordinator) assignTasks(g *activeGroup, r *revision, accepted []*report) (done bool) {
	members, topology := r.members(), r.topology()
	targets, done := make([]streams.Assignment, len(members)), true
	if l := resolve(topology, c.topics); l.Problem == streams.NoProblem {
		bound, before := bindTopics(topology, c.topics), r.boundTopics()
		done = sameInputs(bound, before) ||
			!slices.ContainsFunc(members, func(m *Member) bool { return len(m.Thread.Active.Owned) > 0 })
		if done {
			targets = topology.Assign(l.Tasks, assignorInput(g, members, topology, accepted), g.streams.standbys)
		}
		if done && !slices.Equal(bound, before) {
			r.application.Topics = bound
		}
	}
	for i, next := range targets {
		if t := members[i].Thread; !slices.Equal(t.Active.Target, next.Active) || !slices.Equal(t.Standby.Target, next.Standby) {
			t = r.edit(members[i]).Thread
			t.Active.Target, t.Standby.Target = next.Active, next.Standby
		}
	}
	r.assigned = true
	return done
}

// boundTopics returns the stored topics of the revision's topology.
func (r *revision) boundTopics() []BoundTopic {
	if r.application.Topology != nil {
		return nil
	}
	return r.current.Application.Topics
}

func assignorInput(g *activeGroup, members []*Member, topology *Topology, accepted []*report) []streams.Member {
	reported := map[string][]TaskOffset{}
	for _, q := range accepted {
		if offsets := q.thread.request.Offsets; offsets != nil {
			reported[q.Member] = findOffsets(topology, *offsets)
		}
	}
	input := make([]streams.Member, len(members))
	for i, m := range members {
		offsets, fresh := reported[m.ID]
		if a := g.members[m.ID]; !fresh && a != nil {
			offsets = a.offsets.Offsets
		}
		previous := streams.Assignment{Active: m.Thread.Active.Target, Standby: m.Thread.Standby.Target}
		input[i] = streams.Member{Process: m.Thread.Process, Previous: previous, Offsets: offsets}
	}
	return input
}

// bindTopics returns the topics of a topology, all of which must exist.
func bindTopics(topology *Topology, s *catalog.State) (bound []BoundTopic) {
	for i := range topology.Subtopologies {
		for n, name := range topology.Subtopologies[i].Inputs() {
			t := s.Topic(name)
			bound = append(bound, BoundTopic{t.ID, int32(len(t.Partitions)), int32(i), int32(n)})
		}
		for _, changelog := range topology.Subtopologies[i].Changelogs {
			t := s.Topic(changelog.Name)
			bound = append(bound, BoundTopic{t.ID, int32(len(t.Partitions)), -1, -1})
		}
	}
	slices.SortFunc(bound, func(a, b BoundTopic) int { // of an input that is also a changelog, the input stays
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(b.Subtopology, a.Subtopology))
	})
	return slices.CompactFunc(bound, func(a, b BoundTopic) bool { return a.ID == b.ID })
}

// sameInputs reports whether two bindings have the same input topics, with any number of partitions.
func sameInputs(a, b []BoundTopic) bool {
	inputs := func(bound []BoundTopic) []BoundTopic {
		return slices.DeleteFunc(slices.Clone(bound), func(t BoundTopic) bool { return t.Subtopology < 0 })
	}
	return slices.EqualFunc(inputs(a), inputs(b), func(x, y BoundTopic) bool {
		return x.ID == y.ID && x.Subtopology == y.Subtopology && x.Input == y.Input
	})
}

// tasksGivenUp returns the tasks that a member has to give up and, by a report, does not run.
func (m *Member) tasksGivenUp(q *report) (active, standby []Task) {
	return m.Thread.Active.givenUp(q, q.thread.active, m.Epoch), m.Thread.standbys().givenUp(q, q.thread.standby, m.Epoch)
}

// disown removes tasks from those that the member owns.
func (t *Thread) disown(active, standby []Task) {
	t.Active = t.Active.owning(without(t.Active.Owned, active), 0)
	t.Standby = t.Standby.owning(without(t.Standby.Owned, standby), 0)
}

// inherit gives a static member the tasks that its predecessor was allowed to run.
func (t *Thread) inherit(old *Thread, now int32) {
	active, standby := old.Tasks()
	t.Active = Holding[Task]{Target: old.Active.Target}.owning(active, now)
	t.Standby = Holding[Task]{Target: old.Standby.Target}.owning(standby, now)
}

// dropDuplicates takes the tasks from a restarted member that others in its new process have.
func (r *revision) dropDuplicates(m *Member) {
	for _, other := range r.members() {
		if t := other.Thread; other.ID != m.ID && t.Process == m.Thread.Process {
			taken := merged(t.Active.Owned, t.Standby.Owned)
			m.Thread.disown(taken, taken)
		}
	}
}

// taskOwners says which tasks are not free yet.
type taskOwners struct {
	active map[Task]bool
	local  map[processTask]*Member
}

// ownersOf indexes the owned tasks that another member may be waiting for.
func ownersOf(members []*Member) taskOwners {
	o := taskOwners{map[Task]bool{}, map[processTask]*Member{}}
	for _, m := range members {
		for _, task := range slices.Concat(m.Thread.Active.awaited(), m.Thread.Standby.awaited()) {
			o.active[task] = false
		}
	}
	for i := 0; len(o.active) > 0 && i < len(members); i++ {
		o.add(members[i], members[i].Thread.Active.Owned, true)
		o.add(members[i], members[i].Thread.Standby.Owned, false)
	}
	return o
}

func (o taskOwners) add(m *Member, tasks []Task, active bool) {
	for _, task := range tasks {
		if taken, awaited := o.active[task]; awaited {
			o.active[task], o.local[processTask{m.Thread.Process, task}] = taken || active, m
		}
	}
}

// claim returns the tasks that a member may own now, and records that it does.
func (o taskOwners) claim(m *Member, tasks []Task, active bool) (free []Task) {
	for _, task := range tasks {
		if sibling := o.local[processTask{m.Thread.Process, task}]; (sibling == nil || sibling == m) && (!active || !o.active[task]) {
			free = append(free, task)
		}
	}
	o.add(m, free, active)
	return free
}

// grantTasks gives each member the free tasks of its targets, unless it has others to release.
func (r *revision) grantTasks(members []*Member, now int32) {
	owners := ownersOf(members)
	for _, m := range members {
		active, standby := m.Thread.Active.awaited(), m.Thread.Standby.awaited()
		if m.numRevoking() > 0 {
			active, standby = nil, without(standby, without(standby, m.Thread.Active.Owned))
		}
		active, standby = owners.claim(m, active, true), owners.claim(m, standby, false)
		if len(active)+len(standby) > 0 {
			t := r.edit(m).Thread
			t.Active = t.Active.owning(merged(t.Active.Owned, active), now)
			t.Standby = t.Standby.owning(merged(t.Standby.Owned, standby), now)
		}
	}
}
