package kafka

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// This file implements the group protocol of Kafka Streams (group.protocol=streams).

// streamsType is both the type and the protocol type of streams groups.
const streamsType = "streams"

const codeInvalidTopology int16 = 130

// Kafka's defaults for two values that members get with each heartbeat. The second matters only for
// warm-up tasks, which Kafka 4.4 does not assign either.
const (
	taskOffsetIntervalMillis = 60_000
	acceptableRecoveryLag    = 10_000
)

var streamsGroupHeartbeatAPI = api{
	key: 88, name: "StreamsGroupHeartbeat", minVersion: 0, maxVersion: 1, flexible: 0,
	shape: []field{
		text, text, fixed(8), text, text, fixed(4), topologyShape, tasksShape, tasksShape, tasksShape,
		text, optional(text, fixed(2)), list(text, text), list(text, fixed(12)), list(text, fixed(12)), fixed(1),
	},
	needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationDescribe},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.StreamsGroupHeartbeatRequest) bool {
		if !allowedGroup(seen, r.Group) {
			return false
		}
		topology, err := decodeTopology(r.Topology)
		return err != nil || checkTopologyTopics(seen, topology) == nil
	}),
	ordering: exclusive,
	serve:    by((*Session).streamsGroupHeartbeat),
}

var tasksShape = list(text, values(fixed(4)))

// streamsGroupHeartbeat joins, stays in or leaves a streams group, and returns the member's tasks.
func (s *Session) streamsGroupHeartbeat(c *call, r *kmsg.StreamsGroupHeartbeatRequest) {
	resp := r.ResponseKind().(*kmsg.StreamsGroupHeartbeatResponse)
	resp.Default()
	reject := func(err error) {
		resp.ErrorCode, resp.ErrorMessage = c.streamsCode(err), errorMessage(err.Error())
		c.reply(resp)
	}
	q, err := c.streamsBeat(r)
	if err != nil {
		reject(err)
		return
	}
	q.CreationError = s.creation.take(q.Group)
	coordinate(c, q.Group, q, func(a *groups.StreamsBeaten) {
		if a.Err == nil && !c.hold.Try(endpointBytes(a.Endpoints)) {
			a.Err = errNoMemory
		}
		if a.Err != nil {
			reject(a.Err)
			return
		}
		resp.MemberID = r.MemberID
		describeBeat(resp, a)
		if millis, set := s.cfg.Broker.Catalog().GroupNumber(q.Group, catalog.StreamsOffsetInterval); set && a.Epoch > 0 {
			resp.TaskOffsetIntervalMillis = int32(millis)
		}
		if len(a.Create) == 0 {
			c.reply(resp)
			return
		}
		s.cfg.Run(func() {
			s.createInternalTopics(c, q.Group, a.Create, resp)
			c.reply(resp)
		})
	})
}

// streamsBeat validates a heartbeat, and returns the request for the coordinator.
func (c *call) streamsBeat(r *kmsg.StreamsGroupHeartbeatRequest) (*groups.StreamsBeat, error) {
	seen := c.view(c.staleErr)
	if err := c.checkGroup(r.Group); err != nil {
		return nil, err
	}
	topology, err := decodeTopology(r.Topology)
	if err == nil {
		err = checkTopologyTopics(seen, topology)
	}
	if err != nil {
		return nil, err
	}
	if fault := heartbeatFault(r); fault != "" {
		return nil, fmt.Errorf("%s: %w", fault, groups.ErrInvalidRequest)
	}
	if topology != nil {
		if err := groups.CheckTopology(topology, seen.State); err != nil {
			return nil, fmt.Errorf("%w: %w", errInvalidTopology, err)
		}
	}
	q := &groups.StreamsBeat{
		Group: r.Group, Member: r.MemberID, Instance: orEmpty(r.InstanceID), Client: c.client, Host: c.session.cfg.Client,
		Epoch: r.MemberEpoch, Topology: topology, Rebalance: max(0, r.RebalanceTimeoutMillis), Rack: orEmpty(r.RackID),
		Process: orEmpty(r.ProcessID), Offsets: namedOffsets(r.TaskOffsets), EndOffsets: namedOffsets(r.TaskEndOffsets),
		EndpointEpoch: r.EndpointInformationEpoch, Shutdown: r.ShutdownApplication,
	}
	if e := r.UserEndpoint; e != nil {
		q.Endpoint = groups.Endpoint{Host: e.Host, Port: e.Port}
	}
	if r.ActiveTasks != nil {
		q.Tasks = &groups.NamedAssignment{Active: namedTasks(r.ActiveTasks), Standby: namedTasks(r.StandbyTasks)}
	}
	return q, nil
}

