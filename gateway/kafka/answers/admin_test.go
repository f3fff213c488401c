package answers

import "github.com/twmb/franz-go/pkg/kmsg"

// adminScene has the requests of Kafka's admin tools that no other scene covers.
func adminScene() scene {
	const metadataLog = "__cluster_metadata"
	v0 := []int16{0}
	orders := topic{name: "orders", partitions: 3, settings: kept, records: [][]byte{numbered(7000, 2, 0, "a", "b")}}
	return scene{name: "admin", topics: []topic{orders, {name: "pets", partitions: 1}}, requests: []sceneRequest{
		{"the preferred leader", span(0, 2), electLeaders(0, "orders", 0)},
		{"an unclean election", span(1, 2), electLeaders(1, "orders", 0)},
		{"an unknown election type", span(1, 2), electLeaders(9, "orders", 0)},
		{"an unknown partition", span(0, 2), electLeaders(0, "orders", 7)},
		{"an unknown topic", span(0, 2), electLeaders(0, "nowhere", 0)},
		{"all partitions", span(0, 2), kmsg.NewPtrElectLeadersRequest()},

		{"the metadata log", span(0, 2), describeQuorum(metadataLog, 0)},
		{"an unknown partition", span(0, 2), describeQuorum(metadataLog, 1)},
		{"another topic", span(0, 2), describeQuorum("orders", 0)},

		{"an unknown feature", span(0, 2), updateFeature("colour", 1)},
		{"a feature at its level", span(0, 2), updateFeature("group.version", 1)},
		{"a level that is too high", span(0, 2), updateFeature("group.version", 99)},

		{"a partition with a producer", v0, describeProducers("orders", 0)},
		{"a partition without producers", v0, describeProducers("orders", 1)},
		{"an unknown partition", v0, describeProducers("orders", 7)},
		{"an unknown topic", v0, describeProducers("nowhere", 0)},
		{"an invalid name", v0, describeProducers("not a name", 0)},

		{"all topics", v0, describePartitions(2000, "", 0)},
		{"two topics", v0, describePartitions(2000, "", 0, "pets", "orders")},
		{"the first page", v0, describePartitions(2, "", 0)},
		{"a page that ends with a topic", v0, describePartitions(3, "", 0)},
		{"the second page", v0, describePartitions(2, "orders", 2)},
		{"a cursor outside the topics", v0, describePartitions(2, "pets", 0, "orders")},
		{"a negative cursor", v0, describePartitions(2, "orders", -1, "orders")},
		{"an unknown topic", v0, describePartitions(2000, "", 0, "nowhere")},
		{"an invalid name", v0, describePartitions(2000, "", 0, "not a name")},

		{"all", span(0, 1), listConfigResources()},
		{"topics", []int16{1}, listConfigResources(int8(ofTopic))},
		{"brokers", []int16{1}, listConfigResources(int8(ofBroker))},
		{"an unknown type", []int16{1}, listConfigResources(99)},

		{"an unknown directory", span(0, 2), alterLogDirs("/nowhere", "orders", 0)},
		{"an unknown topic", span(1, 2), alterLogDirs("/nowhere", "nowhere", 0)},

		{"a future epoch", span(0, 4), endOfEpoch("orders", 0, -1, 1000)},
		{"no epoch", span(2, 4), endOfEpoch("orders", 0, -1, -1)},
		{"a future leader", span(2, 4), endOfEpoch("orders", 0, 1000, 0)},
		{"an unknown partition", span(2, 4), endOfEpoch("orders", 7, -1, 0)},
		{"an unknown topic", span(2, 4), endOfEpoch("nowhere", 0, -1, 0)},
	}}
}

func electLeaders(electionType int8, topic string, partition int32) *kmsg.ElectLeadersRequest {
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType = electionType
	req.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: topic, Partitions: []int32{partition}}}
	return req
}

func describeQuorum(topic string, partition int32) *kmsg.DescribeQuorumRequest {
	return &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{
		{Topic: topic, Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{Partition: partition}}},
	}}
}

func updateFeature(name string, level int16) *kmsg.UpdateFeaturesRequest {
	const upgrade = 1
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: name, MaxVersionLevel: level, UpgradeType: upgrade}}
	return req
}

func describeProducers(topic string, partition int32) *kmsg.DescribeProducersRequest {
	return &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{
		{Topic: topic, Partitions: []int32{partition}},
	}}
}

// describePartitions requests up to limit partitions, from a cursor on unless cursorTopic is empty.
func describePartitions(limit int32, cursorTopic string, cursor int32, topics ...string) kmsg.Request {
	req := &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: limit}
	if cursorTopic != "" {
		req.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: cursorTopic, Partition: cursor}
	}
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
	}
	return req
}

func listConfigResources(types ...int8) *kmsg.ListConfigResourcesRequest {
	return &kmsg.ListConfigResourcesRequest{ResourceTypes: types}
}

func alterLogDirs(dir, topic string, partition int32) *kmsg.AlterReplicaLogDirsRequest {
	return &kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
		{Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: topic, Partitions: []int32{partition}}}},
	}}
}

func endOfEpoch(topic string, partition, currentEpoch, epoch int32) *kmsg.OffsetForLeaderEpochRequest {
	p := kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: partition, CurrentLeaderEpoch: currentEpoch, LeaderEpoch: epoch}
	return &kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
		{Topic: topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{p}},
	}}
}
