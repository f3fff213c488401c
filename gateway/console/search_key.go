package console

import (
	"context"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// useIndex makes a search for one key read the topic's index, if that would find what a scan finds.
func (v *visit) useIndex(ctx context.Context, s *search) {
	key, topic := s.filter.Key(), v.broker.Catalog().Topic(id.Topic(s.topic))
	if key == nil || topic == nil || !topic.Indexed() {
		return
	}
	newest := new(protocol.ReadKeyResponse)
	err := v.request(ctx, &protocol.ReadKeyRequest{
		Topic: s.topic, TopicID: topic.ID, Key: key, After: protocol.NoOffset, Before: protocol.NoOffset, NewestFirst: true, Limit: 1,
	}, newest)
	// A filter compares a key with a schema as JSON, but the index has its stored bytes.
	mayHaveSchema := newest.Records.Len() == 0 && v.checkRegistry() == nil
	if err != nil || newest.Misplaced > 0 || mayHaveSchema {
		return
	}
	s.key = key
	s.left = slices.DeleteFunc(s.left, func(r offsetRange) bool { return r.Partition != newest.Partition })
}

// keyWindow is window for a search that uses the index. ok is false if the index has failed, and nothing was read.
func (s *search) keyWindow(ctx context.Context, c *conversation, one *offsetRange, want int) (found []*row, ok bool, err error) {
	if err := s.pace.begin(ctx); err != nil {
		return nil, true, err
	}
	defer s.pace.end(ctx)
	s.beginFetch(ctx)
	page := new(protocol.ReadKeyResponse)
	err = c.conn.RequestAndHold(ctx, &protocol.ReadKeyRequest{
		Topic: s.topic, Key: s.key, After: one.From - 1, Before: one.Until, NewestFirst: s.newest,
		Limit: int32(min(want, protocol.MaxKeyRecords)),
	}, page)
	if err != nil || page.Partition != one.Partition {
		return nil, ctx.Err() != nil, ctx.Err()
	}
	s.bytes += int64(page.Records.Bytes())
	for r := range page.Records.All() {
		record := &decodedRecord{decoder: s.decoder, Record: &batch.Record{Offset: r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value}}
		for _, h := range r.Headers {
			record.Headers = append(record.Headers, batch.RecordHeader{Key: h.Name, Value: h.Value})
		}
		matched, err := s.matches(record)
		if err != nil {
			return nil, true, err
		}
		if s.edge = r.Timestamp; matched {
			shown := rowOf(one.Partition, record, partBytes, s.compacted)
			shown.MayWrite, found = s.mayWrite, append(found, shown)
		}
	}
	before := partitions.Between(one.From, one.Until)
	switch {
	case !page.More:
		one.From = one.Until
	case s.newest:
		one.Until = page.Next
	default:
		one.From = page.Next + 1
	}
	s.read, s.matched = s.read+before-partitions.Between(one.From, one.Until), s.matched+int64(len(found))
	return found, true, nil
}
