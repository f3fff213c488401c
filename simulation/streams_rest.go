package simulation

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// This file has the state that a streams group must reach once the faults have ended.

// kafkaMissingSources is the status MISSING_SOURCE_TOPICS.
const kafkaMissingSources = 1

// awaitRest runs until the group has settled, and reports whether it has.
func (x *streamsWorkload) awaitRest() bool {
	w := x.world
	w.trace.Event("run", "streams", "until group %s has settled", streamsGroup)
	x.restAwaited = w.scheduler.Now()
	settled, due := false, time.Duration(0)
	return w.reach("streams", func() bool {
		if now := w.scheduler.Now(); !settled && now >= due { // after every step, it would dominate the run
			settled, due = x.unrest() == "", now+pollInterval
		}
		return settled
	})
}

func (x *streamsWorkload) describe() string {
	if x.stopped || x.admin == nil {
		return ""
	}
	if why := x.unrest(); why != "" {
		return "; in group " + streamsGroup + ", " + why
	}
	return ""
}

// unrest returns what keeps the group from being settled, or "".
func (x *streamsWorkload) unrest() string {
	s := x.world.operator.catalog()
	if s == nil || !x.configured {
		return "the settings are not set"
	}
	var members []*streamsMember
	for _, p := range x.processes {
		if p.members == nil {
			return p.name + " is down"
		}
		members = append(members, p.members...)
	}
	for _, name := range []string{repartitionTopic, changelogTopic} {
		if t := s.Topic(id.Topic(name)); t != nil && !x.knows(t) {
			return name + " is new"
		}
	}
	tasks, endpoints := x.tasks(s), x.endpoints(s, members)
	for _, m := range members {
		if why := m.unrest(tasks, endpoints); why != "" {
			return m.id + " " + why
		}
	}
	if tasks != nil && (s.Topic(repartitionTopic) == nil || s.Topic(changelogTopic) == nil) {
		return "an internal topic is missing"
	}
	return x.misplaced(s, tasks, members)
}

// numPartitions returns the number of partitions of a topic, or 0 if it does not exist.
func numPartitions(s *catalog.State, name string) int32 {
	if t := s.Topic(id.Topic(name)); t != nil {
		return int32(len(t.Partitions))
	}
	return 0
}

// tasks returns the tasks that must run, or nil if a source has been purged.
func (x *streamsWorkload) tasks(s *catalog.State) (tasks []streamsTask) {
	var widest int32
	for _, name := range x.inputs(statelessSubtopology) {
		n := numPartitions(s, name)
		if n == 0 {
			return nil
		}
		widest = max(widest, n)
	}
	for n := range widest {
		tasks = append(tasks, streamsTask{statelessSubtopology, n})
	}
	for n := range x.world.options.Streams.Stateful {
		tasks = append(tasks, streamsTask{statefulSubtopology, n})
	}
	return tasks
}

// misplaced describes a task that lacks its active member or its standbys, or returns "".
func (x *streamsWorkload) misplaced(s *catalog.State, tasks []streamsTask, members []*streamsMember) string {
	configured, _ := s.GroupNumber(streamsGroup, catalog.StreamsStandbyReplicas)
	for _, task := range tasks {
		var active, standby, processes []string
		for _, m := range members {
			switch {
			case m.current.has(task, true):
				active = append(active, m.id)
			case m.current.has(task, false):
				standby = append(standby, m.id)
			default:
				continue
			}
			processes = append(processes, m.process.name)
		}
		wanted := 0
		if task.subtopology == statefulSubtopology {
			wanted = min(int(configured), len(x.processes)-1)
		}
		if len(active) != 1 || len(standby) != wanted || len(slices.Compact(processes)) != 1+wanted {
			return fmt.Sprintf("task %v is active on %v and has the standbys %v, but needs %d in other processes",
				task, active, standby, wanted)
		}
	}
	return ""
}

// unrest returns how a member differs from one of a settled group, or "".
func (m *streamsMember) unrest(tasks []streamsTask, endpoints []string) string {
	unknown := func(t streamsTask) bool { return !slices.Contains(tasks, t) }
	blocked := len(m.statuses) == 1 && m.statuses[0].StatusCode == kafkaMissingSources
	switch {
	case m.epoch == 0:
		return "has not joined"
	case m.stay.alive < m.process.workload.restAwaited:
		return "has had no recent heartbeat"
	case !m.current.equal(m.target):
		return "has not applied its assignment"
	case tasks == nil && !blocked, tasks != nil && len(m.statuses) > 0:
		return fmt.Sprintf("has the statuses %v", m.statuses)
	case slices.ContainsFunc(m.current.active, unknown), slices.ContainsFunc(m.current.standby, unknown):
		return fmt.Sprintf("has the tasks %v, but there are only %v", m.current, tasks)
	case !slices.Equal(m.knownEndpoints(), endpoints):
		return fmt.Sprintf("knows the endpoints %q, but the members have %q", m.knownEndpoints(), endpoints)
	}
	return ""
}

// served describes one partition at an endpoint.
func served(at kmsg.Endpoint, role, topic string, partition int32) string {
	return fmt.Sprintf("%s:%d %s %s/%d", at.Host, at.Port, role, topic, partition)
}

// endpoints lists the members' hosts and the partitions that their tasks read, sorted.
func (x *streamsWorkload) endpoints(s *catalog.State, members []*streamsMember) (all []string) {
	add := func(at kmsg.Endpoint, role string, tasks []streamsTask) {
		for _, task := range tasks {
			for _, topic := range x.inputs(task.subtopology) {
				if task.partition < numPartitions(s, topic) {
					all = append(all, served(at, role, topic, task.partition))
				}
			}
		}
	}
	for _, m := range members {
		if at := m.process.endpoint; at != nil {
			all = append(all, at.Host)
			add(*at, "active", m.current.active)
			add(*at, "standby", m.current.standby)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// knownEndpoints is like endpoints for what the coordinator has told the member.
func (m *streamsMember) knownEndpoints() (all []string) {
	for _, e := range m.endpoints {
		all = append(all, e.UserEndpoint.Host)
		for _, t := range e.ActivePartitions {
			for _, n := range t.Partitions {
				all = append(all, served(e.UserEndpoint, "active", t.Topic, n))
			}
		}
		for _, t := range e.StandbyPartitions {
			for _, n := range t.Partitions {
				all = append(all, served(e.UserEndpoint, "standby", t.Topic, n))
			}
		}
	}
	slices.Sort(all)
	return all
}
