package answers

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// theMember is a placeholder in requests for the ID of the member that joined last, which each
// broker chooses itself.
const theMember = "THE MEMBER"

// groupsScene covers the lifecycle of a group of one member, including errors.
func groupsScene() scene {
	return scene{name: "groups", begin: (*broker).coordinate, topics: []topic{{name: "orders", partitions: 2}, {name: "pets", partitions: 1}}, requests: []sceneRequest{
		{"without a name", span(0, 9), joinGroup("", "", "consumer", "range")},
		{"with a session too short", span(0, 9), joinTimes(joinGroup("g", "", "consumer", "range"), 10)},
		{"with a session too long", span(0, 9), joinTimes(joinGroup("g", "", "consumer", "range"), 1<<30)},
		{"without a protocol", span(0, 9), joinGroup("refused", "", "consumer")},
		{"without a type", span(0, 9), joinGroup("refused", "", "", "range")},
		{"a group whose only join failed", []int16{2}, deleteGroups("refused")},
		{"as a member that is not there", span(0, 9), joinGroup("g", "nobody", "consumer", "range")},
		{"of a group that is not there", span(0, 4), heartbeat("g", "nobody", 1)},
		{"of a group that is not there", span(0, 5), syncGroup("g", "nobody", 1, "range")},
		{"a group that is not there", span(0, 5), leaveGroup("g", "nobody")},
		{"a group that is not there", span(0, 6), describeGroups("g")},
		{"a group without a name", span(0, 6), describeGroups("")},
		{"none", span(0, 5), listGroups()},
		{"a group that is not there", span(0, 3), deleteGroups("g")},
		{"a group without a name", span(0, 3), deleteGroups("")},
		{"of a group that is not there", []int16{0}, deleteOffsets("g", "orders", 0)},
		{"of a group that is not there", span(1, 10), fetchOffsets("g", "orders", 0)},
		{"all of a group that is not there", span(2, 10), allOffsets("g")},
		{"by a member of a group that is not there", span(2, 10), commitOffsets("g", "nobody", 1, "orders", 0, 3)},

		{"for the first time", []int16{9}, joinGroup("g", "", "consumer", "range")},
		{"with the id that it got", []int16{9}, joinGroup("g", theMember, "consumer", "range")},
		{"before the assignment", []int16{0, 4}, heartbeat("g", theMember, 1)},
		{"of the leader", []int16{5}, syncGroup("g", theMember, 1, "range")},
		{"of a member", span(0, 4), heartbeat("g", theMember, 1)},
		{"again", span(0, 5), syncGroup("g", theMember, 1, "range")},
		{"of another generation", span(0, 4), heartbeat("g", theMember, 7)},
		{"of another generation", span(0, 5), syncGroup("g", theMember, 7, "range")},
		{"with another protocol", []int16{5}, syncGroup("g", theMember, 1, "roundrobin")},
		{"of a stranger", span(0, 4), heartbeat("g", "nobody", 1)},
		{"with a protocol that the others lack", span(0, 9), joinGroup("g", "", "consumer", "mine")},
		{"with another type", span(0, 9), joinGroup("g", "", "connect", "range")},
		{"by the member", span(2, 10), commitOffsets("g", theMember, 1, "orders", 0, 3)},
		{"by a stranger", span(2, 10), commitOffsets("g", "nobody", 1, "orders", 0, 9)},
		{"by nobody in particular", span(2, 10), commitOffsets("g", "", -1, "orders", 0, 9)},
		{"of another generation", span(2, 10), commitOffsets("g", theMember, 7, "orders", 0, 9)},
		{"of a topic that is not there", span(2, 10), commitOffsets("g", theMember, 1, "nowhere", 0, 3)},
		{"of a partition that is not there", span(2, 10), commitOffsets("g", theMember, 1, "orders", 7, 3)},
		{"below 0", []int16{2, 9}, commitOffsets("g", theMember, 1, "orders", 1, -5)},
		{"with words too long", span(2, 10), withWords(commitOffsets("g", theMember, 1, "orders", 1, 3), 5000)},
		{"of a partition", span(1, 10), fetchOffsets("g", "orders", 0)},
		{"of a partition that was not committed", span(1, 10), fetchOffsets("g", "pets", 0)},
		{"of a partition that is not there", span(1, 10), fetchOffsets("g", "orders", 7)},
		{"of a topic that is not there", span(1, 10), fetchOffsets("g", "nowhere", 0)},
		{"all", span(2, 10), allOffsets("g")},
		{"of two groups", []int16{8, 9}, allOffsets("g", "h")},
		{"one with a member", span(0, 6), describeGroups("g")},
		{"one", span(0, 5), listGroups()},
		{"those that are empty", []int16{4, 5}, listGroups("Empty")},
		{"those in a state that there is not", []int16{4, 5}, listGroups("Sleepy")},
		{"one with a member", span(0, 3), deleteGroups("g")},
		{"of a topic that is read", []int16{0}, deleteOffsets("g", "orders", 0)},
		{"of a topic that is not read", []int16{0}, deleteOffsets("g", "pets", 0)},

		{"a stranger", span(0, 5), leaveGroup("g", "nobody")},
		{"the member", []int16{5}, leaveGroup("g", theMember)},
		{"the member again", span(0, 5), leaveGroup("g", theMember)},
		{"an empty one", span(0, 6), describeGroups("g")},
		{"by nobody, while it is empty", span(2, 10), commitOffsets("g", "", -1, "orders", 0, 4)},
		{"of an empty group", []int16{0}, deleteOffsets("g", "orders", 0)},
		{"after they were deleted", []int16{1, 9}, fetchOffsets("g", "orders", 0)},
		{"an empty one", []int16{0}, deleteGroups("g")},
		{"after it was deleted", span(0, 5), listGroups()},
		{"of a group that is made by it", []int16{9}, commitOffsets("h", "", -1, "orders", 0, 4)},
		{"one that has offsets only", []int16{0, 5}, describeGroups("h")},
		{"one that has offsets only", []int16{2}, deleteGroups("h")},
	}}
}

