package groups

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/internal/streams"
)

// streamsBeaten builds the response to the heartbeat of a member.
func (c *Coordinator) streamsBeaten(g *activeGroup, a *memberSession, m *Member, q *StreamsBeat) *StreamsBeaten {
	stored := c.machine.Group(g.name)
	app := stored.Application
	c.keepOffsets(g, a, app.Topology, q)
	endpoints, endpointEpoch := g.streams.endpoints.endpointsOf(stored)
	resp := &StreamsBeaten{Epoch: m.Epoch, EndpointEpoch: endpointEpoch, Statuses: c.statuses(stored)}
	if epoch := m.Thread.TopologyEpoch; epoch < app.Topology.Epoch {
		resp.Statuses = slices.Insert(resp.Statuses, 0, Status{StatusStaleTopology,
			fmt.Sprintf("the member's topology has epoch %d, but the group's has epoch %d", epoch, app.Topology.Epoch)})
	}
	if q.Epoch != m.Epoch || q.Tasks != nil { // they are new, or the client may have lost them
		active, standby := m.Thread.Tasks()
		resp.Tasks = &NamedAssignment{Active: app.Name(active), Standby: app.Name(standby)}
	}
	if q.Epoch == 0 || q.EndpointEpoch != endpointEpoch {
		resp.Endpoints = endpoints
	}
	s, every := g.streams, c.every(g, a)
	if hasStatus(resp.Statuses, StatusMissingInternal) && c.now.Elapsed >= s.nextCreation {
		resp.Create, s.nextCreation = acceptingSources(s.layout.Missing, app.Topology, c.topics), c.now.Elapsed+2*every
	}
	switch pause := &g.heartbeat.pause; {
	case hasStatus(resp.Statuses, StatusMissingSources): // Kafka Streams gives up after two intervals
	case hasStatus(resp.Statuses, StatusMissingInternal) && s.creationError != "":
	case hasStatus(resp.Statuses, StatusDelayed) && pause.heapPos > 0:
		every = min(every, max(pause.due-c.now.Elapsed, 0)+partitions.TickMillis*time.Millisecond)
	case hasStatus(resp.Statuses, StatusMissingInternal), g.heartbeat.needsAssignment,
		len(m.Thread.Active.awaited())+len(m.Thread.Standby.awaited()) > 0:
		every = min(every, fastHeartbeat)
	}
	resp.Every = int32(every.Milliseconds())
	return resp
}

// acceptingSources returns internal topics that accept timestamps as far ahead as any source does, unless the
// application has chosen a limit. Kafka Streams copies timestamps, and stops if one is rejected.
func acceptingSources(topics []InternalTopic, topology *Topology, s *catalog.State) []InternalTopic {
	var ahead int64
	for i := range topology.Subtopologies {
		for _, name := range topology.Subtopologies[i].Sources {
			if source := s.Topic(name); source != nil {
				ahead = max(ahead, source.RaisedTimestampLimit())
			}
		}
	}
	topics = slices.Clone(topics)
	for i, t := range topics {
		if ahead > 0 && !slices.ContainsFunc(t.Settings, func(e TopicSetting) bool { return e.Name == catalog.MaxTimestampAhead }) {
			limit := TopicSetting{Name: catalog.MaxTimestampAhead, Value: strconv.FormatInt(ahead, 10)}
			topics[i].Settings = append(slices.Clip(t.Settings), limit)
		}
	}
	return topics
}

func hasStatus(all []Status, code StatusCode) bool {
	return slices.ContainsFunc(all, func(s Status) bool { return s.Code == code })
}

// layoutOf returns the layout of a stored group, or nil while this broker's catalog is behind.
func (c *Coordinator) layoutOf(stored *Group) *streams.Layout {
	if c.topics == nil || stored.Application.isNewerThan(c.topics) {
		return nil
	}
	if g := c.groups[stored.Name]; g != nil && g.streams != nil {
		return c.layout(g.streams, stored.Application.Topology)
	}
	return resolve(stored.Application.Topology, c.topics)
}

// isDelayed reports whether a streams group waits before it assigns tasks.
func (c *Coordinator) isDelayed(stored *Group) bool {
	g := c.groups[stored.Name]
	return g != nil && g.heartbeat.pause.heapPos > 0 && (g.heartbeat.needsAssignment || stored.Left)
}

// statuses returns the conditions of a streams group, in Kafka's order.
func (c *Coordinator) statuses(stored *Group) (all []Status) {
	if c.isDelayed(stored) {
		all = append(all, Status{StatusDelayed, "the assignment is delayed by streams.initial.rebalance.delay.ms " +
			"or streams.assignment.interval.ms"})
	}
	switch l, g := c.layoutOf(stored), c.groups[stored.Name]; {
	case l == nil || l.Problem == streams.NoProblem:
	case l.Problem == streams.MissingSources:
		all = append(all, Status{StatusMissingSources, l.Detail})
	case l.Problem != streams.MissingInternal:
		all = append(all, Status{StatusWrongPartitions, l.Detail})
	case g != nil && g.streams != nil && g.streams.creationError != "":
		all = append(all, Status{StatusMissingInternal, l.Detail + "; " + g.streams.creationError})
	default:
		all = append(all, Status{StatusMissingInternal, l.Detail})
	}
	if member := stored.Application.Shutdown; member != "" && stored.isRunning() {
		all = append(all, Status{StatusShutdown,
			fmt.Sprintf("member %s has failed, and has asked all instances of the application to stop", member)})
	}
	return all
}

// streamsState returns the State of a streams group with members.
func (c *Coordinator) streamsState(stored *Group) State {
	switch l := c.layoutOf(stored); {
	case l != nil && l.Problem != streams.NoProblem:
		return NotReady
	case c.isDelayed(stored):
		return Joining
	case stored.moving() || c.groups[stored.Name] != nil && c.groups[stored.Name].heartbeat.needsAssignment:
		return Assigning
	}
	return Stable
}

// applicationStatus returns what a description of a streams group has besides the stored state.
func (c *Coordinator) applicationStatus(stored *Group) ApplicationStatus {
	status := ApplicationStatus{Statuses: c.statuses(stored), Offsets: make([]MemberOffsets, len(stored.Members))}
	if l := c.layoutOf(stored); l != nil && l.Tasks != nil {
		status.Tasks = l.Tasks
		for i := range stored.Application.Topology.Subtopologies {
			for _, topic := range stored.Application.Topology.Subtopologies[i].Repartitions {
				status.Repartitions = append(status.Repartitions, l.Partitions[topic.Name])
			}
		}
	}
	for i, g := 0, c.groups[stored.Name]; g != nil && i < len(stored.Members); i++ {
		if a := g.members[stored.Members[i].ID]; a != nil {
			status.Offsets[i] = a.offsets
		}
	}
	return status
}
