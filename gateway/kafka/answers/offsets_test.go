package answers

import "github.com/twmb/franz-go/pkg/kmsg"

func offsetsScene() scene {
	return scene{name: "offsets", topics: []topic{written()}, requests: []sceneRequest{
		{"the end", span(1, 11), listOffsets("orders", at(0, -1))},
		{"the beginning", span(1, 11), listOffsets("orders", at(0, -2))},
		{"the newest record", span(1, 11), listOffsets("orders", at(0, -3))},
		{"the beginning on this broker's disk", span(1, 11), listOffsets("orders", at(0, -4))},
		{"the end of what lies elsewhere", span(1, 11), listOffsets("orders", at(0, -5))},
		{"the first offset not yet uploaded", span(8, 11), listOffsets("orders", at(0, -6))},
		{"a time that means nothing", span(1, 11), listOffsets("orders", at(0, -99))},
		{"the time of the first record", span(1, 11), listOffsets("orders", at(0, int64(firstTimestamp)))},
		{"a time between records", span(1, 11), listOffsets("orders", at(0, int64(firstTimestamp)+1))},
		{"a time within a packed batch", span(1, 11), listOffsets("orders", at(0, int64(firstTimestamp)+1000))},
		{"before all records", span(1, 11), listOffsets("orders", at(0, 0))},
		{"behind all records", span(1, 11), listOffsets("orders", at(0, int64(firstTimestamp)+9000))},
		{"the end of an empty partition", span(1, 11), listOffsets("orders", at(1, -1))},
		{"the newest record of an empty partition", span(7, 11), listOffsets("orders", at(1, -3))},
		{"a time in an empty partition", span(1, 11), listOffsets("orders", at(1, 0))},
		{"what is committed", span(2, 11), committedOffsets(listOffsets("orders", at(0, -1)))},
		{"of two partitions", span(1, 11), listOffsets("orders", at(0, -1), at(1, -1))},
		{"of a partition twice", span(1, 11), listOffsets("orders", at(0, -1), at(0, -2))},
		{"of a partition that is not there", span(1, 11), listOffsets("orders", at(2, -1))},
		{"of a topic that is not there", span(1, 11), listOffsets("nowhere", at(0, -1))},
		{"of nothing", span(1, 11), listOffsets("orders")},
		{"with a future leader epoch", span(4, 11), listOffsets("orders", withLeaderEpoch(at(0, -1), 1000))},

		{"of a partition", span(0, 5), logDirs("orders", 0)},
		{"of a partition that is not there", span(0, 5), logDirs("orders", 7)},
		{"of a topic that is not there", span(0, 5), logDirs("nowhere", 0)},
		{"of no topics", span(0, 5), &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{}}},
	}}
}

func deleteRecordsScene() scene {
	return scene{name: "delete-records", topics: []topic{written()}, requests: []sceneRequest{
		{"beyond the end", span(0, 2), deleteRecords("orders", before(0, 6))},
		{"below -1", span(0, 2), deleteRecords("orders", before(0, -2))},
		{"none", span(0, 2), deleteRecords("orders", before(0, 0))},
		{"one", span(0, 2), deleteRecords("orders", before(0, 1))},
		{"fewer than are gone", span(0, 2), deleteRecords("orders", before(0, 0))},
		{"deleted records", span(4, 18), fetch(0, 1<<20, "orders", from(0, 0, 1<<20))},
		{"what is left", []int16{4, 12}, fetch(0, 1<<20, "orders", from(0, 1, 1<<20))},
		{"the beginning", []int16{1, 8}, listOffsets("orders", at(0, -2))},
		{"the oldest time", []int16{1, 8}, listOffsets("orders", at(0, 0))},
		{"everything", span(0, 2), deleteRecords("orders", before(0, -1))},
		{"after everything", []int16{1, 8}, listOffsets("orders", at(0, -2))},
		{"the oldest time after everything", []int16{1, 8}, listOffsets("orders", at(0, 0))},
		{"of an empty partition", span(0, 2), deleteRecords("orders", before(1, -1))},
		{"of a partition that is not there", span(0, 2), deleteRecords("orders", before(2, 0))},
		{"of a topic that is not there", span(0, 2), deleteRecords("nowhere", before(0, 0))},
		{"of a partition twice", span(0, 2), deleteRecords("orders", before(1, 0), before(1, 0))},
		{"of nothing", span(0, 2), deleteRecords("orders")},
	}}
}

func listOffsets(topic string, partitions ...kmsg.ListOffsetsRequestTopicPartition) *kmsg.ListOffsetsRequest {
	r := kmsg.NewPtrListOffsetsRequest()
	r.ReplicaID, r.Topics = -1, []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: partitions}}
	return r
}

func at(partition int32, time int64) kmsg.ListOffsetsRequestTopicPartition {
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp = partition, time
	return p
}

func withLeaderEpoch(p kmsg.ListOffsetsRequestTopicPartition, epoch int32) kmsg.ListOffsetsRequestTopicPartition {
	p.CurrentLeaderEpoch = epoch
	return p
}

func committedOffsets(r *kmsg.ListOffsetsRequest) *kmsg.ListOffsetsRequest {
	r.IsolationLevel = 1
	return r
}

func logDirs(topic string, partitions ...int32) *kmsg.DescribeLogDirsRequest {
	return &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: topic, Partitions: partitions}}}
}

func deleteRecords(topic string, partitions ...kmsg.DeleteRecordsRequestTopicPartition) *kmsg.DeleteRecordsRequest {
	r := kmsg.NewPtrDeleteRecordsRequest()
	r.TimeoutMillis, r.Topics = 30_000, []kmsg.DeleteRecordsRequestTopic{{Topic: topic, Partitions: partitions}}
	return r
}

func before(partition int32, offset int64) kmsg.DeleteRecordsRequestTopicPartition {
	return kmsg.DeleteRecordsRequestTopicPartition{Partition: partition, Offset: offset}
}
