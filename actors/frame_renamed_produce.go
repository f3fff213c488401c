package actors

import (
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A produce to a topic that was renamed, or whose name was reused. Both have the response of 1:
//
//	14   renamed i64 | kind u8: 1, 12 or 32 | the body of that kind
//	15   reused i64 | the body of 14, in which renamed may be 0
const (
	reqRenamedProduce = 14
	reqReusedProduce  = 15
)

var renamedProduceKind = requestKind{
	number: reqRenamedProduce, ordered: always, writes: always,
	decode: decodeRenamedProduce, encodeError: produceKind.encodeError,
}

var reusedProduceKind = requestKind{
	number: reqReusedProduce, ordered: always, writes: always,
	decode: decodeRenamedProduce, encodeError: produceKind.encodeError,
}

// renamedProduce is the form in which a produce with partitions.Produce.Renamed or Reused is sent to
// another broker.
type renamedProduce struct {
	forwarded
	renamed, reused id.Timestamp
}

func (q renamedProduce) kindNumber() byte {
	if q.reused != 0 {
		return reqReusedProduce
	}
	return reqRenamedProduce
}

func (q renamedProduce) size() int {
	n := 8 + 1 + q.forwarded.size()
	if q.reused != 0 {
		n += 8
	}
	return n
}

func (q renamedProduce) appendTo(b []byte, now time.Duration) []byte {
	if q.reused != 0 {
		b = appendNumbers(b, int64(q.reused))
	}
	return q.forwarded.appendTo(append(appendNumbers(b, int64(q.renamed)), q.forwarded.kindNumber()), now)
}

func decodeRenamedProduce(in inbound, r frameReader) (q forwarded, err error) {
	first := id.Timestamp(r.u64())
	renamed, reused := first, id.Timestamp(0)
	if in.kindNumber == reqReusedProduce {
		renamed, reused = id.Timestamp(r.u64()), first
	}
	switch valid, body := first > 0 && renamed >= 0, r.u8(); {
	case valid && body == reqTransactionalProduce:
		q, err = decodeTransactionalProduce(in, r)
	case valid && (body == reqProduce || body == reqLinkedProduce):
		q, err = decodeProduceBody(in, r, body)
	default:
		err = r.malformed("renamed produce")
	}
	if err == nil {
		produce := q.(*produceRequest)
		produce.Renamed, produce.Reused = renamed, reused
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
