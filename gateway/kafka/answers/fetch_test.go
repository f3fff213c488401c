package answers

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/batch"
)

// written returns the topic that is read: five records in three batches, with timestamps that are
// not in order.
func written() topic {
	return topic{name: "orders", partitions: 2, settings: kept, records: [][]byte{
		records("a", "b"), packed(batch.Zstd, "c", "d"), recordsAt(firstTimestamp+500, "e"),
	}}
}

func fetchScene() scene {
	const all = 1 << 20
	return scene{name: "fetch", topics: []topic{written()}, requests: []sceneRequest{
		{"everything", span(4, 18), fetch(0, all, "orders", from(0, 0, all))},
		{"from the middle of a batch", span(4, 18), fetch(0, all, "orders", from(0, 3, all))},
		{"at the end", span(4, 18), fetch(0, all, "orders", from(0, 5, all))},
		{"beyond the end", span(4, 18), fetch(0, all, "orders", from(0, 6, all))},
		{"below 0", span(4, 18), fetch(0, all, "orders", from(0, -1, all))},
		{"what is committed", span(4, 18), committed(fetch(0, all, "orders", from(0, 0, all)))},
		{"one byte of a partition", []int16{4, 12}, fetch(0, all, "orders", from(0, 0, 1))},
		{"one byte of all", []int16{4, 12}, fetch(0, 1, "orders", from(0, 0, all))},
		{"no bytes", []int16{4, 12}, fetch(0, 0, "orders", from(0, 0, all))},
		{"a batch and a half", []int16{4, 12}, fetch(0, all, "orders", from(0, 0, 100))},
		{"of an empty partition", []int16{4, 12}, fetch(0, all, "orders", from(1, 0, all))},
		{"of two partitions", []int16{4, 12}, fetch(0, all, "orders", from(0, 4, all), from(1, 0, all))},
		{"of a topic that is not there", span(4, 18), fetch(0, all, "nowhere", from(0, 0, all))},
		{"of a partition that is not there", span(4, 18), fetch(0, all, "orders", from(2, 0, all))},
		{"of a partition below 0", []int16{12}, fetch(0, all, "orders", from(-1, 0, all))},
		{"of no topics", span(4, 18), nothingFetched()},
		{"of a partition twice", []int16{12}, fetch(0, all, "orders", from(0, 0, all), from(0, 4, all))},
		{"for an older leader", span(9, 18), fetch(0, all, "orders", ledBy(from(0, 0, all), 0))},
		{"with a future leader epoch", span(9, 18), fetch(0, all, "orders", ledBy(from(0, 0, all), 1000))},
		{"after a future leader epoch", span(12, 18), fetch(0, all, "orders", lastRead(from(0, 2, all), 1000))},
		{"begins a session", span(7, 18), inSession(fetch(0, all, "orders", from(0, 4, all)), 0, 0)},
		{"of a session that is not there", span(7, 18), inSession(fetch(0, all, "orders", from(0, 4, all)), 77, 1)},
		{"ends a session that is not there", []int16{12}, inSession(fetch(0, all, "orders", from(0, 4, all)), 77, -1)},
		{"waits a little", []int16{12}, fetch(10, all, "orders", from(0, 5, all))},
	}}
}

// fetch returns a fetch that waits for up to the given milliseconds.
func fetch(wait, maxBytes int32, topic string, partitions ...kmsg.FetchRequestTopicPartition) *kmsg.FetchRequest {
	r := kmsg.NewPtrFetchRequest()
	r.MaxWaitMillis, r.MinBytes, r.MaxBytes = wait, 1, maxBytes
	r.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: partitions}}
	return r
}

func from(partition int32, offset int64, maxBytes int32) kmsg.FetchRequestTopicPartition {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, offset, maxBytes
	return p
}

func ledBy(p kmsg.FetchRequestTopicPartition, epoch int32) kmsg.FetchRequestTopicPartition {
	p.CurrentLeaderEpoch = epoch
	return p
}

func lastRead(p kmsg.FetchRequestTopicPartition, epoch int32) kmsg.FetchRequestTopicPartition {
	p.LastFetchedEpoch = epoch
	return p
}

func committed(r *kmsg.FetchRequest) *kmsg.FetchRequest {
	r.IsolationLevel = 1
	return r
}

func inSession(r *kmsg.FetchRequest, id, epoch int32) *kmsg.FetchRequest {
	r.SessionID, r.SessionEpoch = id, epoch
	return r
}

func nothingFetched() *kmsg.FetchRequest {
	r := fetch(0, 1<<20, "")
	r.Topics = nil
	return r
}
