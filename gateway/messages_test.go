package gateway

import (
	"fmt"
	"testing"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

type decodedReply struct {
	message protocol.Message // nil after an error
	err     *protocol.Error
}

// correlation puts the API in the lowest bits of a correlation ID, so that a reply can be decoded
// by itself.
func correlation(n uint64, api protocol.API) uint64 { return n<<16 | uint64(api) }

func responseOf(correlation uint64) protocol.API { return protocol.API(correlation & 0xffff) }

// as returns the reply's message, and fails the test if there is none.
func as[T protocol.Message](t testing.TB, a decodedReply) T {
	t.Helper()
	if a.err != nil {
		t.Fatalf("refused: %v", a.err)
	}
	return a.message.(T)
}

// batchOf makes a batch of records with values "prefix-0", "prefix-1" and so on.
func batchOf(t testing.TB, prefix string, n int, at id.Timestamp) []byte {
	return codedBatch(t, batch.None, prefix, n, at)
}

func codedBatch(t testing.TB, codec batch.Codec, prefix string, n int, at id.Timestamp) []byte {
	b := batch.NewBuilder(codec)
	for i := range n {
		b.Append(at, nil, fmt.Appendf(nil, "%s-%d", prefix, i), nil)
	}
	data, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	return append([]byte(nil), data...)
}

// produceTo is a produce of one batch to one partition.
func produceTo(topic string, number int32, data []byte) *protocol.ProduceRequest {
	return &protocol.ProduceRequest{Topic: topic, Acks: protocol.AcksQuorum, Partitions: []protocol.ProducePartition{
		{Partition: number, Batch: data, ExpectEnd: protocol.NoOffset}}}
}

// fetchOf is a fetch of partitions of one topic, all from offset 0.
func fetchOf(topic string, wait int32, numbers ...int32) *protocol.FetchRequest {
	r := &protocol.FetchRequest{MinBytes: 1, MaxBytes: 1 << 20, WaitMillis: wait}
	for _, n := range numbers {
		r.Partitions = append(r.Partitions, protocol.FetchPartition{Topic: topic, Partition: n})
	}
	return r
}

// codeOf returns an error's code; 0 for nil.
func codeOf(e *protocol.Error) protocol.Code {
	if e == nil {
		return 0
	}
	return e.Code
}

func fetched(t testing.TB, a decodedReply) []protocol.FetchedPartition {
	t.Helper()
	return as[*protocol.FetchResponse](t, a).Partitions
}
