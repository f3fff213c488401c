package native

import (
	"fmt"
	"strings"
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

const traceparent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"

// instantBroker completes everything at once and stores nothing, so that a benchmark measures only
// the gateway.
type instantBroker struct {
	*fakeBroker
	batches [][]byte
}

func (b *instantBroker) Produce(_ id.Partition, _ partitions.Produce, done func(partitions.ProduceAnswer)) {
	done(partitions.ProduceAnswer{AppendTime: -1})
}

func (b *instantBroker) Fetch(_ id.Partition, _ partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	done(partitions.FetchAnswer{Batches: b.batches, HighWatermark: 100})
	return func() {}
}

// benchmarkSession drives one request through a session, from the frame's bytes to the reply's.
func benchmarkSession(b *testing.B, broker exchange.Broker, m protocol.Message, bytes int) {
	benchmarkFrame(b, broker, protocol.EncodeRequest(1, m), bytes)
}

func benchmarkFrame(b *testing.B, broker exchange.Broker, request protocol.Frame, bytes int) {
	s := NewSession(broker, exchange.Limits{}, func(r exchange.Reply) { r.Frame(); r.Done() })
	if _, err := s.Receive(protocol.EncodeRequest(0, &protocol.HelloRequest{}).Payload()); err != nil {
		b.Fatal(err)
	}
	payload := request.Payload()
	b.ReportAllocs()
	b.SetBytes(int64(bytes))
	for b.Loop() {
		if _, err := s.Receive(payload); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkSessionProduce(b *testing.B) {
	broker := &instantBroker{fakeBroker: newFakeBroker(b, topic("a", 1))}
	for _, n := range []int{1, 100, 10_000} {
		for _, codec := range []batch.Codec{batch.None, batch.LZ4} {
			data := codedBatch(b, codec, "a value of some forty bytes, as logs have", n, testStart)
			b.Run(fmt.Sprintf("records=%d/%v", n, codec), func(b *testing.B) {
				benchmarkSession(b, broker, produceTo("a", 0, data), len(data))
			})
		}
	}
}

// BenchmarkSessionTraced measures the cost of a trace context.
func BenchmarkSessionTraced(b *testing.B) {
	broker := &instantBroker{fakeBroker: newFakeBroker(b, topic("a", 1))}
	data := batchOf(b, "a value of some forty bytes, as logs have", 100, testStart)
	for name, context := range map[string]string{"without": "", "with": traceparent} {
		b.Run(name, func(b *testing.B) {
			benchmarkFrame(b, broker, protocol.EncodeTracedRequest(1, 1, produceTo("a", 0, data), context), len(data))
		})
	}
}

func BenchmarkSessionFetch(b *testing.B) {
	data := batchOf(b, "a value of some forty bytes, as logs have", 100, testStart)
	broker := &instantBroker{fakeBroker: newFakeBroker(b, topic("a", 1)), batches: [][]byte{data, data, data}}
	for _, form := range []protocol.Form{protocol.FormBatch, protocol.FormRecords} {
		b.Run(form.String(), func(b *testing.B) {
			r := fetchOf("a", 0, 0)
			r.Form = form
			benchmarkSession(b, broker, r, 3*len(data))
		})
	}
}

// In batch form, neither Produce nor Fetch allocates per record.
func TestSessionAllocations(t *testing.T) {
	testenv.NoRace(t, "under the race detector, pools drop items at random")
	broker := &instantBroker{fakeBroker: newFakeBroker(t, topic("a", 1))}
	s := NewSession(broker, exchange.Limits{}, func(r exchange.Reply) { r.Frame(); r.Done() })
	count := func(m protocol.Message) float64 {
		payload := protocol.EncodeRequest(1, m).Payload()
		return testing.AllocsPerRun(10, func() {
			if _, err := s.Receive(payload); err != nil {
				t.Fatal(err)
			}
		})
	}
	count(&protocol.HelloRequest{})
	for codec := batch.None; codec.Known(); codec++ {
		few, many := codedBatch(t, codec, "v", 10, testStart), codedBatch(t, codec, "v", 2000, testStart)
		if a, b := count(produceTo("a", 0, few)), count(produceTo("a", 0, many)); b > a+8 {
			t.Errorf("%v: producing 2000 records takes %v allocations, 10 records %v", codec, b, a)
		}
		fetch := func(data []byte) float64 {
			broker.batches = [][]byte{data}
			return count(fetchOf("a", 0, 0))
		}
		if a, b := fetch(few), fetch(many); b > a+2 {
			t.Errorf("%v: fetching 2000 records takes %v allocations, 10 records %v", codec, b, a)
		}
	}
}

// BenchmarkSessionFetchSmallBatches answers a fetch with 5,000 batches of one record.
func BenchmarkSessionFetchSmallBatches(b *testing.B) {
	batches := make([][]byte, 5000)
	for i := range batches {
		batches[i] = batchOf(b, strings.Repeat("x", 100), 1, testStart)
	}
	broker := &instantBroker{fakeBroker: newFakeBroker(b, topic("a", 1)), batches: batches}
	benchmarkSession(b, broker, fetchOf("a", 0, 0), len(batches)*len(batches[0]))
}
