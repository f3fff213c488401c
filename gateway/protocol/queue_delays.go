package protocol

import (
	"troupe/partitions/id"
)

// QueueDelay is a range of a queue's records that wait for a retry.
type QueueDelay struct {
	First, Next id.Offset
	Deliveries  int64 // so far
	Until       id.Timestamp
}

func (d *QueueDelay) numbers() []*int64 {
	return []*int64{(*int64)(&d.First), (*int64)(&d.Next), &d.Deliveries, (*int64)(&d.Until)}
}

func delaysField(v *[]QueueDelay) field { return packedField("delays", v, (*QueueDelay).numbers) }
