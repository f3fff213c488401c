package answers

import "github.com/twmb/franz-go/pkg/kmsg"

type subtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology

// streamsGroupsScene covers the lifecycle of a streams group, invalid topologies, and conflicts with other groups.
func streamsGroupsScene() scene {
	both, v1 := span(0, 1), []int16{1}
	counting := func() []subtopology {
		return []subtopology{
			{SubtopologyID: "0", SourceTopics: []string{"lines"}, RepartitionSinkTopics: []string{"words"}},
			{
				SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "words"}},
				StateChangelogTopics: []kmsg.TopicInfo{{Topic: "counts", Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}}},
			},
		}
	}
	type request = kmsg.StreamsGroupHeartbeatRequest
	join := func(edit func(*request, []subtopology)) *request {
		r := streamsJoin("app", counting()...)
		edit(r, r.Topology.Subtopologies)
		return r
	}
	reading := func(group string, topics ...string) *request {
		s := subtopology{SubtopologyID: "0", SourceTopics: topics}
		if len(topics) > 1 {
			s.CopartitionGroups = []kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup{{SourceTopics: []int16{0, 1}}}
		}
		return streamsJoin(group, s)
	}
	describe := func(group string) *kmsg.StreamsGroupDescribeRequest {
		return &kmsg.StreamsGroupDescribeRequest{Groups: []string{group}, IncludeAuthorizedOperations: true, IncludeTopologyDescription: true}
	}
	undelayed := func(group string) *kmsg.IncrementalAlterConfigsRequest {
		return changeConfigs(false, kmsg.ConfigResourceTypeGroupConfig, group,
			change(kmsg.IncrementalAlterConfigOpSet, "streams.initial.rebalance.delay.ms", "0"),
			change(kmsg.IncrementalAlterConfigOpSet, "streams.assignment.interval.ms", "0"))
	}
	consumer := steadyHeartbeat("app", "c", 0)
	consumer.RebalanceTimeoutMillis, consumer.SubscribedTopicNames = 1000, []string{"lines"}
	consumer.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	failing, partly, withTopology := streamsBeat("app", "m", theEpoch), streamsBeat("app", "m", 1), streamsJoin("app", counting()...)
	failing.ShutdownApplication, partly.ActiveTasks, withTopology.MemberEpoch = true, []kmsg.TaskIDs{}, 1
	topics := []topic{{name: "lines", partitions: 2}, {name: "words", partitions: 2}, {name: "counts", partitions: 2}, {name: "one", partitions: 1}}
	return scene{name: "streams-groups", begin: (*broker).coordinate, topics: topics, requests: []sceneRequest{
		{"without a group", both, streamsJoin("", counting()...)},
		{"without a member", v1, join(func(r *request, _ []subtopology) { r.MemberID = "" })},
		{"with an empty rack", v1, join(func(r *request, _ []subtopology) { r.RackID = new("") })},
		{"without a rebalance timeout", v1, join(func(r *request, _ []subtopology) { r.RebalanceTimeoutMillis = -1 })},
		{"without a topology", v1, join(func(r *request, _ []subtopology) { r.Topology = nil })},
		{"joining with tasks", v1, join(func(r *request, _ []subtopology) { r.ActiveTasks = []kmsg.TaskIDs{{SubtopologyID: "0"}} })},
		{"with a pattern", v1, join(func(_ *request, s []subtopology) { s[0].SourceTopicRegex = []string{"l.*"} })},
		{"with an invalid topic name", v1, reading("app", "no spaces")},
		{"with an internal topic", v1, reading("app", "__consumer_offsets")},
		{"with a changelog's partition count", v1, join(func(_ *request, s []subtopology) { s[1].StateChangelogTopics[0].NumPartitions = 2 })},
		{"with an unwritten repartition topic", v1, join(func(_ *request, s []subtopology) { s[0].RepartitionSinkTopics = nil })},
		{"with one list of tasks", v1, partly},
		{"with a topology after the join", v1, withTopology},
		{"with epoch -2", v1, streamsBeat("app", "m", -2)},
		{"with epoch -3", v1, streamsBeat("app", "m", -3)},
		{"of a missing group", v1, streamsBeat("app", "m", 3)},
		{"leaving a missing group", v1, streamsBeat("app", "m", -1)},
		{"a missing group", both, describe("app")},
		{"without a group", v1, describe("")},

		{"of a streams group", v1, undelayed("app")},
		{"before a streams group has members", []int16{9}, commitOffsets("app", "", -1, "lines", 0, 1)},
		{"a group with only offsets", v1, describe("app")},
		{"joining", v1, streamsJoin("app", counting()...)},
		{"without news", both, streamsBeat("app", "m", theEpoch)},
		{"with a future epoch", v1, streamsBeat("app", "m", 99)},
		{"of a stranger", v1, streamsBeat("app", "nobody", 1)},
		{"of a stranger who leaves", v1, streamsBeat("app", "nobody", -1)},
		{"with another topology", v1, reading("app", "lines")},
		{"a group with a member", both, describe("app")},
		{"streams groups", []int16{5}, &kmsg.ListGroupsRequest{TypesFilter: []string{"streams"}}},
		{"a streams group", []int16{5, 6}, describeGroups("app")},
		{"a streams group", v1, &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"app"}}},
		{"of a streams group", v1, consumer},
		{"of a streams group", v1, shareBeat("app", "s", 0, "lines")},
		{"a streams group", []int16{9}, joinGroup("app", "", "consumer", "mine")},
		{"of a streams group", []int16{4}, heartbeat("app", "m", 1)},
		{"by a thread", []int16{9}, commitOffsets("app", "m", theEpoch, "lines", 0, 2)},
		{"by a thread with a future epoch", []int16{9}, commitOffsets("app", "m", 99, "lines", 0, 2)},
		{"by a stranger to a streams group", []int16{9}, commitOffsets("app", "", -1, "lines", 0, 2)},
		{"of a streams group", []int16{9}, fetchOffsets("app", "lines", 0)},
		{"of a source topic", []int16{0}, deleteOffsets("app", "lines", 0)},
		{"of a changelog", []int16{0}, deleteOffsets("app", "counts", 0)},
		{"a streams group with a member", []int16{2}, deleteGroups("app")},
		{"asking for a shutdown", v1, failing},
		{"leaving", v1, streamsBeat("app", "m", -1)},
		{"an empty group", v1, describe("app")},
		{"an empty streams group", []int16{2}, deleteGroups("app")},

		{"of another streams group", v1, undelayed("late")},
		{"with a missing source", v1, reading("late", "missing")},
		{"a group with a missing source", v1, describe("late")},
		{"leaving a group that is not ready", v1, streamsBeat("late", "m", -1)},
		{"a streams group that was not ready", []int16{2}, deleteGroups("late")},
		{"with sources that are not copartitioned", v1, reading("late", "lines", "one")},
		{"leaving a group with such sources", v1, streamsBeat("late", "m", -1)},
		{"a streams group with such sources", []int16{2}, deleteGroups("late")},
	}}
}

func streamsBeat(group, member string, epoch int32) *kmsg.StreamsGroupHeartbeatRequest {
	r := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	r.Group, r.MemberID, r.MemberEpoch, r.EndpointInformationEpoch = group, member, epoch, -1
	return r
}

// streamsJoin returns the first heartbeat of member m. Only an application that can run gets an endpoint,
// because Kafka fails otherwise.
func streamsJoin(group string, subtopologies ...subtopology) *kmsg.StreamsGroupHeartbeatRequest {
	r := streamsBeat(group, "m", 0)
	r.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: subtopologies}
	r.RebalanceTimeoutMillis, r.ProcessID = 1000, new("p")
	r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	if len(subtopologies) > 1 {
		r.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: "queries", Port: 80}
		r.TaskOffsets = []kmsg.TaskOffset{{SubtopologyID: "1", Partition: 1, Offset: 7}}
	}
	return r
}
