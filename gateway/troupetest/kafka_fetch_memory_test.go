package troupetest_test

import (
	"encoding/binary"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
)

// TestKafkaFetchTakesNoMemoryForRecords fetches a large batch repeatedly. The broker writes it to
// the socket without copying it.
func TestKafkaFetchTakesNoMemoryForRecords(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1))
	l := dialKafka(t, b)
	builder := batch.NewBuilder(batch.None)
	builder.Append(1, nil, make([]byte, 1<<19), nil)
	written, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	produce := kmsg.NewPtrProduceRequest()
	produce.Version, produce.Acks = 9, -1
	produce.Topics = []kmsg.ProduceRequestTopic{{Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: written}}}}
	if resp := l.roundTrip(produce).(*kmsg.ProduceResponse).Topics[0].Partitions[0]; resp.ErrorCode != 0 {
		t.Fatalf("not written: %+v", resp)
	}
	fetch := kmsg.NewPtrFetchRequest()
	fetch.Version, fetch.MaxBytes = 12, 1<<20
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.PartitionMaxBytes = 1 << 20
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	read := func(into []byte) int { // reads into the caller's buffer
		l.send(fetch)
		if _, err := io.ReadFull(l.conn, into[:4]); err != nil {
			t.Fatal(err)
		}
		n := int(binary.BigEndian.Uint32(into))
		if _, err := io.ReadFull(l.conn, into[:n]); err != nil {
			t.Fatal(err)
		}
		return n
	}
	into := make([]byte, 1<<20)
	if n := read(into); n < len(written) {
		t.Fatalf("an answer of %d bytes to a fetch of a batch of %d", n, len(written))
	}
	const times = 50
	cost := allocated(func() {
		for range times {
			read(into)
		}
	})
	if limit := times * len(written) / 10; cost > limit {
		t.Errorf("%d answers of %d bytes took %d bytes of memory, at most %d", times, len(written), cost, limit)
	}
}
