package native

import (
	"fmt"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var restoreRecordsAPI = api{
	number: protocol.APIRestoreRecords, ordering: afterChanges,
	needs: administrator, run: by((*Session).restoreRecords),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.RestoreRecordsRequest) bool {
		return seen.Knows(r.Topic, r.TopicID, r.Partition)
	}),
}

// restoreRecords appends batches at their original offsets. Each names the offset that it follows,
// so none can be appended after a failed one, and the client can repeat the whole request.
func (s *Session) restoreRecords(c call, r *protocol.RestoreRecordsRequest, seen exchange.CatalogView) {
	about := subjectPartition(r.Topic, r.Partition)
	t, err := seen.ResolvePartition(r.Topic, r.TopicID, r.Partition)
	if err != nil {
		c.reject(s.clientError(about, err))
		return
	}
	if t.Restore.Phase != catalog.RestoreLoading {
		c.reject(errNotLoading(about, t))
		return
	}
	produces, err := s.restoredRange(r)
	if err != nil {
		c.reject(s.clientError(about, err))
		return
	}
	p := id.Partition{Topic: t.ID, Number: r.Partition}
	if len(produces) == 0 {
		s.restoredEnd(c, about, t, p)
		return
	}
	responses := make([]partitions.ProduceAnswer, len(produces))
	respond := func() {
		for _, a := range responses {
			if a.Err != nil { // the first error is the cause of the others
				c.reject(s.clientError(about, a.Err))
				return
			}
		}
		c.reply(&protocol.RestoreRecordsResponse{HighWatermark: responses[len(responses)-1].HighWatermark})
	}
	all := exchange.NewGather(len(produces), func() {
		if t.Restore.Mirror && mayFollowCutover(responses, r.Next) {
			s.unlessCutOver(c, about, t.ID, respond)
			return
		}
		respond()
	})
	for i, produce := range produces {
		s.broker.Produce(p, produce, func(a partitions.ProduceAnswer) {
			responses[i] = a
			all.Done()
		})
	}
}

// restoredEnd responds with the offset up to which a partition is restored.
func (s *Session) restoredEnd(c call, about string, t *catalog.Topic, p id.Partition) {
	s.broker.ListOffsets(p, partitions.ListOffsets{At: partitions.OffsetLatest}, func(a partitions.OffsetAnswer) {
		respond := func() { c.reply(&protocol.RestoreRecordsResponse{HighWatermark: a.HighWatermark}) }
		switch {
		case a.Err != nil:
			c.reject(s.readError(about, a.Err))
		case t.Restore.Mirror:
			s.unlessCutOver(c, about, t.ID, respond)
		default:
			respond()
		}
	})
}

// restoredRange validates a request's batches, and returns one produce for each batch and each gap.
func (s *Session) restoredRange(r *protocol.RestoreRecordsRequest) ([]partitions.Produce, error) {
	produces, at := make([]partitions.Produce, 0, len(r.Batches)+1), r.From
	extend := func(next id.Offset, b []byte) {
		if next > at {
			produces = append(produces, partitions.Produce{
				Batch: b, Acks: partitions.AcksQuorum, ExpectEnd: at, Restore: partitions.Restore{Next: next},
			})
			at = next
		}
	}
	limits := s.limits.Batches(batch.MaxBytes)
	limits.AllowCompacted = true
	for _, b := range r.Batches {
		var h batch.Header
		var err error
		s.shared.Inflate.With(func(d *batch.Decompressor) { h, err = d.AdmitStored(b, limits) })
		if err != nil {
			return nil, fmt.Errorf("batch after offset %d: %w", at, err)
		}
		if h.BaseOffset < at || h.NextOffset() <= h.BaseOffset || h.NextOffset() > r.Next {
			return nil, fmt.Errorf("the batch at offset %d is outside the expected offset range %d to %d: %w",
				h.BaseOffset, at, r.Next, partitions.ErrInvalidBatch)
		}
		if h.Records == 0 {
			// Without a timestamp the batch would count as written now, for retention and searches by time.
			batch.StampNewest(b, 0)
		}
		extend(h.BaseOffset, nil)
		extend(h.NextOffset(), b)
	}
	extend(r.Next, nil)
	return produces, nil
}
