package answers

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// writer builds the requests of a transactional producer.
type writer struct {
	id       string
	producer int64
	epoch    int16
}

func (w writer) add(topic string, partitions ...int32) *kmsg.AddPartitionsToTxnRequest {
	return &kmsg.AddPartitionsToTxnRequest{TransactionalID: w.id, ProducerID: w.producer, ProducerEpoch: w.epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: topic, Partitions: partitions}}}
}

func (w writer) addOffsets(group string) *kmsg.AddOffsetsToTxnRequest {
	return &kmsg.AddOffsetsToTxnRequest{TransactionalID: w.id, ProducerID: w.producer, ProducerEpoch: w.epoch, Group: group}
}

func (w writer) commitOffset(group, topic string, partition int32, offset int64) *kmsg.TxnOffsetCommitRequest {
	return &kmsg.TxnOffsetCommitRequest{
		TransactionalID: w.id, ProducerID: w.producer, ProducerEpoch: w.epoch, Group: group, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{
			{Partition: partition, Offset: offset, LeaderEpoch: -1},
		}}},
	}
}

func (w writer) end(commit bool) *kmsg.EndTxnRequest {
	return &kmsg.EndTxnRequest{TransactionalID: w.id, ProducerID: w.producer, ProducerEpoch: w.epoch, Commit: commit}
}

func (w writer) batch(sequence int32, value string) []byte {
	return patched(numbered(id.Producer(w.producer), w.epoch, sequence, value), atAttributes, 0, 0x10)
}

func (w writer) produce(topic string, partition, sequence int32, value string) *kmsg.ProduceRequest {
	r := produce(-1, topic, to(partition, w.batch(sequence, value)))
	r.TransactionID, r.TimeoutMillis = &w.id, 20_000
	return r
}

func (w writer) abortMarker(topic string, partition int32) *kmsg.WriteTxnMarkersRequest {
	return &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: w.producer, ProducerEpoch: w.epoch,
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topic, Partitions: []int32{partition}}},
	}}}
}

// awaitTransaction waits until a transactional id has a coordinator and no markers in flight, and
// returns its state.
func (b *broker) awaitTransaction(name string) (state kmsg.DescribeTransactionsResponseTransactionState) {
	b.until("transactional id "+name, func() bool {
		req := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{name}}
		state = b.must(req).(*kmsg.DescribeTransactionsResponse).TransactionStates[0]
		return !transient(state.ErrorCode) && !strings.HasPrefix(state.State, "Prepare")
	})
	return state
}

func transient(code int16) bool {
	return slices.Contains([]int16{kerr.CoordinatorLoadInProgress.Code, kerr.CoordinatorNotAvailable.Code,
		kerr.NotCoordinator.Code, kerr.NotEnoughReplicas.Code, kerr.ConcurrentTransactions.Code}, code)
}

// transactionVersions are the versions in which one generation of clients sends its requests.
type transactionVersions struct {
	name                                     string
	init, add, produce, commitOffset, endTxn int16
}

func (v transactionVersions) addsImplicitly() bool { return v.produce >= 12 }

// randomTransactionsSuite has a producer write records and offsets, end its transactions and restart.
// Some requests are out of order, or come from its former session.
func randomTransactionsSuite() suite {
	var all []sequence
	for _, v := range []transactionVersions{{"old", 3, 1, 7, 2, 1}, {"v1", 5, 3, 11, 4, 4}, {"v2", 5, 3, 12, 5, 5}} {
		for _, q := range seeded(4, func(seed int, r *rand.Rand) []step {
			p := &producer{name: fmt.Sprint("txn-", v.name, "-", seed), versions: v}
			steps := []step{p.start(), p.init("new")}
			for n := range 30 {
				steps = append(steps, p.next(r, n)...)
			}
			return append(steps, p.init("new"), p.read())
		}) {
			all = append(all, sequence{v.name + " " + q.name, q.steps})
		}
	}
	// Under concurrent requests, Kafka sometimes gives an old version the error code of a newer one.
	return suite{name: "random-transactions", setUp: (*broker).coordinate, concurrent: true, recordAlone: true, sequences: all}
}

