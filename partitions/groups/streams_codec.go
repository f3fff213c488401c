package groups

import (
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// From feature level catalog.StreamsGroups, a group or a change of kind Streams has more fields after
// those of the other kinds:
//
//	+--------------+---------------------+-----------------------+----------------------------------+
//	| other fields | each member's rack  | each member's Thread  | Application or applicationChange |
//	+--------------+---------------------+-----------------------+----------------------------------+
//
// The fields are in the order of the functions below. One that may be nil follows a byte that is 1 if it
// is present. testdata/streams.txt pins the bytes.

// codeOptional codes a value that may be absent.
func codeOptional[T any](c *codec.Coder, v **T, code func(*T)) {
	present := *v != nil
	if c.Bool(&present); c.Reading() && present {
		*v = new(T)
	}
	if present {
		code(*v)
	}
}

func codeNames(c *codec.Coder, names *[]id.Topic) {
	codec.List(c, names, func(e *id.Topic) { codec.Text(c, e) })
}

func codeNumbers(c *codec.Coder, numbers *[]int32) {
	codec.List(c, numbers, func(e *int32) { codec.Int(c, e) })
}

func encodeTopology(t *Topology) []byte {
	c := codec.Writer(nil)
	codeTopology(c, t)
	return c.Written()
}

func codeTopology(c *codec.Coder, t *Topology) {
	codec.Int(c, &t.Epoch)
	codec.List(c, &t.Subtopologies, func(s *Subtopology) {
		codec.Text(c, &s.ID)
		codeNames(c, &s.Sources)
		codeInternalTopics(c, &s.Repartitions)
		codeNames(c, &s.Sinks)
		codeInternalTopics(c, &s.Changelogs)
		codec.List(c, &s.Copartitions, func(e *[]id.Topic) { codeNames(c, e) })
	})
}

func codeInternalTopics(c *codec.Coder, topics *[]InternalTopic) {
	codec.List(c, topics, func(t *InternalTopic) {
		codec.Text(c, &t.Name)
		codec.Int(c, &t.Partitions)
		codec.Int(c, &t.Replicas)
		codec.List(c, &t.Settings, func(e *TopicSetting) { codec.Text(c, &e.Name); codec.Text(c, &e.Value) })
	})
}

func codeBoundTopics(c *codec.Coder, topics *[]BoundTopic) {
	codec.List(c, topics, func(t *BoundTopic) {
		codec.Uint(c, &t.ID)
		codec.Int(c, &t.Partitions)
		codec.Int(c, &t.Subtopology)
		codec.Int(c, &t.Input)
	})
}

func (a *Application) code(c *codec.Coder) {
	codeOptional(c, &a.Topology, func(t *Topology) { codeTopology(c, t) })
	codeBoundTopics(c, &a.Topics)
	codec.Text(c, &a.Shutdown)
	codec.Int(c, &a.EndpointEpoch)
}

func (k *applicationChange) code(c *codec.Coder) {
	codeOptional(c, &k.Topology, func(t *Topology) { codeTopology(c, t) })
	codeBoundTopics(c, &k.Topics)
}

func codeThreads(c *codec.Coder, members []Member) {
	for i := range members {
		if c.Reading() {
			members[i].Thread = new(Thread)
		}
		t := members[i].Thread
		codec.Text(c, &t.Process)
		t.Endpoint.code(c)
		codec.Int(c, &t.TopologyEpoch)
		codeHolding(c, &t.Active)
		codeHolding(c, &t.Standby)
	}
}

func (e *Endpoint) code(c *codec.Coder) {
	codec.Text(c, &e.Host)
	codec.Uint(c, &e.Port)
}

func codeHolding(c *codec.Coder, h *Holding[Task]) {
	codec.List(c, &h.Owned, func(t *Task) { codeTask(c, t) })
	codec.List(c, &h.Target, func(t *Task) { codeTask(c, t) })
	codeNumbers(c, &h.Since)
	if c.Reading() && len(h.Since) != len(h.Owned) {
		c.Refuse()
	}
}

func codeTask(c *codec.Coder, t *Task) {
	codec.Int(c, &t.Subtopology)
	codec.Int(c, &t.Partition)
}

func (*shutDown) kind() commandKind { return kindShutDown }

func (k *shutDown) code(c *codec.Coder) {
	codec.Text(c, &k.Group)
	codec.Text(c, &k.Member)
}

// At returns the group's partition.
func (q *StreamsBeat) At() id.Partition { return PartitionOf(q.Group) }

// Refuse returns a StreamsBeaten.
func (q *StreamsBeat) Refuse(err error) Answer { return &StreamsBeaten{Outcome: Outcome{err}} }

func (q *StreamsBeat) kind() kind { return kindStreamsBeat }

func (q *StreamsBeat) code(c *codec.Coder) {
	for _, text := range []*string{&q.Group, &q.Member, &q.Instance, &q.Client, &q.Host, &q.Rack, &q.Process} {
		codec.Text(c, text)
	}
	codec.Int(c, &q.Epoch)
	codeOptional(c, &q.Topology, func(t *Topology) { codeTopology(c, t) })
	codec.Int(c, &q.Rebalance)
	q.Endpoint.code(c)
	codeOptional(c, &q.Tasks, func(a *NamedAssignment) { a.code(c) })
	for _, offsets := range []**[]NamedOffset{&q.Offsets, &q.EndOffsets} {
		codeOptional(c, offsets, func(list *[]NamedOffset) {
			codec.List(c, list, func(o *NamedOffset) {
				codec.Text(c, &o.Subtopology)
				codec.Int(c, &o.Partition)
				codec.Int(c, &o.Offset)
			})
		})
	}
	codec.Int(c, &q.EndpointEpoch)
	c.Bool(&q.Shutdown)
	codec.Text(c, &q.CreationError)
}

func (a *NamedAssignment) code(c *codec.Coder) {
	for _, tasks := range []*[]NamedTasks{&a.Active, &a.Standby} {
		codec.List(c, tasks, func(t *NamedTasks) {
			codec.Text(c, &t.Subtopology)
			codeNumbers(c, &t.Partitions)
		})
	}
}

func (a *StreamsBeaten) kind() kind { return kindStreamsBeaten }

func (a *StreamsBeaten) code(c *codec.Coder) {
	codec.Int(c, &a.Epoch)
	codec.Int(c, &a.Every)
	codeOptional(c, &a.Tasks, func(tasks *NamedAssignment) { tasks.code(c) })
	codeStatuses(c, &a.Statuses)
	codec.Int(c, &a.EndpointEpoch)
	codeOptional(c, &a.Endpoints, func(e *Endpoints) { e.code(c) })
	codeInternalTopics(c, &a.Create)
}

func codeStatuses(c *codec.Coder, statuses *[]Status) {
	codec.List(c, statuses, func(s *Status) { codec.Int(c, &s.Code); codec.Text(c, &s.Detail) })
}

func (e *Endpoints) code(c *codec.Coder) {
	topics := sorted(e.Names)
	codec.List(c, &topics, func(t *id.TopicID) {
		name := e.Names[*t]
		codec.Uint(c, t)
		if codec.Text(c, &name); c.Reading() {
			if e.Names == nil {
				e.Names = map[id.TopicID]id.Topic{}
			}
			e.Names[*t] = name
		}
	})
	codec.List(c, &e.Servers, func(s *Server) {
		s.Endpoint.code(c)
		codec.List(c, &s.Active, c.Partition)
		codec.List(c, &s.Standby, c.Partition)
	})
}

func (s *ApplicationStatus) code(c *codec.Coder) {
	codeStatuses(c, &s.Statuses)
	codeNumbers(c, &s.Tasks)
	codeNumbers(c, &s.Repartitions)
	codec.List(c, &s.Offsets, func(m *MemberOffsets) {
		for _, offsets := range []*[]TaskOffset{&m.Offsets, &m.EndOffsets} {
			codec.List(c, offsets, func(o *TaskOffset) { codeTask(c, &o.Task); codec.Int(c, &o.Offset) })
		}
	})
}
