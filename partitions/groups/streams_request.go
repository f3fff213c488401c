package groups

import (
	"errors"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/internal/streams"
)

// StreamsBeat is the heartbeat of a streams group's member. It joins with epoch 0, and leaves with
// EpochLeaves or EpochAway. The response, StreamsBeaten, is never held.
type StreamsBeat struct {
	Group, Member, Instance, Client, Host string // the client generates Member
	Epoch                                 int32
	Topology                              *Topology // only in a join
	// After the join, these are unchanged if they are zero.
	Rebalance     int32 // milliseconds
	Rack, Process string
	Endpoint      Endpoint
	// Tasks are those that the member runs. They and the offsets are nil if they are unchanged.
	Tasks               *NamedAssignment
	Offsets, EndOffsets *[]NamedOffset
	EndpointEpoch       int32 // of the endpoints that the member knows
	Shutdown            bool  // asks all members to stop
	// CreationError is why the topics in an earlier StreamsBeaten.Create were not created.
	CreationError string
}

// NamedAssignment has a member's tasks as clients name them.
type NamedAssignment struct{ Active, Standby []NamedTasks }

// NamedTasks are tasks of one subtopology.
type NamedTasks struct {
	Subtopology string
	Partitions  []int32
}

// NamedOffset is a TaskOffset as clients name it.
type NamedOffset struct {
	Subtopology string
	Partition   int32
	Offset      id.Offset
}

// StreamsBeaten is the response to a StreamsBeat.
type StreamsBeaten struct {
	Outcome
	Epoch    int32
	Every    int32            // milliseconds between two heartbeats
	Tasks    *NamedAssignment // nil if the member knows them
	Statuses []Status         // all that apply now
	// Endpoints are those of EndpointEpoch, or nil if the member knows them. They must not be modified.
	EndpointEpoch int32
	Endpoints     *Endpoints
	// Create has the missing internal topics, if it is this member's turn to create them. The coordinator
	// knows no ACLs, so the receiver does that in the member's name.
	Create []InternalTopic
}

// Endpoints says where an application serves the queries for each partition.
type Endpoints struct {
	Names   map[id.TopicID]id.Topic // of the topics in Servers
	Servers []Server                // ordered by endpoint
}

// Server has the input partitions of all tasks at one endpoint, in order.
type Server struct {
	Endpoint        Endpoint
	Active, Standby []id.Partition
}

// Status is a condition of a streams group or one of its members.
type Status struct {
	Code   StatusCode
	Detail string
}

// StatusCode has Kafka's numbers.
type StatusCode int8

// The status codes. Kafka also has 6, for missing client tags, which makes clients before 4.4 fail.
const (
	StatusStaleTopology   StatusCode = 0
	StatusMissingSources  StatusCode = 1
	StatusWrongPartitions StatusCode = 2
	StatusMissingInternal StatusCode = 3
	StatusShutdown        StatusCode = 4
	StatusDelayed         StatusCode = 5
)

// ApplicationStatus is what only the coordinator knows about a streams group.
type ApplicationStatus struct {
	Statuses []Status
	// Tasks has the number of tasks of each subtopology, which is also the number of partitions of its
	// changelogs. Repartitions has the number of partitions of each subtopology's repartition topics, in one
	// list. Both are nil if source topics are missing, or partition counts do not match.
	Tasks, Repartitions []int32
	Offsets             []MemberOffsets // one for each member
}

// MemberOffsets are the offsets that a member has last reported to this coordinator.
type MemberOffsets struct{ Offsets, EndOffsets []TaskOffset }

// CompareSubtopologies orders the subtopologies of a Topology.
func CompareSubtopologies(a, b Subtopology) int { return streams.CompareIDs(a.ID, b.ID) }

// CheckTopology returns an error if a topology is invalid, or has too many tasks with the topics of s.
func CheckTopology(t *Topology, s *catalog.State) error {
	if err := t.Validate(); err != nil {
		return err
	}
	if l := resolve(t, s); l.Problem == streams.TooManyTasks {
		return errors.New(l.Detail)
	}
	return nil
}

func resolve(t *Topology, s *catalog.State) *streams.Layout {
	return t.Resolve(func(name id.Topic) int32 {
		if topic := s.Topic(name); topic != nil {
			return int32(len(topic.Partitions))
		}
		return 0
	})
}

// Name returns a sorted list of the application's tasks as clients name them.
func (a *Application) Name(tasks []Task) (named []NamedTasks) {
	for i, t := range tasks {
		if i == 0 || t.Subtopology != tasks[i-1].Subtopology {
			named = append(named, NamedTasks{Subtopology: a.Topology.Subtopologies[t.Subtopology].ID})
		}
		last := &named[len(named)-1]
		last.Partitions = append(last.Partitions, t.Partition)
	}
	return named
}
