package actors

import (
	"time"

	"troupe/partitions"
)

// A produce of a transaction, with the response of 1:
//
//	32   transactional id: length u32, bytes | add u8 | linked u8 | the body of 12 if linked, else of 1
const reqTransactionalProduce = 32

var transactionalProduceKind = requestKind{
	number: reqTransactionalProduce, ordered: always, writes: always,
	decode: decodeTransactionalProduce, encodeError: produceKind.encodeError,
}

// transactionalProduce is the form in which a produce with a transactional id is sent to another broker.
type transactionalProduce struct{ *produceRequest }

func (q transactionalProduce) kindNumber() byte { return reqTransactionalProduce }
func (q transactionalProduce) size() int {
	return 4 + len(q.Transaction.ID) + 2 + q.produceRequest.size()
}

func (q transactionalProduce) appendTo(b []byte, now time.Duration) []byte {
	b = appendBool(appendBytes(b, q.Transaction.ID), q.Transaction.Add)
	return q.produceRequest.appendTo(appendBool(b, q.produceRequest.kindNumber() == reqLinkedProduce), now)
}

func decodeTransactionalProduce(in inbound, r frameReader) (forwarded, error) {
	transaction, body := partitions.Transactional{ID: string(r.bytes()), Add: r.bool()}, byte(reqProduce)
	if r.bool() {
		body = reqLinkedProduce
	}
	if r.short || transaction.ID == "" {
		return nil, r.malformed("transactional produce")
	}
	req, err := r.produce(body)
	req.Transaction, req.Link.Stream.Node, req.Link.Stream.Incarnation = transaction, in.sender, in.incarnation
	done := func(resp partitions.ProduceAnswer) { in.respond(in.produced(resp)) }
	return &produceRequest{Produce: req, done: done}, err
}

// forPeer returns the form in which a request is sent to another broker.
func forPeer(q forwarded) forwarded {
	produce, ok := q.(*produceRequest)
	if ok && produce.Transaction.ID != "" {
		q = transactionalProduce{produce}
	}
	if ok && (produce.Renamed != 0 || produce.Reused != 0 || produce.Placement.Enforced()) {
		q = renamedProduce{q, produce.Renamed, produce.Reused, produce.Placement}
	}
	return q
}
