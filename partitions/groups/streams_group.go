package groups

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/internal/streams"
)

// A streams group (KIP-1071) is a heartbeat group whose members are the threads of a Kafka Streams
// application, and get tasks instead of partitions. This file has its replicated state.

// The types that describe an application.
type (
	// Topology is the part of an application's topology that brokers know.
	Topology = streams.Topology
	// Subtopology is a set of processors that run together.
	Subtopology = streams.Subtopology
	// InternalTopic is a repartition topic or a changelog.
	InternalTopic = streams.InternalTopic
	// TopicSetting is a setting of an internal topic.
	TopicSetting = streams.Setting
	// Task identifies a task within its group's topology.
	Task = streams.Task
	// TaskOffset is the sum of a task's offsets in its changelogs.
	TaskOffset = streams.TaskOffset
)

// Application is the state that only a streams group has. It is replaced, never modified.
type Application struct {
	// Topology changes only while the group has no members, so that their tasks keep their meaning.
	Topology *Topology
	// Topics are the topology's topics when tasks were last assigned, ordered by ID. They relate commits to
	// tasks in the state machine, which has no catalog. No input is replaced while a member owns an active task.
	Topics []BoundTopic
	// Shutdown is the first member that has asked all to stop, until all have left or are away; "" for none.
	Shutdown string
	// EndpointEpoch increases whenever the endpoints or their partitions change.
	EndpointEpoch int32
}

// BoundTopic is the topic that a name in a topology stands for.
type BoundTopic struct {
	ID         id.TopicID
	Partitions int32
	// Subtopology is the index of its reader, and Input its index in that one's inputs. Both are -1 for a
	// changelog.
	Subtopology, Input int32
}

// Thread is the state that only a member of a streams group has.
//
// Invariants: a task is in Active.Owned of at most one member. Of the members of one process, at most one
// owns it in any role. A member owns a task in both roles only while it releases one of them.
type Thread struct {
	Profile
	Active, Standby Holding[Task]
}

// Profile is what a member of a streams group says about itself.
type Profile struct {
	Process       string // the instance of the application
	Endpoint      Endpoint
	TopologyEpoch int32
}

// Endpoint is the address at which a process serves interactive queries. Host is "" for none.
type Endpoint struct {
	Host string
	Port uint16
}

// standbys is Standby, except that a standby that is about to be promoted is not revoked. Its member would
// otherwise close the stores that it needs.
func (t *Thread) standbys() Holding[Task] {
	h := t.Standby
	if surplus := h.revoking(); len(surplus) > 0 {
		h.Target = merged(h.Target, without(surplus, without(surplus, t.Active.awaited())))
	}
	return h
}

// Tasks returns the tasks that the member may run.
func (t *Thread) Tasks() (active, standby []Task) { return t.Active.kept(), t.standbys().kept() }

// runsSame reports whether two members, of which other may be nil, may run the same tasks.
func (t *Thread) runsSame(other *Thread) bool {
	return other != nil && slices.Equal(t.Active.kept(), other.Active.kept()) &&
		slices.Equal(t.standbys().kept(), other.standbys().kept())
}

// reader returns the task that reads a partition, and reports whether there is one.
func (a *Application) reader(p id.Partition) (Task, bool) {
	i, found := slices.BinarySearchFunc(a.Topics, p.Topic, func(t BoundTopic, wanted id.TopicID) int {
		return cmp.Compare(t.ID, wanted)
	})
	if !found || a.Topics[i].Subtopology < 0 {
		return Task{}, false
	}
	return Task{Subtopology: a.Topics[i].Subtopology, Partition: p.Number}, true
}

// Partitions returns the partitions that a sorted list of tasks reads, in order. An input may have fewer
// partitions than its subtopology has tasks.
func (a *Application) Partitions(tasks []Task) (all []id.Partition) {
	for _, t := range a.Topics {
		from, _ := slices.BinarySearchFunc(tasks, Task{Subtopology: t.Subtopology}, Task.Compare)
		until, _ := slices.BinarySearchFunc(tasks, Task{Subtopology: t.Subtopology, Partition: t.Partitions}, Task.Compare)
		for _, task := range tasks[from:until] {
			all = append(all, id.Partition{Topic: t.ID, Number: task.Partition})
		}
	}
	return all
}