// producer is the client's side of a sequence. Its transactional id, topic and group have one name.
type producer struct {
	name            string
	versions        transactionVersions
	current, former writer
	sequences       map[writer]*[2]int32 // the next one in each partition
}

func (p *producer) next(r *rand.Rand, n int) []step {
	partition, role := r.Int32N(2), "current"
	if r.IntN(7) == 0 {
		role = "former"
	}
	prepared := !p.versions.addsImplicitly() && r.IntN(5) > 0
	switch k := r.IntN(20); {
	case k < 7 && prepared:
		return []step{p.add(role, partition), p.write(role, partition, n)}
	case k < 7:
		return []step{p.write(role, partition, n)}
	case k < 10 && prepared:
		return []step{p.addOffsets(role), p.commitOffset(role, n)}
	case k < 10:
		return []step{p.commitOffset(role, n)}
	case k < 16:
		return []step{p.end(role, r.IntN(2) == 0), p.read()}
	case k < 17:
		return []step{p.init("new")}
	case k < 18:
		return []step{p.init(role)}
	}
	return []step{p.read()}
}

func (p *producer) start() step {
	return step{"Start: no transactional id", func(b *broker) outcome {
		p.current, p.sequences = writer{p.name, noProducer, 0}, map[writer]*[2]int32{}
		b.create(topic{name: p.name, partitions: 2, settings: kept})
		b.awaitGroup(p.name)
		b.awaitTransaction(p.name)
		return nil
	}}
}

// request returns a step that sends a request until its error code is final.
func (p *producer) request(api, role, what string, send func(*broker, writer, *outcome) int16) step {
	return step{strings.TrimSpace(fmt.Sprintf("%s: %s %s %s", api, p.versions.name, role, what)), func(b *broker) (o outcome) {
		w := map[string]writer{"current": p.current, "former": p.former, "new": {p.name, -1, -1}}[role]
		var code int16
		b.until(api, func() bool { code = send(b, w, &o); return !transient(code) })
		o.addError("ErrorCode", code)
		b.awaitTransaction(p.name)
		return o
	}}
}

// advance takes over the epoch in a response. Brokers may skip epochs, so only the direction counts.
func (p *producer) advance(o *outcome, producer int64, epoch int16) {
	next := writer{p.name, producer, epoch}
	if producer == p.current.producer {
		o.add("Epoch", [...]string{"lower", "same", "higher"}[1+cmp.Compare(epoch, p.current.epoch)])
	}
	if next != p.current {
		p.former, p.current = p.current, next
	}
}

func (p *producer) init(role string) step {
	return p.request("InitProducerID", role, "", func(b *broker, w writer, o *outcome) int16 {
		resp := b.must(versioned(p.versions.init, initProducer(&w.id, w.producer, w.epoch))).(*kmsg.InitProducerIDResponse)
		if resp.ErrorCode == 0 {
			p.advance(o, resp.ProducerID, resp.ProducerEpoch)
		}
		return resp.ErrorCode
	})
}

func (p *producer) add(role string, partition int32) step {
	return p.request("AddPartitionsToTxn", role, fmt.Sprint(partition), func(b *broker, w writer, _ *outcome) int16 {
		resp := b.must(versioned(p.versions.add, w.add(p.name, partition))).(*kmsg.AddPartitionsToTxnResponse)
		return resp.Topics[0].Partitions[0].ErrorCode
	})
}

func (p *producer) write(role string, partition int32, n int) step {
	return p.request("Produce", role, fmt.Sprint(partition, " value ", n), func(b *broker, w writer, _ *outcome) int16 {
		p.sequences[w] = cmp.Or(p.sequences[w], new([2]int32))
		req := versioned(p.versions.produce, w.produce(p.name, partition, p.sequences[w][partition], fmt.Sprint(n)))
		code := b.must(req).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode
		if code == 0 {
			p.sequences[w][partition]++
		}
		return code
	})
}

func (p *producer) addOffsets(role string) step {
	return p.request("AddOffsetsToTxn", role, "", func(b *broker, w writer, _ *outcome) int16 {
		return b.must(versioned(p.versions.add, w.addOffsets(p.name))).(*kmsg.AddOffsetsToTxnResponse).ErrorCode
	})
}

