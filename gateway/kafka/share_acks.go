package kafka

import (
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// ackBatch acknowledges a range of offsets, with one type for all of them or one for each.
type ackBatch = kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch

// appendAcks appends a batch of acknowledgements, as one Ack for each run of equal types. renews is
// the request's IsRenewAck.
func appendAcks(acks []queues.Ack, b *ackBatch, renews bool) ([]queues.Ack, error) {
	first, last, types := b.FirstOffset, b.LastOffset, b.AcknowledgeTypes
	invalid := func(problem string) error {
		return fmt.Errorf("invalid acknowledgement of offsets %d to %d: %s: %w", first, last, problem, errInvalidRequest)
	}
	var next id.Offset
	if len(acks) > 0 {
		next = acks[len(acks)-1].Next
	}
	switch {
	case first < 0 || first > last || last == math.MaxInt64:
		return nil, invalid("the offset range is not valid")
	case id.Offset(first) < next:
		return nil, invalid("ranges must be in ascending order and must not overlap")
	case len(types) != 1 && int64(len(types)) != last-first+1:
		return nil, invalid(fmt.Sprintf("got %d acknowledge types: must be one for the whole range or one per offset",
			len(types)))
	}
	for i, t := range types {
		switch kind := queues.AckType(t); {
		case kind > queues.AckRenew:
			return nil, invalid(fmt.Sprintf("unknown acknowledge type %d", t))
		case kind == queues.AckRenew && !renews:
			return nil, invalid("renewing a lock requires IsRenewAck")
		}
		span := queues.Span{First: id.Offset(first) + id.Offset(i), Next: id.Offset(first) + id.Offset(i) + 1}
		if len(types) == 1 {
			span.Next = id.Offset(last) + 1
		}
		if n := len(acks) - 1; n >= 0 && acks[n].Next == span.First && acks[n].Type == queues.AckType(t) {
			acks[n].Next = span.Next
		} else {
			acks = append(acks, queues.Ack{Span: span, Type: queues.AckType(t)})
		}
	}
	return acks, nil
}
