package answers

import "github.com/twmb/franz-go/pkg/kmsg"

// shareGroupsScene covers the lifecycle of a share group, and its conflicts with consumer groups.
func shareGroupsScene() scene {
	v0, v1 := []int16{0}, []int16{1}
	join := func(group, member string) *kmsg.ShareGroupHeartbeatRequest {
		return shareBeat(group, member, 0, "jobs")
	}
	inRack := func(rack string) *kmsg.ShareGroupHeartbeatRequest {
		r := join("s", "m")
		r.RackID = &rack
		return r
	}
	describe := func(group string) *kmsg.ShareGroupDescribeRequest {
		return &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{group}, IncludeAuthorizedOperations: true}
	}
	consumer := steadyHeartbeat("s", "c", 0)
	consumer.RebalanceTimeoutMillis, consumer.SubscribedTopicNames = 1000, []string{"jobs"}
	consumer.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	listShare := &kmsg.ListGroupsRequest{TypesFilter: []string{"share"}}
	deadLetters := func(topic string) *kmsg.IncrementalAlterConfigsRequest {
		return changeConfigs(true, kmsg.ConfigResourceTypeGroupConfig, "s",
			change(kmsg.IncrementalAlterConfigOpSet, "errors.deadletterqueue.topic.name", topic))
	}
	setting := func(name, value string) *kmsg.IncrementalAlterConfigsRequest {
		return changeConfigs(true, kmsg.ConfigResourceTypeGroupConfig, "s", change(kmsg.IncrementalAlterConfigOpSet, name, value))
	}
	topics := []topic{{name: "jobs", partitions: 2, records: [][]byte{records("a", "b", "c")}}, {name: "other", partitions: 1}}
	return scene{name: "share-groups", begin: (*broker).coordinate, topics: topics, requests: []sceneRequest{
		{"without a group", v1, join("", "m")},
		{"without a member", v1, join("s", "")},
		{"without topics", v1, shareBeat("s", "m", 0)},
		{"with an empty rack", v1, inRack("")},
		{"with epoch -2", v1, shareBeat("s", "m", -2)},
		{"of a missing group", v1, shareBeat("s", "m", 3)},
		{"leaving a missing group", v1, shareBeat("s", "m", -1)},
		{"a missing group", v1, describe("s")},
		{"without a group", v1, describe("")},
		{"all of a missing group", span(0, 1), shareOffsets("s", "")},
		{"a topic of a missing group", span(0, 1), shareOffsets("s", "jobs", 0)},
		{"without a group", v1, shareOffsets("", "")},
		{"of a missing group", v0, deleteShareOffsets("s", "jobs")},
		{"without a group", v0, deleteShareOffsets("", "jobs")},
		{"without a group", v0, resetShare("", "jobs", 0, 1)},
		{"of a share partition", []int16{6}, findCoordinator(2, "s")},

		{"to create a consumer group", []int16{9}, commitOffsets("plain", "", -1, "jobs", 0, 1)},
		{"of a consumer group", v1, join("plain", "m")},
		{"a consumer group", v1, describe("plain")},
		{"of a consumer group", v1, shareOffsets("plain", "")},
		{"of a consumer group", v0, resetShare("plain", "jobs", 0, 1)},
		{"of a consumer group", v0, deleteShareOffsets("plain", "jobs")},
		{"the consumer group", []int16{2}, deleteGroups("plain")},

		{"creating the group", v0, resetShare("s", "jobs", 0, 1)},
		{"a missing topic", v0, resetShare("s", "missing", 0, 1)},
		{"a missing partition", v0, resetShare("s", "jobs", 7, 1)},
		{"the other partition", v0, resetShare("s", "jobs", 1, 0)},
		{"all after a reset", span(0, 1), shareOffsets("s", "")},
		{"a topic that the group does not read", v1, shareOffsets("s", "other", 0)},
		{"a missing topic", v1, shareOffsets("s", "missing", 0)},
		{"a missing partition", v1, shareOffsets("s", "jobs", 7)},
		{"a group without members", v1, describe("s")},
		{"share groups without members", []int16{5}, listShare},
		{"an empty share group", []int16{9}, joinGroup("s", "", "consumer", "mine")},
		{"to an empty share group", []int16{8, 9}, commitOffsets("s", "", -1, "jobs", 0, 1)},

		{"joining", v1, inRack("r")},
		{"with the subscription again", v1, shareBeat("s", "m", theEpoch, "jobs")},
		{"without news", v1, shareBeat("s", "m", theEpoch)},
		{"with a future epoch", v1, shareBeat("s", "m", 99)},
		{"of a stranger", v1, shareBeat("s", "nobody", 1)},
		{"of a stranger who leaves", v1, shareBeat("s", "nobody", -1)},
		{"a group with a member", v1, describe("s")},
		{"share groups with a member", []int16{5}, listShare},
		{"a share group", []int16{5, 6}, describeGroups("s")},
		{"a share group", v1, &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"s"}}},
		{"of a share group", v1, consumer},
		{"of a share group", []int16{4}, heartbeat("s", "m", 1)},
		{"a share group", []int16{5}, leaveGroup("s", "m")},
		{"of a share group", []int16{9}, fetchOffsets("s", "jobs", 0)},
		{"of a share group", v0, deleteOffsets("s", "jobs", 0)},
		{"of a group with a member", v0, resetShare("s", "jobs", 0, 0)},
		{"of a group with a member", v0, deleteShareOffsets("s", "jobs")},
		{"a share group with a member", []int16{2}, deleteGroups("s")},
		{"leaving", v1, shareBeat("s", "m", -1)},

		{"an internal dead-letter topic", v1, deadLetters("__consumer_offsets")},
		{"a missing dead-letter topic", v1, deadLetters("dlq.missing")},
		{"a dead-letter topic that is not enabled", v1, deadLetters("other")},
		{"a start by duration", v1, setting("share.auto.offset.reset", "by_duration:PT1H")},
		{"a start by an invalid duration", v1, setting("share.auto.offset.reset", "by_duration:P1W")},
		{"a delivery limit of 0", v1, setting("share.delivery.count.limit", "0")},
		{"a long lock", v1, setting("share.record.lock.duration.ms", "3600000")},

		{"a topic that the group does not read", v0, deleteShareOffsets("s", "other")},
		{"a missing topic", v0, deleteShareOffsets("s", "missing")},
		{"no topic", v0, deleteShareOffsets("s")},
		{"all before the deletion", v1, shareOffsets("s", "")},
		{"the group's topic", v0, deleteShareOffsets("s", "jobs")},
		{"all after the deletion", v1, shareOffsets("s", "")},
		{"an empty share group", []int16{2}, deleteGroups("s")},
		{"a deleted group", v1, describe("s")},
	}}
}

// shareBeat returns a heartbeat. Without topics, the subscription is unchanged.
func shareBeat(group, member string, epoch int32, topics ...string) *kmsg.ShareGroupHeartbeatRequest {
	return &kmsg.ShareGroupHeartbeatRequest{GroupID: group, MemberID: member, MemberEpoch: epoch, SubscribedTopicNames: topics}
}

// shareOffsets asks for a group's offsets in a topic, or in all topics if that is empty.
func shareOffsets(group, topic string, partitions ...int32) *kmsg.DescribeShareGroupOffsetsRequest {
	g := kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: group}
	if topic != "" {
		g.Topics = []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: topic, Partitions: partitions}}
	}
	return &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{g}}
}

func resetShare(group, topic string, partition int32, offset int64) *kmsg.AlterShareGroupOffsetsRequest {
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic: topic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: partition, StartOffset: offset}},
	}}}
}

func deleteShareOffsets(group string, topics ...string) *kmsg.DeleteShareGroupOffsetsRequest {
	r := &kmsg.DeleteShareGroupOffsetsRequest{GroupID: group}
	for _, t := range topics {
		r.Topics = append(r.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: t})
	}
	return r
}
