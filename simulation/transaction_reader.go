package simulation

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// readerKind is the protocol of a committedReader.
type readerKind uint8

const (
	readsNative readerKind = iota
	// readsNativeV1 uses Fetch version 1, as the clients of releases without transactions do.
	readsNativeV1
	readsKafka
	readerKinds
)

func (k readerKind) String() string { return [...]string{"native", "native-v1", "kafka"}[k] }

// committedReader reads committed records, and compares every response with the reference model.
type committedReader struct {
	workload     *transactionWorkload
	kind         readerKind
	client       *Client
	random       *rand.Rand
	decompressor batch.Decompressor
	next         map[id.Partition]id.Offset
	stable       map[id.Partition]stableSeen
	// behind says why readToEnd has not finished, or is "".
	behind string
}

// stableSeen is the stable offset in a reader's last response.
type stableSeen struct {
	term   id.Term
	offset id.Offset
}

func (x *transactionWorkload) newReader(name string, kind readerKind) *committedReader {
	name += "-" + kind.String()
	r := &committedReader{
		workload: x, kind: kind, client: x.world.newClient(name), random: x.world.streams.Named(name),
		next: map[id.Partition]id.Offset{}, stable: map[id.Partition]stableSeen{},
	}
	switch kind {
	case readsNativeV1:
		r.client.maxVersion = 1
	case readsKafka:
		r.client.speakKafka()
		r.client.kafka.transactions = kafkaV2
	}
	return r
}

// follow reads random partitions, and now and then goes back, until the load ends.
func (r *committedReader) follow() {
	x := r.workload
	x.after(2*x.world.options.Pace, func() {
		if !x.world.load {
			return
		}
		if !x.world.plan.Turn(r.client.name) {
			r.follow()
			return
		}
		t, number := x.pick(r.random)
		p := &position{topic: t, number: number}
		p.next = r.next[p.partition()]
		if engine.Chance(r.random, 10) {
			p.next = id.Offset(r.random.Int64N(int64(p.next) + 1))
		}
		r.fetch(p, r.random.Int32N(100), func(*protocol.FetchedPartition, []oracle.Seen) {
			r.next[p.partition()] = p.next
			r.follow()
		})
	})
}

// readToEnd reads partitions until the stable offset is the end of the log and the reader is there.
func (r *committedReader) readToEnd(left []*position) {
	r.behind = ""
	if len(left) == 0 {
		return
	}
	x, p := r.workload, left[0]
	r.behind = fmt.Sprintf("%s has read %v only up to offset %d", r.client.name, p.partition(), p.next)
	r.fetch(p, 0, func(resp *protocol.FetchedPartition, _ []oracle.Seen) {
		h := x.history(p.partition())
		if h == nil || p.topic.Deleted || resp != nil && r.atEnd(h, p.next, resp) {
			left = left[1:]
		}
		x.after(x.world.options.Pace, func() { r.readToEnd(left) })
	})
}

// atEnd reports whether a response shows the right ends, and the reader has reached them. Native
// programs read up to HighWatermark, which must therefore follow a committed record.
func (r *committedReader) atEnd(h *keyedHistory, next id.Offset, resp *protocol.FetchedPartition) bool {
	end := h.readableEnd()
	if r.kind == readsKafka {
		end = h.transactions.end
	}
	return resp.StableOffset == h.transactions.end && resp.HighWatermark == end && next >= end
}

// fetch reads once and advances p. done gets nil after an error.
func (r *committedReader) fetch(p *position, wait int32, done func(*protocol.FetchedPartition, []oracle.Seen)) {
	x, w := r.workload, r.workload.world
	req := &protocol.FetchRequest{
		MinBytes: 1, MaxBytes: 1 << (8 + r.random.Int32N(8)), WaitMillis: wait,
		Partitions: []protocol.FetchPartition{{Topic: p.topic.Name, TopicID: p.topic.ID, Partition: p.number, Offset: p.next}},
	}
	r.client.Call(req, x.timeout()+time.Duration(wait)*time.Millisecond, func(m protocol.Message, err error) {
		if err != nil {
			w.checkError(p.topic, err)
			done(nil, nil)
			return
		}
		resp := &m.(*protocol.FetchResponse).Partitions[0]
		records, next := r.decode(p, resp)
		h := x.history(p.partition())
		if h != nil && len(resp.Batches) > 0 { // a damaged partition returns batches with its error
			w.violate(h.checkCommittedRead(r.client.name, p.next, next, records))
		}
		if resp.Err != nil {
			w.checkPartitionError(p.partition(), p.topic, resp.Err)
			r.client.moveOn()
			if errors.Is(resp.Err, protocol.CodeOffsetOutOfRange) {
				p.next = max(p.next, resp.Err.Details.LogStart)
			}
			done(nil, nil)
			return
		}
		if h != nil {
			w.violate(r.checkBounds(h, next, resp))
		}
		p.next = next
		done(resp, records)
	})
}

