package answers

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// groupProtocol is the value of a consumer's group.protocol.
type groupProtocol string

const (
	classic  groupProtocol = "classic"
	consumer groupProtocol = "consumer"
)

// groupTopics are the topics that members subscribe to, with their partition counts.
var groupTopics = map[string]int32{"orders": 4, "pets": 2}

// member is a minimal consumer of either protocol, with a connection of its own.
type member struct {
	conn     *broker
	group    string
	protocol groupProtocol
	instance *string
	topics   []string

	id    string
	epoch int32 // the member epoch, or the generation
	owned map[string][]int32
	// unsentTopics and unsentOwned are set until the coordinator has seen topics and owned.
	// Like real clients, a member omits the fields that have not changed.
	unsentTopics, unsentOwned bool
	// joining is not nil while a classic member joins and syncs in the background. Until the error
	// code has been received from it, no other field may be used.
	joining chan int16
}

// poll takes one step towards a stable assignment. It reports whether the member is idle, and the
// error code that ends its membership, if any. It waits for a join only if the member is alone,
// because otherwise the join may be waiting for the others.
func (m *member) poll(alone bool) (idle bool, code int16) {
	if m.protocol == consumer {
		epoch := m.epoch
		code = m.consumerHeartbeat()
		return m.epoch == epoch && !m.unsentOwned, code
	}
	if m.joining != nil {
		if alone || len(m.joining) > 0 {
			code, m.joining = <-m.joining, nil
		}
		return false, code
	}
	if m.epoch > 0 && !m.unsentTopics {
		code = m.heartbeat(m.epoch)
		if code != kerr.RebalanceInProgress.Code {
			return true, code
		}
	}
	done := make(chan int16, 1)
	m.joining, m.unsentTopics = done, false
	go func() {
		code := kerr.UnknownServerError.Code // stays if joinAndSync fails the test
		defer func() { done <- code }()
		code = m.joinAndSync()
	}()
	return false, 0
}

// heartbeat sends a heartbeat with an epoch and no other news, and ignores any assignment.
func (m *member) heartbeat(epoch int32) int16 {
	if m.protocol == consumer {
		return m.conn.must(versioned(1, steadyHeartbeat(m.group, m.id, epoch))).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode
	}
	req := heartbeat(m.group, m.id, epoch)
	req.InstanceID = m.instance
	return m.conn.must(versioned(4, req)).(*kmsg.HeartbeatResponse).ErrorCode
}

func (m *member) consumerHeartbeat() int16 {
	req := versioned(1, steadyHeartbeat(m.group, m.id, m.epoch))
	if m.epoch == 0 {
		req.InstanceID, req.RebalanceTimeoutMillis = m.instance, 60_000
	}
	if m.epoch == 0 || m.unsentTopics {
		req.SubscribedTopicNames = m.topics
	}
	if m.epoch == 0 || m.unsentOwned {
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		for name, partitions := range m.owned {
			req.Topics = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: m.conn.ids[name], Partitions: partitions})
		}
	}
	resp := m.conn.must(req).(*kmsg.ConsumerGroupHeartbeatResponse)
	if resp.ErrorCode != 0 {
		return resp.ErrorCode
	}
	m.epoch, m.unsentTopics, m.unsentOwned = resp.MemberEpoch, false, false
	if resp.Assignment != nil {
		owned := map[string][]int32{}
		for _, t := range resp.Assignment.Topics {
			owned[m.conn.nameOf(t.TopicID)] = slices.Sorted(slices.Values(t.Partitions))
		}
		m.owned, m.unsentOwned = owned, !maps.EqualFunc(owned, m.owned, slices.Equal)
	}
	return 0
}

