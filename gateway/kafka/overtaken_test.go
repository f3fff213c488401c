package kafka

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/id"
)

// trimmedBroker has the offsets from 2 to 5 in every partition. A fetch at 0 finds damage.
type trimmedBroker struct{ stubBroker }

func (trimmedBroker) Fetch(_ id.Partition, f partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	a := partitions.FetchAnswer{LogStart: 2, HighWatermark: 5}
	if f.Offset < 2 || f.Offset > 5 {
		a.Err = partitions.Bounds{LogStart: 2, HighWatermark: 5}.OutOfRange(f.Offset)
	}
	if f.Offset == 0 {
		a.Err = errors.Join(partitions.ErrDamaged, a.Err)
	}
	done(a)
	return func() {}
}

func (trimmedBroker) ListOffsets(_ id.Partition, q partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	a := partitions.OffsetAnswer{Offset: 5, Time: -1}
	if q.At == partitions.OffsetEarliest {
		a.Offset = 2
	}
	done(a)
}

func TestResetAfterRetentionSkipsNoRetainedRecord(t *testing.T) {
	fetch := func(offset int64) kmsg.Request {
		r, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		p.FetchOffset, p.PartitionMaxBytes = offset, 100
		r.Version, r.MaxBytes, r.Topics = 11, 100, []kmsg.FetchRequestTopic{{Topic: "ab", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		return r
	}
	list := func(timestamp int64, numbers ...int32) kmsg.Request {
		r := kmsg.NewPtrListOffsetsRequest()
		r.Version, r.Topics = 4, []kmsg.ListOffsetsRequestTopic{{Topic: "ab"}}
		for _, n := range numbers {
			r.Topics[0].Partitions = append(r.Topics[0].Partitions,
				kmsg.ListOffsetsRequestTopicPartition{Partition: n, CurrentLeaderEpoch: -1, Timestamp: timestamp})
		}
		return r
	}
	end := list(latestTime, 0)
	for name, test := range map[string]struct {
		requests []kmsg.Request
		want     []int64 // the listed offsets of partition 0
	}{
		"reset to the end":       {[]kmsg.Request{end, fetch(1), end, end}, []int64{5, 2, 5}},
		"reset to the start":     {[]kmsg.Request{fetch(1), list(earliestTime, 0), end}, []int64{2, 5}},
		"range before the reset": {[]kmsg.Request{fetch(1), list(earliestTime, 0), end, end, end}, []int64{2, 5, 2, 5}},
		"damage":                 {[]kmsg.Request{fetch(0), end}, []int64{5}},
		"seek":                   {[]kmsg.Request{fetch(1), fetch(5), end}, []int64{5}},
		"beyond the end":         {[]kmsg.Request{fetch(9), end}, []int64{5}},
		"lag before the reset":   {[]kmsg.Request{fetch(1), list(latestTime, 0, 1), end}, []int64{5, 2}},
	} {
		s, shared, frames := newTestSession(trimmedBroker{newStubBroker(t, nil)})
		var got []int64
		for i, r := range test.requests {
			if _, err := s.Take(kmsg.NewRequestFormatter().AppendRequest(nil, r, 7)[4:], shared.Bytes.Hold(), time.Time{}); err != nil {
				t.Fatal(err)
			}
			if resp, listed := r.ResponseKind().(*kmsg.ListOffsetsResponse); listed {
				if err := resp.ReadFrom((*frames)[i].Payload()[4:]); err != nil {
					t.Fatal(err)
				}
				got = append(got, resp.Topics[0].Partitions[0].Offset)
			}
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