// decode returns the records from p.next on, and the offset after the last batch.
func (r *committedReader) decode(p *position, resp *protocol.FetchedPartition) (seen []oracle.Seen, next id.Offset) {
	w := r.workload.world
	next = p.next
	for _, b := range resp.Batches {
		records, err := r.decompressor.Decode(nil, b, 1<<20)
		header, _ := batch.ParseHeader(b)
		next = max(next, header.NextOffset())
		if header.Control() && r.kind == readsKafka {
			continue
		}
		for i := range records {
			v, ok := w.identify(&records[i])
			if !ok {
				err = fmt.Errorf("offset %d holds a marker or a record that was never produced", records[i].Offset)
			}
			if records[i].Offset >= p.next {
				seen = append(seen, oracle.Seen{Offset: records[i].Offset, Value: v})
			}
		}
		if err != nil {
			w.violate(oracle.NewViolation("damage-served", "%s received an invalid batch from %v: %v",
				r.client.name, p.partition(), err))
		}
	}
	return seen, next
}

// checkBounds checks the stable offset and the next offset of a response.
func (r *committedReader) checkBounds(h *keyedHistory, next id.Offset, resp *protocol.FetchedPartition) *oracle.Violation {
	damaged := r.workload.world.damageMap.sole(h.partition) != nil
	switch last := r.stable[h.partition]; {
	case resp.StableOffset > max(h.start, h.next) && !r.workload.world.lostTransaction(h.partition, h.next):
		// A quarantined replica cannot know of a transaction whose entries are all corrupt. If it served
		// an open transaction's records, checkCommittedRead would report that.
		return oracle.NewViolation("stable-offset",
			"%s received last stable offset %d for %v, but a transaction is still open at offset %d",
			r.client.name, resp.StableOffset, h.partition, h.next)
	case len(h.Range(next, resp.NextOffset)) > 0:
		return oracle.NewViolation("committed-skipped",
			"%s received records of %v up to offset %d, but the response's next offset %d skips committed records",
			r.client.name, h.partition, next, resp.NextOffset)
	case resp.Term < last.term || resp.Term == 0 && r.workload.world.several():
		// A deposed leader may be behind, and Kafka's responses have no term.
	case r.client.rack != "":
		// A follower may be behind.
	case damaged:
		// A quarantined replica serves up to its checkpoint. Kafka's response has no error while it has batches.
	case resp.StableOffset < last.offset:
		return oracle.NewViolation("stable-offset",
			"%s saw the last stable offset decrease: it is %d for %v in term %d, but was %d in term %d",
			r.client.name, resp.StableOffset, h.partition, resp.Term, last.offset, last.term)
	default:
		r.stable[h.partition] = stableSeen{resp.Term, resp.StableOffset}
	}
	return nil
}

// lostTransaction reports whether a partition's only replica is damaged, and cannot read a
// transactional batch at the offset where a transaction is open.
func (w *World) lostTransaction(p id.Partition, open id.Offset) bool {
	if harm := w.damageMap.sole(p); harm == nil || harm.Lossy {
		return harm != nil
	}
	for _, l := range w.cluster.brokers[0].logs.logs { // any order: one of them is the partition's
		if l.partition != p {
			continue
		}
		if batches, _ := l.ReadBatches(open, math.MaxInt64, 1); len(batches) > 0 {
			h, _ := batch.ParseHeader(batches[0])
			return h.BaseOffset != open || !h.Transactional()
		}
	}
	return true
}