// joinAndSync rejoins eagerly: the member first gives up all its partitions.
func (m *member) joinAndSync() int16 {
	m.owned = nil
	for {
		subscription := kmsg.ConsumerMemberMetadata{Version: 3, Topics: m.topics, Generation: -1}
		join := versioned(9, joinGroup(m.group, m.id, "consumer", "range"))
		join.InstanceID, join.RebalanceTimeoutMillis, join.Protocols[0].Metadata = m.instance, 60_000, subscription.AppendTo(nil)
		joined := m.conn.must(join).(*kmsg.JoinGroupResponse)
		if joined.ErrorCode == kerr.MemberIDRequired.Code {
			m.id = joined.MemberID
			continue
		} else if joined.ErrorCode != 0 {
			return joined.ErrorCode
		}
		m.id, m.epoch = joined.MemberID, joined.Generation
		sync := versioned(5, syncGroup(m.group, m.id, m.epoch, "range"))
		sync.InstanceID, sync.GroupAssignment = m.instance, nil
		if joined.LeaderID == m.id && !joined.SkipAssignment {
			sync.GroupAssignment = m.assign(joined.Members)
		}
		synced := m.conn.must(sync).(*kmsg.SyncGroupResponse)
		if synced.ErrorCode == kerr.RebalanceInProgress.Code {
			continue
		}
		var assignment kmsg.ConsumerMemberAssignment
		if len(synced.MemberAssignment) > 0 {
			if err := assignment.ReadFrom(synced.MemberAssignment); err != nil {
				m.conn.t.Errorf("assignment of %s: %v", m.id, err)
			}
		}
		m.owned = map[string][]int32{}
		for _, t := range assignment.Topics {
			m.owned[t.Topic] = t.Partitions
		}
		return synced.ErrorCode
	}
}

// assign gives each partition to the subscriber that has the fewest so far.
func (m *member) assign(members []kmsg.JoinGroupResponseMember) (all []kmsg.SyncGroupRequestGroupAssignment) {
	assignments, counts := make([]kmsg.ConsumerMemberAssignment, len(members)), make([]int, len(members))
	for _, name := range slices.Sorted(maps.Keys(groupTopics)) {
		var subscribers []int
		for i, other := range members {
			var subscription kmsg.ConsumerMemberMetadata
			if err := subscription.ReadFrom(other.ProtocolMetadata); err != nil {
				m.conn.t.Errorf("subscription of %s: %v", other.MemberID, err)
			}
			if slices.Contains(subscription.Topics, name) {
				subscribers = append(subscribers, i)
				assignments[i].Topics = append(assignments[i].Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: name})
			}
		}
		for p := int32(0); p < groupTopics[name] && len(subscribers) > 0; p++ {
			i := slices.MinFunc(subscribers, func(a, b int) int { return cmp.Compare(counts[a], counts[b]) })
			last := &assignments[i].Topics[len(assignments[i].Topics)-1]
			last.Partitions = append(last.Partitions, p)
			counts[i]++
		}
	}
	for i, other := range members {
		assignments[i].Topics = slices.DeleteFunc(assignments[i].Topics, func(t kmsg.ConsumerMemberAssignmentTopic) bool {
			return len(t.Partitions) == 0
		})
		all = append(all, kmsg.SyncGroupRequestGroupAssignment{MemberID: other.MemberID, MemberAssignment: assignments[i].AppendTo(nil)})
	}
	return all
}

// leave leaves the group for good.
func (m *member) leave() int16 {
	if m.protocol == consumer {
		req := versioned(1, steadyHeartbeat(m.group, m.id, -1))
		req.InstanceID = m.instance
		return m.conn.must(req).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode
	}
	req := versioned(5, leaveGroup(m.group, m.id))
	req.Members[0].InstanceID = m.instance
	resp := m.conn.must(req).(*kmsg.LeaveGroupResponse)
	if resp.ErrorCode != 0 {
		return resp.ErrorCode
	}
	return resp.Members[0].ErrorCode
}

// suspend stops a static member that will come back. A classic one sends nothing.
func (m *member) suspend() int16 {
	if m.protocol == classic {
		return 0
	}
	req := versioned(1, steadyHeartbeat(m.group, m.id, -2))
	req.InstanceID = m.instance
	return m.conn.must(req).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode
}
