package answers

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

func produceScene() scene {
	one, taken := records("a"), int32(0)
	minus2 := []byte{255, 255, 255, 255, 255, 255, 255, 254}
	// apart sends a batch to a partition of its own, so that offsets do not depend on which of the
	// earlier unusual batches were accepted.
	apart := func(batch []byte) kmsg.ProduceRequestTopicPartition {
		taken++
		return to(taken-1, batch)
	}
	return scene{name: "produce", topics: []topic{
		{name: "odd", partitions: 30, settings: kept},
		{name: "orders", partitions: 2, settings: kept}, {name: "small", partitions: 1, settings: []string{"max.message.bytes", "1024", "retention.ms", "-1"}},
		{name: "stamped", partitions: 1, settings: []string{"message.timestamp.type", "LogAppendTime"}},
	}, requests: []sceneRequest{
		{"a batch", span(0, 13), produce(-1, "orders", to(0, one))},
		{"to the leader only", []int16{3, 11}, produce(1, "orders", to(0, one))},
		{"without an answer", []int16{3, 11}, produce(0, "orders", to(0, one))},
		{"without an answer, to a topic that is not there", []int16{3, 11}, produce(0, "nowhere", to(0, one))},
		{"with acks that there are not", span(3, 13), produce(2, "orders", to(0, one))},
		{"with acks below -1", []int16{11}, produce(-2, "orders", to(0, one))},
		{"to two partitions", span(8, 13), produce(-1, "orders", to(0, records("a", "b")), to(1, one))},
		{"to a topic that is not there", span(3, 13), produce(-1, "nowhere", to(0, one))},
		{"to a partition that is not there", span(3, 13), produce(-1, "orders", to(2, one))},
		{"to a partition below 0", []int16{11}, produce(-1, "orders", to(-1, one))},
		{"to two partitions, one of which is not there", []int16{11}, produce(-1, "orders", to(0, one), to(7, one))},
		{"to no topics", span(3, 13), &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 5000}},
		{"to no partitions", []int16{11}, produce(-1, "orders")},
		{"packed by gzip", []int16{3, 11}, produce(-1, "orders", to(0, packed(batch.Gzip, "a", "b")))},
		{"packed by snappy", []int16{3, 11}, produce(-1, "orders", to(0, packed(batch.Snappy, "a", "b")))},
		{"packed by lz4", []int16{3, 11}, produce(-1, "orders", to(0, packed(batch.LZ4, "a", "b")))},
		{"zstd in an old version", []int16{6}, produce(-1, "odd", apart(packed(batch.Zstd, "a", "b")))},
		{"packed by zstd", []int16{7, 11}, produce(-1, "odd", apart(packed(batch.Zstd, "a", "b")))},
		{"with an unknown codec", []int16{11}, produce(-1, "odd", apart(patched(one, atAttributes, 0, 6)))},
		{"falsely marked as compressed", []int16{11}, produce(-1, "odd", apart(patched(one, atAttributes, 0, 1)))},
		{"without the newest time", []int16{3, 11}, produce(-1, "odd", apart(patched(records("a", "b"), atNewest, 255, 255, 255, 255, 255, 255, 255, 255)))},
		{"with a wrong newest time", []int16{3, 11}, produce(-1, "odd", apart(patched(records("a", "b"), atNewest, 0, 0, 1)))},
		{"with a wrong checksum", span(3, 13), produce(-1, "odd", apart(patchedChecksum(one)))},
		{"with a wrong magic byte", []int16{3, 11}, produce(-1, "odd", apart(patched(one, atMagic, 1)))},
		{"with a magic of tomorrow", []int16{3, 11}, produce(-1, "odd", apart(patched(one, atMagic, 3)))},
		{"of two batches", []int16{3, 11}, produce(-1, "odd", apart(append(records("a"), one...)))},
		{"of null", []int16{11}, produce(-1, "odd", apart(nil))},
		{"of no bytes", span(3, 13), produce(-1, "odd", apart([]byte{}))},
		{"cut short", []int16{3, 11}, produce(-1, "odd", apart(one[:len(one)-1]))},
		{"cut within its header", []int16{11}, produce(-1, "odd", apart(one[:20]))},
		{"with a length below its header's", []int16{11}, produce(-1, "odd", apart(patched(one, atLength, 0, 0, 0, 1)))},
		{"of more records than are told", []int16{11}, produce(-1, "odd", apart(patched(records("a", "b"), atCount, 0, 0, 0, 1)))},
		{"of fewer records than are told", []int16{11}, produce(-1, "odd", apart(patched(one, atCount, 0, 0, 0, 9)))},
		{"with a wrong last offset", []int16{11}, produce(-1, "odd", apart(patched(one, atLastOffsetDelta, 0, 0, 0, 5)))},
		{"that says it is the broker's", []int16{11}, produce(-1, "odd", apart(patched(one, atAttributes, 0, 0x20)))},
		{"that says it has the broker's time", []int16{11}, produce(-1, "odd", apart(patched(one, atAttributes, 0, 0x08)))},
		{"with a delete horizon", []int16{11}, produce(-1, "odd", apart(patched(one, atAttributes, 0, 0x40)))},
		{"with an unused attribute bit", []int16{11}, produce(-1, "odd", apart(patched(one, atAttributes, 1, 0)))},
		{"from before 1970", []int16{11}, produce(-1, "odd", apart(patched(patched(one, atFirstTimestamp, minus2...), atNewest, minus2...)))},
		{"of an unknown transaction", []int16{11}, produce(-1, "odd", apart(patched(numbered(9000, 0, 0, "a"), atAttributes, 0, 0x10)))},
		{"from the day after tomorrow", []int16{3, 11}, produce(-1, "odd", apart(recordsAt(id.Timestamp(time.Now().Add(48*time.Hour).UnixMilli()), "a")))},
		{"without a time", []int16{11}, produce(-1, "odd", apart(recordsAt(-1, "a")))},
		{"that is too large", span(3, 13), produce(-1, "small", to(0, records(strings.Repeat("x", 2000))))},
		{"that is small once packed", []int16{11}, produce(-1, "small", to(0, packed(batch.Gzip, strings.Repeat("x", 2000))))},
		{"that the broker stamps", []int16{3, 11}, produce(-1, "stamped", to(0, one))},
		{"to a partition twice", []int16{11}, produce(-1, "orders", to(1, one), to(1, one))},
	}}
}