// heartbeatFault returns why Kafka rejects a heartbeat as invalid, or "".
func heartbeatFault(r *kmsg.StreamsGroupHeartbeatRequest) string {
	blank := func(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }
	lists, joins := r.ActiveTasks != nil, r.MemberEpoch == 0
	switch {
	case blank(&r.Group) || blank(&r.MemberID) || blank(r.InstanceID) || blank(r.RackID):
		return "the group, the member id, the instance id and the rack must not be empty"
	case r.MemberEpoch < groups.EpochAway:
		return fmt.Sprintf("the epoch (%d) must be at least %d", r.MemberEpoch, groups.EpochAway)
	case r.MemberEpoch == groups.EpochAway && r.InstanceID == nil:
		return "only a member with an instance id can leave temporarily"
	case lists != (r.StandbyTasks != nil) || lists != (r.WarmupTasks != nil):
		return "the three lists of tasks must be all null, or all present"
	case joins != (r.Topology != nil):
		return "a member must send its topology when it joins, and only then"
	case joins && r.RebalanceTimeoutMillis == -1:
		return "a member must send its rebalance timeout when it joins"
	case joins && (!lists || len(r.ActiveTasks)+len(r.StandbyTasks)+len(r.WarmupTasks) > 0):
		return "a member must send empty lists of tasks when it joins"
	}
	return ""
}

// streamsCode is heartbeatCode for Kafka Streams, to which most other codes are fatal.
func (c *call) streamsCode(err error) int16 {
	switch {
	case errors.Is(err, errInvalidTopology):
		return codeInvalidTopology
	case errors.Is(err, groups.ErrStaleEpoch), errors.Is(err, groups.ErrRebalancing): // the empty group was deleted
		return codeCoordinatorNotAvailable
	}
	return c.heartbeatCode(err)
}

func namedTasks(tasks []kmsg.TaskIDs) (named []groups.NamedTasks) {
	for _, t := range tasks {
		named = append(named, groups.NamedTasks{Subtopology: t.SubtopologyID, Partitions: t.Partitions})
	}
	return named
}

// taskIDs is the reverse of namedTasks. It never returns nil, which would mean "unchanged".
func taskIDs(named []groups.NamedTasks) []kmsg.TaskIDs {
	tasks := make([]kmsg.TaskIDs, len(named))
	for i, t := range named {
		tasks[i] = kmsg.TaskIDs{SubtopologyID: t.Subtopology, Partitions: t.Partitions}
	}
	return tasks
}

func namedOffsets(offsets []kmsg.TaskOffset) *[]groups.NamedOffset {
	if offsets == nil {
		return nil
	}
	named := make([]groups.NamedOffset, len(offsets))
	for i, o := range offsets {
		named[i] = groups.NamedOffset{Subtopology: o.SubtopologyID, Partition: o.Partition, Offset: id.Offset(o.Offset)}
	}
	return &named
}

// describeBeat fills in the response to a successful heartbeat.
func describeBeat(resp *kmsg.StreamsGroupHeartbeatResponse, a *groups.StreamsBeaten) {
	resp.MemberEpoch, resp.HeartbeatIntervalMillis, resp.EndpointInformationEpoch = a.Epoch, a.Every, a.EndpointEpoch
	resp.Status = make([]kmsg.StreamsGroupHeartbeatResponseStatus, len(a.Statuses)) // null would keep the old ones
	for i, status := range a.Statuses {
		resp.Status[i] = kmsg.StreamsGroupHeartbeatResponseStatus{StatusCode: int8(status.Code), StatusDetail: status.Detail}
	}
	if a.Epoch > 0 {
		resp.TaskOffsetIntervalMillis, resp.AcceptableRecoveryLag = taskOffsetIntervalMillis, acceptableRecoveryLag
	}
	if a.Tasks != nil {
		resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks = taskIDs(a.Tasks.Active), taskIDs(a.Tasks.Standby), taskIDs(nil)
	}
	if a.Endpoints == nil {
		return
	}
	resp.PartitionsByUserEndpoint = make([]kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint, len(a.Endpoints.Servers))
	for i, server := range a.Endpoints.Servers {
		at := &resp.PartitionsByUserEndpoint[i]
		at.UserEndpoint = kmsg.Endpoint{Host: server.Endpoint.Host, Port: server.Endpoint.Port}
		for _, t := range byTopic(server.Active) {
			at.ActivePartitions = append(at.ActivePartitions, kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition{
				Topic: string(a.Endpoints.Names[t.id]), Partitions: t.numbers,
			})
		}
		for _, t := range byTopic(server.Standby) {
			at.StandbyPartitions = append(at.StandbyPartitions, kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition{
				Topic: string(a.Endpoints.Names[t.id]), Partitions: t.numbers,
			})
		}
	}
}

// endpointBytes returns an upper bound on the size of the endpoints in a response.
func endpointBytes(e *groups.Endpoints) (n int) {
	if e == nil {
		return 0
	}
	for _, server := range e.Servers {
		n += memberBytes + len(server.Endpoint.Host)
		for _, partitions := range [][]id.Partition{server.Active, server.Standby} {
			for i, p := range partitions {
				if n += 4; i == 0 || p.Topic != partitions[i-1].Topic {
					n += 16 + len(e.Names[p.Topic])
				}
			}
		}
	}
	return n
}