// joinGroup returns a JoinGroup that subscribes to the topic orders with the given protocols.
func joinGroup(group, member, kind string, protocols ...string) *kmsg.JoinGroupRequest {
	r := kmsg.NewPtrJoinGroupRequest()
	r.Group, r.MemberID, r.ProtocolType, r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = group, member, kind, 60_000, 1000
	reads := kmsg.ConsumerMemberMetadata{Topics: []string{"orders"}}
	for _, name := range protocols {
		r.Protocols = append(r.Protocols, kmsg.JoinGroupRequestProtocol{Name: name, Metadata: reads.AppendTo(nil)})
	}
	return r
}

func joinTimes(r *kmsg.JoinGroupRequest, session int32) *kmsg.JoinGroupRequest {
	r.SessionTimeoutMillis = session
	return r
}

func heartbeat(group, member string, generation int32) *kmsg.HeartbeatRequest {
	return &kmsg.HeartbeatRequest{Group: group, MemberID: member, Generation: generation}
}

// syncGroup assigns something to the member itself.
func syncGroup(group, member string, generation int32, protocol string) *kmsg.SyncGroupRequest {
	return &kmsg.SyncGroupRequest{
		Group: group, MemberID: member, Generation: generation, ProtocolType: new("consumer"), Protocol: &protocol,
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: member, MemberAssignment: []byte("all")}},
	}
}

func leaveGroup(group, member string) *kmsg.LeaveGroupRequest {
	return &kmsg.LeaveGroupRequest{Group: group, MemberID: member, Members: []kmsg.LeaveGroupRequestMember{{MemberID: member}}}
}

func describeGroups(groups ...string) *kmsg.DescribeGroupsRequest {
	return &kmsg.DescribeGroupsRequest{Groups: groups, IncludeAuthorizedOperations: true}
}

func listGroups(states ...string) *kmsg.ListGroupsRequest {
	return &kmsg.ListGroupsRequest{StatesFilter: states}
}

func deleteGroups(groups ...string) *kmsg.DeleteGroupsRequest {
	return &kmsg.DeleteGroupsRequest{Groups: groups}
}

func deleteOffsets(group, topic string, partition int32) *kmsg.OffsetDeleteRequest {
	return &kmsg.OffsetDeleteRequest{Group: group, Topics: []kmsg.OffsetDeleteRequestTopic{
		{Topic: topic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: partition}}},
	}}
}

func commitOffsets(group, member string, generation int32, topic string, partition int32, offset int64) *kmsg.OffsetCommitRequest {
	r, p := kmsg.NewPtrOffsetCommitRequest(), kmsg.NewOffsetCommitRequestTopicPartition()
	p.Partition, p.Offset, p.Metadata = partition, offset, new("words")
	r.Group, r.MemberID, r.Generation = group, member, generation
	r.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{p}}}
	return r
}

func withWords(r *kmsg.OffsetCommitRequest, letters int) *kmsg.OffsetCommitRequest {
	r.Topics[0].Partitions[0].Metadata = new(strings.Repeat("w", letters))
	return r
}

func fetchOffsets(group, topic string, partition int32) *kmsg.OffsetFetchRequest {
	r := allOffsets(group)
	r.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: []int32{partition}}}
	r.Groups[0].Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: topic, Partitions: []int32{partition}}}
	return r
}

func allOffsets(groups ...string) *kmsg.OffsetFetchRequest {
	r := kmsg.NewPtrOffsetFetchRequest()
	r.Group = groups[0]
	for _, name := range groups {
		g := kmsg.NewOffsetFetchRequestGroup()
		g.Group = name
		r.Groups = append(r.Groups, g)
	}
	return r
}
