package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/id"
)

// deposedBroker serves fetches as a deposed leader would, and ListOffsets with the partition's true
// end.
type deposedBroker struct {
	stubBroker
	ends id.Offset
	err  error // the error of ListOffsets
}

func (d deposedBroker) Fetch(_ id.Partition, f partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	done(partitions.FetchAnswer{Err: &partitions.RangeError{Err: partitions.ErrOffsetOutOfRange, Asked: f.Offset, LogStart: 2, LogEnd: 5}, LogStart: 2, HighWatermark: 5})
	return func() {}
}

func (d deposedBroker) ListOffsets(_ id.Partition, _ partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	done(partitions.OffsetAnswer{Offset: d.ends, Time: -1, Err: d.err})
}

// OFFSET_OUT_OF_RANGE makes a consumer reset its position, so it is returned only if it is certain.
func TestReadersDoNotBeginAnew(t *testing.T) {
	for _, test := range []struct {
		name string
		at   int64
		err  error
		code int16
	}{
		{"below the beginning", 1, partitions.ErrNotReady, codeOffsetOutOfRange},
		{"where others have more", 9, nil, codeNotLeader},
		{"behind everything", 10, nil, codeOffsetOutOfRange},
		{"while nobody knows", 9, partitions.ErrNotReady, codeOffsetNotAvailable},
	} {
		s, shared, frames := newTestSession(deposedBroker{newStubBroker(t, nil), 9, test.err})
		r := kmsg.NewPtrFetchRequest()
		p := kmsg.NewFetchRequestTopicPartition()
		p.FetchOffset, p.PartitionMaxBytes = test.at, 100
		r.Version, r.MaxBytes, r.Topics = 11, 100, []kmsg.FetchRequestTopic{{Topic: "ab", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		if _, err := s.Take(kmsg.NewRequestFormatter().AppendRequest(nil, r, 7)[4:], shared.Bytes.Hold(), time.Time{}); err != nil {
			t.Fatal(err)
		}
		resp := kmsg.NewPtrFetchResponse()
		resp.Version = 11
		if err := resp.ReadFrom((*frames)[0].Payload()[4:]); err != nil {
			t.Fatal(err)
		}
		if code := resp.Topics[0].Partitions[0].ErrorCode; code != test.code {
			t.Errorf("%s: code %d, not %d", test.name, code, test.code)
		}
	}
}
