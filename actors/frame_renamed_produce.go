package actors

import (
	"encoding/binary"
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A produce to a topic that was renamed, whose name was reused, or that has an index by key. All have the response of 1:
//
//	14   renamed i64 | kind u8: 1, 12 or 32 | the body of that kind
//	15   reused i64 | the body of 14, in which renamed may be 0
//	68   partitioner u8 | partitions i32 | the body of 15, in which reused may be 0 too
const (
	reqRenamedProduce = 14
	reqReusedProduce  = 15
	reqIndexedProduce = 68
)

var renamedProduceKind = requestKind{
	number: reqRenamedProduce, ordered: always, writes: always,
	decode: decodeRenamedProduce, encodeError: produceKind.encodeError,
}

var reusedProduceKind = requestKind{
	number: reqReusedProduce, ordered: always, writes: always,
	decode: decodeRenamedProduce, encodeError: produceKind.encodeError,
}

var indexedProduceKind = requestKind{
	number: reqIndexedProduce, ordered: always, writes: always,
	decode: decodeRenamedProduce, encodeError: produceKind.encodeError,
}

// renamedProduce is the form in which a produce with partitions.Produce.Renamed, Reused or Placement is sent to
// another broker.
type renamedProduce struct {
	forwarded
	renamed, reused id.Timestamp
	placement       batch.Placement
}

func (q renamedProduce) kindNumber() byte {
	switch {
	case q.placement.Enforced():
		return reqIndexedProduce
	case q.reused != 0:
		return reqReusedProduce
	}
	return reqRenamedProduce
}

func (q renamedProduce) size() int {
	n := 8 + 1 + q.forwarded.size()
	switch q.kindNumber() {
	case reqIndexedProduce:
		n += 1 + 4 + 8
	case reqReusedProduce:
		n += 8
	}
	return n
}

func (q renamedProduce) appendTo(b []byte, now time.Duration) []byte {
	switch q.kindNumber() {
	case reqIndexedProduce:
		b = binary.LittleEndian.AppendUint32(append(b, byte(q.placement.Partitioner)), uint32(q.placement.Partitions))
		fallthrough
	case reqReusedProduce:
		b = appendNumbers(b, int64(q.reused))
	}
	return q.forwarded.appendTo(append(appendNumbers(b, int64(q.renamed)), q.forwarded.kindNumber()), now)
}

func decodeRenamedProduce(in inbound, r frameReader) (q forwarded, err error) {
	var head renamedProduce
	if in.kindNumber == reqIndexedProduce {
		head.placement = batch.Placement{Partitioner: batch.Partitioner(r.u8()), Partitions: int32(r.u32())}
	}
	if in.kindNumber != reqRenamedProduce {
		head.reused = id.Timestamp(r.u64())
	}
	head.renamed = id.Timestamp(r.u64())
	valid := head.renamed >= 0 && head.reused >= 0 && head != renamedProduce{} && head.kindNumber() == in.kindNumber
	switch body := r.u8(); {
	case valid && body == reqTransactionalProduce:
		q, err = decodeTransactionalProduce(in, r)
	case valid && (body == reqProduce || body == reqLinkedProduce):
		q, err = decodeProduceBody(in, r, body)
	default:
		err = r.malformed("renamed produce")
	}
	if err == nil {
		produce := q.(*produceRequest)
		produce.Renamed, produce.Reused, produce.Placement = head.renamed, head.reused, head.placement
	}
	return q, err
}

// checkForwardedName rejects a batch from a broker that does not know yet that its topic was renamed. If
// only the reuse of the name is new, it adds that to the batch.
func checkForwardedName(s *catalog.State, topic id.TopicID, q forwarded) error {
	if s.Undeletions == 0 {
		return nil
	}
	produce, ok := q.(*produceRequest)
	if byKey, is := q.(*keyRequest); is && q.kindNumber() == reqKeyAppend {
		produce = &produceRequest{Produce: partitions.Produce{Renamed: byKey.req.Renamed}}
	} else if !ok {
		return nil
	}
	switch t := s.Topics.At(topic); {
	case t == nil:
	case produce.Renamed < t.Renamed:
		return fmt.Errorf("the batch was sent to a former name of topic %v: %w", topic, partitions.ErrNotReady)
	case produce.AnySequence:
		produce.Reused = max(produce.Reused, t.Reused)
	}
	return nil
}
