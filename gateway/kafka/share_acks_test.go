package kafka

import (
	"errors"
	"math"
	"slices"
	"testing"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// FuzzAppendAcks appends two batches. Accepted ones must give each offset its type, in as few Acks as possible.
func FuzzAppendAcks(f *testing.F) {
	f.Add(int64(0), int64(5), []byte{1, 2, 2, 3, 0, 4}, int64(6), int64(9), []byte{4}, true)
	f.Add(int64(3), int64(4), []byte{1}, int64(7), int64(8), []byte{1, 1}, false)
	f.Add(int64(0), int64(4), []byte{1}, int64(4), int64(6), []byte{1}, false)
	f.Add(int64(0), int64(0), []byte{5}, int64(1), int64(1), []byte{255}, true)
	f.Add(int64(0), int64(0), []byte{1}, int64(1), int64(1), []byte{4}, false)
	f.Add(int64(0), int64(9), []byte{1}, int64(10), int64(math.MaxInt64), []byte{1}, false)
	f.Add(int64(math.MinInt64), int64(math.MaxInt64), []byte{}, int64(0), int64(0), []byte{}, false)
	f.Fuzz(func(t *testing.T, first1, last1 int64, types1 []byte, first2, last2 int64, types2 []byte, renews bool) {
		batches := []ackBatch{{FirstOffset: first1, LastOffset: last1}, {FirstOffset: first2, LastOffset: last2}}
		var acks []queues.Ack
		for i, types := range [][]byte{types1, types2} {
			b := &batches[i]
			for _, kind := range types {
				b.AcknowledgeTypes = append(b.AcknowledgeTypes, int8(kind))
			}
			var err error
			if acks, err = appendAcks(acks, b, renews); err != nil {
				if !errors.Is(err, errInvalidRequest) || acks != nil {
					t.Fatalf("got %v with error %v", acks, err)
				}
				return
			}
		}
		offsets := 0
		for i, a := range acks {
			if a.First < 0 || a.Len() <= 0 || a.Type > queues.AckRenew || a.Type == queues.AckRenew && !renews ||
				i > 0 && (a.First < acks[i-1].Next || a.First == acks[i-1].Next && a.Type == acks[i-1].Type) {
				t.Fatalf("invalid Ack %d in %v", i, acks)
			}
			offsets += a.Len()
		}
		if want := int(last1 - first1 + last2 - first2 + 2); offsets != want {
			t.Fatalf("%v covers %d offsets, want %d", acks, offsets, want)
		}
		for _, b := range batches {
			for i, kind := range b.AcknowledgeTypes {
				offset := id.Offset(b.FirstOffset) + id.Offset(i)
				if !slices.ContainsFunc(acks, func(a queues.Ack) bool { return a.First <= offset && offset < a.Next && int8(a.Type) == kind }) {
					t.Fatalf("offset %d does not have type %d in %v", offset, kind, acks)
				}
			}
		}
	})
}