// isNewerThan reports whether tasks were assigned from a newer catalog than s: see catalogIsStale.
func (a *Application) isNewerThan(s *catalog.State) bool {
	return slices.ContainsFunc(a.Topics, func(bound BoundTopic) bool {
		t := s.Topics.At(bound.ID)
		return t == nil && bound.ID >= s.NextTopic || t != nil && int(bound.Partitions) > len(t.Partitions)
	})
}

// applicationChange is the part of a change that only a streams group has.
type applicationChange struct {
	Topology *Topology    // nil: unchanged
	Topics   []BoundTopic // nil: unchanged, unless the topology is new
}

// nextApplication returns the group's Application after the change, or an error if it must not be applied.
func (c *change) nextApplication(g *Group) (*Application, error) {
	if c.Kind != Streams {
		return nil, nil
	}
	var next Application
	if g.Application != nil {
		next = *g.Application
	}
	if !g.isRunning() {
		next.Shutdown = ""
	}
	if c.Application.Topology != nil {
		next.Topology, next.Topics = c.Application.Topology, nil
	}
	if next.Topology == nil || c.Application.Topology != nil && len(g.Members) > 0 {
		return nil, fmt.Errorf("group %q gets its topology from its first member: %w", c.Group, ErrStaleEpoch)
	}
	if c.Application.Topics != nil {
		next.Topics = c.Application.Topics
	}
	if c.Application.Topics != nil || c.changesEndpoints(g) {
		next.EndpointEpoch++
	}
	return &next, nil
}

func (c *change) changesEndpoints(g *Group) bool {
	serves := func(member string) bool {
		m := g.Member(member)
		return m != nil && m.Thread.Endpoint.Host != ""
	}
	return slices.ContainsFunc(c.Gone, serves) || slices.ContainsFunc(c.Put, func(m Member) bool {
		if !serves(m.ID) {
			return m.Thread.Endpoint.Host != ""
		}
		old := g.Member(m.ID).Thread
		return m.Thread.Endpoint != old.Endpoint || !m.Thread.runsSame(old)
	})
}

// shutDown records that a member has asked the whole application to stop.
type shutDown struct{ Group, Member string }

func (k *shutDown) apply(f *StateMachine, _ id.Timestamp) error {
	if g := f.groups[k.Group]; g.Member(k.Member) != nil && g.Kind == Streams && g.Application.Shutdown == "" {
		next := *g.Application
		next.Shutdown, g.Application = k.Member, &next
	}
	return nil
}

// processTask is a task within one process.
type processTask struct {
	process string
	task    Task
}

// validateTasks returns an error if a streams group breaks the invariants of Application and Thread.
func (g *Group) validateTasks() error {
	if g.Application == nil || g.Application.Topology == nil {
		return errors.New("a streams group has no topology")
	}
	subtopologies := g.Application.Topology.Subtopologies
	for _, t := range g.Application.Topics {
		if s := int(t.Subtopology); s >= len(subtopologies) ||
			s >= 0 && (t.Input < 0 || int(t.Input) >= len(subtopologies[s].Sources)+len(subtopologies[s].Repartitions)) {
			return fmt.Errorf("topic %v is bound to input %d of subtopology %d, which does not exist", t.ID, t.Input, s)
		}
	}
	active, local := map[Task]string{}, map[processTask]string{}
	for _, m := range g.Members {
		t := m.Thread
		for _, task := range slices.Concat(t.Active.Owned, t.Active.Target, t.Standby.Owned, t.Standby.Target) {
			if task.Subtopology < 0 || int(task.Subtopology) >= len(subtopologies) {
				return fmt.Errorf("member %q has task %v, which is not in the topology", m.ID, task)
			}
		}
		for _, task := range t.Active.Owned {
			if other, taken := active[task]; taken {
				return fmt.Errorf("members %q and %q both own task %v", other, m.ID, task)
			}
			active[task] = m.ID
		}
		for _, task := range slices.Concat(t.Active.Owned, t.Standby.Owned) {
			if other, taken := local[processTask{t.Process, task}]; taken && other != m.ID {
				return fmt.Errorf("members %q and %q of process %q both have task %v", other, m.ID, t.Process, task)
			}
			local[processTask{t.Process, task}] = m.ID
		}
	}
	return nil
}
