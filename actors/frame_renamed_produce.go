package actors

import (
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A produce to a topic that was renamed, from feature level 25, with the response of 1:
//
//	14   renamed i64 | kind u8: 1, 12 or 32 | the body of that kind
const reqRenamedProduce = 14

var renamedProduceKind = requestKind{
	number: reqRenamedProduce, level: catalog.Renames, ordered: always, writes: always,
	decode: decodeRenamedProduce, encodeError: produceKind.encodeError,
}

// renamedProduce is the form in which a produce with partitions.Produce.Renamed is sent to another broker.
type renamedProduce struct {
	forwarded
	renamed id.Timestamp
}

func (q renamedProduce) kindNumber() byte { return reqRenamedProduce }
func (q renamedProduce) size() int        { return 8 + 1 + q.forwarded.size() }

func (q renamedProduce) appendTo(b []byte, now time.Duration) []byte {
	return q.forwarded.appendTo(append(appendNumbers(b, int64(q.renamed)), q.forwarded.kindNumber()), now)
}

func decodeRenamedProduce(in inbound, r frameReader) (q forwarded, err error) {
	renamed, body := id.Timestamp(r.u64()), r.u8()
	switch {
	case renamed > 0 && body == reqTransactionalProduce:
		q, err = decodeTransactionalProduce(in, r)
	case renamed > 0 && (body == reqProduce || body == reqLinkedProduce):
		q, err = decodeProduceBody(in, r, body)
	default:
		err = r.malformed("renamed produce")
	}
	if err == nil {
		q.(*produceRequest).Renamed = renamed
	}
	return q, err
}
