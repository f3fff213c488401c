package actors

import (
	"encoding/binary"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// A request for a partition's idempotent producers has no body. Its response:
//
//	33 producers   count u32, count × { producer i64 | last time i64 | epoch u32 | last sequence u32 | transaction }
//
//	transaction    number i64, and unless that is 0: first i64 | started i64 | epoch u32 | id: length u32, bytes
const (
	reqProducers        = 33 // 21 is not to be reused
	activeProducerBytes = 2*8 + 2*4
)

// Producers lists the idempotent producers that a partition's leader remembers.
func (r *Router) Producers(p id.Partition, done func([]partitions.ActiveProducer, error)) {
	r.send(p, &producersRequest{done: done})
}

var producersKind = requestKind{
	number: reqProducers,
	decode: func(in inbound, r frameReader) (forwarded, error) {
		done := func(all []partitions.ActiveProducer, err error) { in.respond(in.activeProducers(all, err)) }
		return &producersRequest{done: done}, r.end("producers")
	},
	encodeError: func(head peerRequest, err error) []byte { return head.activeProducers(nil, err) },
}

type producersRequest struct {
	redirectable
	request partitions.Request
	done    resultCompletion[[]partitions.ActiveProducer]
}

func (q *producersRequest) number() partitions.Request                 { return q.request }
func (q *producersRequest) renumber(n partitions.Request)              { q.request = n }
func (q *producersRequest) passTo(*replica.Replica, partitions.Moment) {} // see scanProducers
func (q *producersRequest) reject(err error)                           { q.respond(nil, err) }
func (q *producersRequest) size() int                                  { return 0 }
func (q *producersRequest) until() time.Duration                       { return 0 }
func (q *producersRequest) appendTo(b []byte, _ time.Duration) []byte  { return b }
func (q *producersRequest) kindNumber() byte                           { return reqProducers }

func (q *producersRequest) respond(all []partitions.ActiveProducer, err error) {
	if !q.routed.redirected(q, err) {
		q.done.call(all, err)
	}
}

func (q peerRequest) activeProducers(all []partitions.ActiveProducer, err error) []byte {
	b := binary.LittleEndian.AppendUint32(q.responseFrame(err, 4+len(all)*activeProducerBytes), uint32(len(all)))
	for _, p := range all {
		b = appendNumbers(b, int64(p.Producer), int64(p.LastTime))
		b = binary.LittleEndian.AppendUint32(b, uint32(p.Epoch))
		b = binary.LittleEndian.AppendUint32(b, uint32(p.LastSequence))
		b = appendNumbers(b, int64(p.Open.Number))
		if p.Open.Number != 0 {
			b = appendNumbers(b, int64(p.Open.First), int64(p.Open.Started))
			b = appendBytes(binary.LittleEndian.AppendUint32(b, uint32(p.Open.Epoch)), p.Open.ID)
		}
	}
	return b
}

func (r *frameReader) activeProducers() (all []partitions.ActiveProducer, respErr, err error) {
	respErr = r.error()
	for range r.count(activeProducerBytes) {
		p := partitions.ActiveProducer{Producer: id.Producer(r.u64()), LastTime: id.Timestamp(r.u64())}
		epoch := r.u32()
		p.Epoch, p.LastSequence = int16(epoch), int32(r.u32())
		r.short = r.short || uint32(p.Epoch) != epoch
		p.Open = r.producerTransaction(p.Producer)
		all = append(all, p)
	}
	return all, respErr, r.end("producers")
}

func (r *frameReader) producerTransaction(p id.Producer) (t partitions.OpenTransaction) {
	t.Number = partitions.TransactionNumber(r.u64())
	if t.Number == 0 {
		return t
	}
	t.Producer, t.First, t.Started = p, id.Offset(r.u64()), id.Timestamp(r.u64())
	epoch := r.u32()
	t.Epoch, t.ID = int16(epoch), string(r.bytes())
	r.short = r.short || uint32(t.Epoch) != epoch
	return t
}

func (q *producersRequest) readResponse(r *frameReader, h responseContext) error {
	all, respErr, err := r.activeProducers()
	if err != nil {
		return err
	}
	h.learn(0, respErr)
	q.respond(all, respErr)
	return nil
}

// scanProducers runs a waiting request on the pool.
func (p *partition) scanProducers(q *producersRequest) {
	scan, err := p.current.replica.ScanProducers()
	if err != nil {
		p.finish(q.request).reject(err)
		return
	}
	var producers []partitions.ActiveProducer
	p.runJob(env.WorkBackground, "list producers", func(j env.Job) error {
		producers = scan.Run(j.Log)
		return nil
	}, func(err error) {
		if p.finish(q.request) != nil {
			q.respond(producers, err)
		}
	})
}