func (p *producer) commitOffset(role string, n int) step {
	return p.request("TxnOffsetCommit", role, fmt.Sprint("offset ", n), func(b *broker, w writer, _ *outcome) int16 {
		req := versioned(p.versions.commitOffset, w.commitOffset(p.name, p.name, 0, int64(n)))
		return b.must(req).(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
	})
}

func (p *producer) end(role string, commit bool) step {
	what := map[bool]string{true: "commit", false: "abort"}[commit]
	return p.request("EndTxn", role, what, func(b *broker, w writer, o *outcome) int16 {
		resp := b.must(versioned(p.versions.endTxn, w.end(commit))).(*kmsg.EndTxnResponse)
		if resp.ErrorCode == 0 && p.versions.addsImplicitly() {
			p.advance(o, resp.ProducerID, resp.ProducerEpoch)
		}
		return resp.ErrorCode
	})
}

// read summarizes what consumers and tools see.
func (p *producer) read() step {
	return step{"Read: " + p.versions.name, func(b *broker) (o outcome) {
		state := b.awaitTransaction(p.name)
		o.add("State", state.State)
		for partition := range int32(2) {
			p.readPartition(b, &o, partition)
		}
		for _, stable := range []bool{false, true} {
			req := &kmsg.OffsetFetchRequest{Version: 7, Group: p.name, RequireStable: stable,
				Topics: []kmsg.OffsetFetchRequestTopic{{Topic: p.name, Partitions: []int32{0}}}}
			result := b.must(req).(*kmsg.OffsetFetchResponse).Topics[0].Partitions[0]
			o.add(fmt.Sprint("Offset/", stable), result.Offset)
			o.addError(fmt.Sprint("ErrorCode/", stable), result.ErrorCode)
		}
		return o
	}}
}

func (p *producer) readPartition(b *broker, o *outcome, partition int32) {
	for isolation, name := range []string{"Uncommitted", "Committed"} {
		var result kmsg.FetchResponseTopicPartition
		var values []string
		for offset, next := int64(-1), int64(0); offset < next; { // Kafka returns one segment at a time
			offset = next
			req := versioned(12, fetch(0, 1<<20, p.name, from(partition, offset, 1<<20)))
			req.IsolationLevel = int8(isolation)
			result = b.must(req).(*kmsg.FetchResponse).Topics[0].Partitions[0]
			values = append(values, consume(b, &result, &next)...)
		}
		end := versioned(7, listOffsets(p.name, at(partition, -1)))
		end.IsolationLevel = int8(isolation)
		listed := b.must(end).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset
		o.add(fmt.Sprint(name, partition), fmt.Sprintf("%s/stable:%d/end:%d/listed:%d",
			strings.Join(values, ","), result.LastStableOffset, result.HighWatermark, listed))
	}
	req := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: p.name, Partitions: []int32{partition}}}}
	for _, active := range b.must(req).(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0].ActiveProducers {
		if active.CurrentTxnStartOffset >= 0 {
			o.add(fmt.Sprint("Open", partition), active.CurrentTxnStartOffset)
		}
	}
}

// consume returns the values that a consumer gets from the batches of a single producer, and advances
// its position.
func consume(b *broker, result *kmsg.FetchResponseTopicPartition, position *int64) (values []string) {
	aborted, aborting := result.AbortedTransactions, false
	for rest := result.RecordBatches; len(rest) > 0; {
		h, err := batch.ParseHeader(rest)
		if err != nil {
			b.t.Fatal(err)
		}
		for len(aborted) > 0 && aborted[0].FirstOffset <= int64(h.BaseOffset) {
			aborted, aborting = aborted[1:], true
		}
		if h.Control() {
			aborting = false
		} else if !aborting {
			records, err := batch.Decode(nil, rest[:h.Size()], 1<<20)
			if err != nil {
				b.t.Fatal(err)
			}
			for _, r := range records {
				values = append(values, string(r.Value))
			}
		}
		rest, *position = rest[h.Size():], int64(h.NextOffset())
	}
	return values
}
