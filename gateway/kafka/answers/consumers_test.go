package answers

import "github.com/twmb/franz-go/pkg/kmsg"

// theEpoch is replaced in requests by the member's current epoch, which each broker chooses itself.
const theEpoch = -1000

// consumersScene covers the lifecycle of a group of Kafka's newer protocol.
func consumersScene() scene {
	reads := func(member string, epoch int32) *kmsg.ConsumerGroupHeartbeatRequest {
		r := steadyHeartbeat("c", member, epoch)
		r.RebalanceTimeoutMillis, r.SubscribedTopicNames, r.Topics = 1000, []string{"orders"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		return r
	}
	nameless, strange, pattern := reads("m", 0), reads("m", 0), reads("m", 0)
	nameless.Group = ""
	strange.ServerAssignor = new("mine")
	pattern.SubscribedTopicRegex = new("(")
	describe := func(group string) *kmsg.ConsumerGroupDescribeRequest {
		return &kmsg.ConsumerGroupDescribeRequest{Groups: []string{group}, IncludeAuthorizedOperations: true}
	}
	return scene{name: "consumers", begin: (*broker).coordinate, topics: []topic{{name: "orders", partitions: 2}}, requests: []sceneRequest{
		{"without a name", []int16{1}, nameless},
		{"with an assignor that there is not", []int16{1}, strange},
		{"with a pattern that is none", []int16{1}, pattern},
		{"of a group that is not there", []int16{1}, steadyHeartbeat("c", "m", 3)},
		{"a group that is not there", span(0, 1), describe("c")},

		{"for the first time", []int16{1}, reads("m", 0)},
		{"of a member", span(0, 1), steadyHeartbeat("c", "m", theEpoch)},
		{"of an epoch to come", []int16{1}, steadyHeartbeat("c", "m", 9)},
		{"of a stranger", []int16{1}, steadyHeartbeat("c", "nobody", 1)},
		{"one with a member", span(0, 1), describe("c")},
		{"by the member", []int16{9}, commitOffsets("c", "m", theEpoch, "orders", 0, 3)},
		{"in an epoch to come", []int16{9}, commitOffsets("c", "m", 9, "orders", 0, 3)},
		{"a group that has such members", []int16{9}, joinGroup("c", "", "consumer", "mine")},

		{"that leaves", []int16{1}, steadyHeartbeat("c", "m", -1)},
		{"an empty one", span(0, 1), describe("c")},
		{"an empty one", []int16{2}, deleteGroups("c")},
	}}
}

// steadyHeartbeat returns the heartbeat of a member with no changes.
func steadyHeartbeat(group, member string, epoch int32) *kmsg.ConsumerGroupHeartbeatRequest {
	r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	r.Group, r.MemberID, r.MemberEpoch, r.RebalanceTimeoutMillis = group, member, epoch, -1
	return r
}
