package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// twoEpochs has offsets 0 to 3 in epoch 2, and 4 to 9 in the current epoch 5.
type twoEpochs struct {
	stubBroker
	batch []byte
}

func (b twoEpochs) Fetch(_ id.Partition, f partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	a := partitions.FetchAnswer{Term: 5, HighWatermark: 10, Batches: [][]byte{b.batch}}
	if f.Offset > 10 {
		a.Batches, a.Err = nil, &partitions.RangeError{Err: partitions.ErrOffsetOutOfRange, Asked: f.Offset, LogEnd: 10}
	}
	done(a)
	return func() {}
}

func (twoEpochs) ListOffsets(_ id.Partition, q partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	a := partitions.OffsetAnswer{Term: 5, HighWatermark: 10, Epoch: 5, Offset: 10}
	if q.At == partitions.OffsetEpochEnd && q.Epoch < 5 {
		a.Epoch, a.Offset = 2, 4
	}
	done(a)
}

func TestLastFetchedEpoch(t *testing.T) {
	b := twoEpochs{newStubBroker(t, nil), batchOf(t, 10)}
	b.state = new(*b.state)
	b.state.Level = catalog.NewestLevel
	for _, c := range []struct {
		lastFetched int32
		offset      int64
		code        int16
		epoch       int32
		end         int64
	}{
		{anyEpoch, 6, codeNone, -1, -1}, {0, 6, codeNone, -1, -1}, {2, 4, codeNone, -1, -1}, {5, 6, codeNone, -1, -1},
		{2, 5, codeNone, 2, 4}, {3, 3, codeNone, 2, 4}, {2, 11, codeNone, 2, 4}, {5, 11, codeNone, 5, 10},
		{6, 6, codeOffsetOutOfRange, -1, -1}, {anyEpoch, 11, codeOffsetOutOfRange, -1, -1},
	} {
		for _, sessionEpoch := range []int32{finalEpoch, initialEpoch} {
			s, shared, frames := newTestSession(b)
			s.fetchSessions = NewFetchSessions(s.cfg.Limits, func() uint64 { return 7 })
			r := fetchOne(12, anyEpoch)
			p := &r.Topics[0].Partitions[0]
			r.SessionEpoch, p.LastFetchedEpoch, p.FetchOffset = sessionEpoch, c.lastFetched, c.offset
			submit(t, s, shared, r)
			got := read[*kmsg.FetchResponse](t, r, (*frames)[0]).Topics[0].Partitions[0]
			if d := got.DivergingEpoch; got.ErrorCode != c.code || d.Epoch != c.epoch || d.EndOffset != c.end ||
				(len(got.RecordBatches) > 0) != (c.code == codeNone && c.end < 0) {
				t.Errorf("%+v, session epoch %d: %+v", c, sessionEpoch, got)
			}
		}
	}
}