func producersScene() scene {
	return scene{name: "producers", topics: []topic{
		{name: "orders", partitions: 3, settings: kept},
		{name: "stamped", partitions: 1, settings: []string{"message.timestamp.type", "LogAppendTime"}},
	}, requests: []sceneRequest{
		{"a new one", span(0, 5), initProducer(nil, -1, -1)},
		{"one that has an id", span(3, 5), initProducer(nil, 5, 3)},
		{"one with half an id", []int16{4}, initProducer(nil, 5, -1)},

		{"a first batch", []int16{11}, produce(-1, "orders", to(0, numbered(7000, 0, 0, "a", "b")))},
		{"a retry of it", span(3, 13), produce(-1, "orders", to(0, numbered(7000, 0, 0, "a", "b")))},
		{"the next batch", []int16{11}, produce(-1, "orders", to(0, numbered(7000, 0, 2, "c")))},
		{"a batch too far", span(3, 13), produce(-1, "orders", to(0, numbered(7000, 0, 9, "x")))},
		{"half a repetition", []int16{11}, produce(-1, "orders", to(0, numbered(7000, 0, 1, "b")))},
		{"a new epoch that goes on", []int16{11}, produce(-1, "orders", to(0, numbered(7000, 1, 3, "x")))},
		{"a new epoch", []int16{11}, produce(-1, "orders", to(0, numbered(7000, 1, 0, "d")))},
		{"the epoch before", span(3, 13), produce(-1, "orders", to(0, numbered(7000, 0, 3, "x")))},
		{"an unknown producer, in the middle", span(3, 13), produce(-1, "orders", to(0, numbered(8000, 0, 5, "x")))},
		{"another partition begins at 0", []int16{11}, produce(-1, "orders", to(1, numbered(7000, 1, 0, "a")))},
		{"without a sequence", []int16{11}, produce(-1, "orders", to(1, numbered(7000, 1, -1, "x")))},
		{"without an epoch", []int16{11}, produce(-1, "orders", to(1, numbered(7000, -1, 0, "x")))},
		{"a new producer without an epoch", []int16{11}, produce(-1, "orders", to(2, numbered(7200, -1, 0, "x")))},
		{"with acks=1", []int16{3, 11}, produce(1, "orders", to(1, numbered(7100, 0, 0, "x")))},
		{"stamped by the broker", []int16{11}, produce(-1, "stamped", to(0, numbered(7000, 0, 0, "a")))},
		{"a retry with LogAppendTime", []int16{11}, produce(-1, "stamped", to(0, numbered(7000, 0, 0, "a")))},
		{"what was written", []int16{12}, fetch(0, 1<<20, "orders", from(0, 0, 1<<20))},
	}}
}

func produce(acks int16, topic string, partitions ...kmsg.ProduceRequestTopicPartition) *kmsg.ProduceRequest {
	r := kmsg.NewPtrProduceRequest()
	r.Acks, r.TimeoutMillis = acks, 1000
	r.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: partitions}}
	return r
}

func to(partition int32, batch []byte) kmsg.ProduceRequestTopicPartition {
	return kmsg.ProduceRequestTopicPartition{Partition: partition, Records: batch}
}

// patchedChecksum returns a batch whose checksum is wrong.
func patchedChecksum(b []byte) []byte {
	b = patched(b, atChecksum)
	b[atChecksum]++
	return b
}

func initProducer(transactional *string, producer int64, epoch int16) *kmsg.InitProducerIDRequest {
	r := kmsg.NewPtrInitProducerIDRequest()
	r.TransactionalID, r.TransactionTimeoutMillis, r.ProducerID, r.ProducerEpoch = transactional, 60_000, producer, epoch
	return r
}
