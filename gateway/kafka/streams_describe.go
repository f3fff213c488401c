package kafka

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// streamsStates holds Kafka's names for the states of a streams group.
var streamsStates = map[groups.State]string{
	groups.Empty: "Empty", groups.NotReady: "NotReady", groups.Joining: "Assigning", groups.Assigning: "Reconciling",
	groups.Stable: "Stable",
}

// descriptionNotStored is the status of a topology description on a Kafka broker without a plugin for them.
const descriptionNotStored = 1

// taskBytes is an upper bound on the size of a task or its offset in a response, without its subtopology's id.
const taskBytes = 24

var streamsGroupDescribeAPI = api{
	key: 89, name: "StreamsGroupDescribe", minVersion: 0, maxVersion: 1, flexible: 0,
	shape: []field{values(text), fixed(1), fixed(1).From(1)},
	needs: access.Needs{Group: catalog.OperationDescribe},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.StreamsGroupDescribeRequest) bool {
		return allowedGroups(seen, r.Groups)
	}),
	ordering: reading,
	serve:    by((*Session).streamsGroupDescribe),
}

// streamsGroupDescribe describes streams groups, and reports others as not found.
func (s *Session) streamsGroupDescribe(c *call, r *kmsg.StreamsGroupDescribeRequest) {
	resp, state := r.ResponseKind().(*kmsg.StreamsGroupDescribeResponse), s.cfg.Broker.Catalog()
	resp.Groups = make([]kmsg.StreamsGroupDescribeResponseGroup, len(r.Groups))
	all := exchange.NewGather(len(r.Groups), func() { c.reply(resp) })
	for i, name := range r.Groups {
		result := &resp.Groups[i]
		result.Default()
		result.Group = name
		coordinate(c, name, &groups.Describe{Group: name}, func(a *groups.Described) {
			defer all.Done()
			if a.Err == nil && a.Group.Kind != groups.Streams {
				a.Err = fmt.Errorf("%q is a %s group, not a streams group: %w", name, groupTypes[a.Group.Kind], groups.ErrUnknownGroup)
			}
			switch {
			case a.Err != nil:
				result.ErrorCode, result.ErrorMessage = c.groupCode(a.Err), errorMessage(a.Err.Error())
			case slices.ContainsFunc(a.Group.Application.Topology.Topics(), func(topic id.Topic) bool {
				return !s.cfg.Identity.May(state.Security, catalog.OperationDescribe, catalog.ResourceTopic, string(topic))
			}):
				result.ErrorCode = deniedCodes[catalog.ResourceTopic]
				result.ErrorMessage = new("not authorized to describe all topics of the group's topology")
			case !c.hold.Try(applicationBytes(a)):
				result.ErrorCode = codeCoordinatorNotAvailable // retriable
			default:
				describeApplication(result, a)
				if r.IncludeAuthorizedOperations {
					result.AuthorizedOperations = s.groupOperations(name)
				}
				if r.IncludeTopologyDescription {
					result.TopologyDescriptionStatus = descriptionNotStored
				}
			}
		})
	}
}

// applicationBytes returns an upper bound on the size of a streams group in a response.
func applicationBytes(a *groups.Described) int {
	topology, perTask := a.Group.Application.Topology, taskBytes
	for i := range topology.Subtopologies {
		perTask = max(perTask, taskBytes+len(topology.Subtopologies[i].ID))
	}
	n := groupBytes + topology.Size()
	for i := range a.Group.Members {
		m, offsets := &a.Group.Members[i], a.Application.Offsets[i]
		t := m.Thread
		tasks := len(t.Active.Owned) + len(t.Active.Target) + len(t.Standby.Owned) + len(t.Standby.Target)
		n += memberBytes + len(m.Rack) + len(t.Process) + len(t.Endpoint.Host) +
			perTask*(tasks+len(offsets.Offsets)+len(offsets.EndOffsets))
	}
	return n
}

func describeApplication(result *kmsg.StreamsGroupDescribeResponseGroup, a *groups.Described) {
	app := a.Group.Application
	result.State, result.Epoch, result.AssignmentEpoch = streamsStates[a.State], a.Group.Epoch, a.Group.Epoch
	result.AssignorName, result.Topology = new(groups.AssignSticky), describeTopology(app.Topology, &a.Application)
	assignment := func(active, standby []groups.Task) kmsg.StreamsAssignment {
		return kmsg.StreamsAssignment{ActiveTasks: taskIDs(app.Name(active)), StandbyTasks: taskIDs(app.Name(standby))}
	}
	offsets := func(all []groups.TaskOffset) (named []kmsg.TaskOffset) {
		for _, o := range all {
			named = append(named, kmsg.TaskOffset{
				SubtopologyID: app.Topology.Subtopologies[o.Subtopology].ID, Partition: o.Partition, Offset: int64(o.Offset),
			})
		}
		return named
	}
	for i := range a.Group.Members {
		m, reported := &a.Group.Members[i], a.Application.Offsets[i]
		t := m.Thread
		one := kmsg.StreamsGroupDescribeResponseGroupMember{
			MemberID: m.ID, MemberEpoch: describedEpoch(m), InstanceID: orNull(m.Instance), RackID: orNull(m.Rack), ClientID: m.Client,
			ClientHost: "/" + m.Host, TopologyEpoch: t.TopologyEpoch, ProcessID: t.Process,
			TaskOffsets: offsets(reported.Offsets), TaskEndOffsets: offsets(reported.EndOffsets),
			Assignment: assignment(t.Tasks()), TargetAssignment: assignment(t.Active.Target, t.Standby.Target),
		}
		if t.Endpoint.Host != "" {
			one.UserEndpoint = &kmsg.StreamsGroupDescribeResponseGroupMemberUserEndpoint{Host: t.Endpoint.Host, Port: t.Endpoint.Port}
		}
		result.Members = append(result.Members, one)
	}
}

// describeTopology lists internal topics with their computed partition counts if these are known, and
// otherwise as the application has sent them.
func describeTopology(topology *groups.Topology, status *groups.ApplicationStatus) *kmsg.StreamsGroupDescribeResponseGroupTopology {
	result := &kmsg.StreamsGroupDescribeResponseGroupTopology{
		Epoch:         topology.Epoch,
		Subtopologies: make([]kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology, len(topology.Subtopologies)),
	}
	counts := status.Repartitions
	for i := range topology.Subtopologies {
		s, out := &topology.Subtopologies[i], &result.Subtopologies[i]
		out.SubtopologyID = s.ID
		for _, name := range s.Sources {
			out.SourceTopics = append(out.SourceTopics, string(name))
		}
		for _, name := range s.Sinks {
			out.RepartitionSinkTopics = append(out.RepartitionSinkTopics, string(name))
		}
		for _, t := range s.Repartitions {
			if len(counts) > 0 {
				t.Partitions, counts = counts[0], counts[1:]
			}
			out.RepartitionSourceTopics = append(out.RepartitionSourceTopics, topicInfo(t))
		}
		for _, t := range s.Changelogs {
			if i < len(status.Tasks) {
				t.Partitions = status.Tasks[i]
			}
			out.StateChangelogTopics = append(out.StateChangelogTopics, topicInfo(t))
		}
	}
	return result
}

func topicInfo(t groups.InternalTopic) kmsg.TopicInfo {
	info := kmsg.TopicInfo{Topic: string(t.Name), NumPartitions: t.Partitions, ReplicationFactor: t.Replicas}
	for _, setting := range t.Settings {
		info.Configs = append(info.Configs, kmsg.TopicInfoConfig{Key: setting.Name, Value: setting.Value})
	}
	return info
}
