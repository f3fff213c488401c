package exchange

import (
	"bytes"
	"slices"
	"strings"

	"troupe/gateway/protocol"
	"troupe/gateway/schema/wire"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// This file has the phases that replace those with side effects when a redriveStep only lists letters.

// LetterList turns a Redrive into a dry run that describes its letters.
type LetterList struct {
	// Limit and ValueBytes are as in protocol.ListDeadLettersRequest. Limit must be positive.
	Limit, ValueBytes int
	// ClientError converts the error of a single letter.
	ClientError func(error) *protocol.Error

	Letters []protocol.DeadLetter
}

// add describes a letter, and returns the number of bytes that it has copied.
func (list *LetterList) add(partition int32, d *queues.DeadLetter, r *batch.Record) int {
	// Any producer of the topic can write these headers, so they may be of any length.
	text := func(s string) string { return strings.ToValidUTF8(s[:min(len(s), queues.MaxReasonBytes)], "\uFFFD") }
	prefix := func(b []byte) ([]byte, int32) {
		if b == nil {
			return nil, -1
		}
		return bytes.Clone(b[:min(len(b), list.ValueBytes)]), int32(len(b))
	}
	l := protocol.DeadLetter{
		LetterPartition: partition, LetterOffset: r.Offset, Time: max(r.Timestamp, noTimestamp),
		Topic: text(string(d.Topic)), Partition: d.Partition, Offset: d.Offset, Deliveries: int32(d.Count),
		Reason: text(d.Message), Copy: text(string(d.Copy)),
	}
	l.Key, l.KeySize = prefix(r.Key)
	l.Value, l.ValueSize = prefix(r.Value)
	l.KeySchema, l.ValueSchema = listedHeader(r, wire.KeyHeader), listedHeader(r, wire.ValueHeader)
	list.Letters = append(list.Letters, l)
	return len(l.Key) + len(l.Value)
}

// maxListedHeader leaves ample room for a schema's GUID and a Protobuf message's indexes.
const maxListedHeader = 256

// listedHeader returns a copy of the last header with the given name, unless it is too long.
func listedHeader(r *batch.Record, name string) []byte {
	var value []byte
	for _, h := range r.Headers {
		if h.Key == name {
			value = h.Value
		}
	}
	if len(value) > maxListedHeader {
		return nil
	}
	return bytes.Clone(value)
}

// describeUnopened returns the status of an internal queue that does not exist yet: all letters are
// pending. A list must not create that queue.
func (s *redriveStep) describeUnopened(p id.Partition, done func(*queues.Status, error)) {
	s.queues.broker.ListOffsets(p, partitions.ListOffsets{At: partitions.OffsetLatest}, func(a partitions.OffsetAnswer) {
		done(&queues.Status{LogStart: a.LogStart, HighWatermark: a.HighWatermark}, a.Err)
	})
}

// previewSource sets the outcomes that an OpRedrive would have.
func (s *redriveStep) previewSource(src *source, done func()) {
	s.queues.Do(s.Queue, src.partition, queues.Request{Op: queues.OpDescribe, Detail: true}, func(a queues.Answer) {
		defer done()
		src.fail(nothingDone(a.Err))
		if a.Err != nil {
			return
		}
		var finished []queues.Span
		for _, l := range src.letters {
			if a.Status.LogStart <= l.Offset && l.Offset < a.Status.Next && !containsOffset(a.Status.Unfinished, l.Offset) {
				finished = appendOffset(finished, l.Offset)
			}
		}
		src.setOutcomes(finished, a.Status)
	})
}

func containsOffset(spans []queues.Span, offset id.Offset) bool {
	_, found := slices.BinarySearchFunc(spans, offset, func(s queues.Span, offset id.Offset) int {
		switch {
		case s.Next <= offset:
			return -1
		case s.First > offset:
			return 1
		}
		return 0
	})
	return found
}

// report completes the list with the letters' outcomes.
func (s *redriveStep) report() {
	for i := range s.letters {
		switch l, listed := &s.letters[i], &s.List.Letters[i]; {
		case l.err != nil:
			listed.Err = s.List.ClientError(l.originalError())
		case l.outcome == outcomeRedriven:
			listed.Outcome = protocol.RedriveOriginal
		case l.outcome == outcomeCopied:
			listed.Outcome = protocol.RedriveCopy
		case l.outcome == outcomeSkipped:
			listed.Outcome = protocol.RedriveSkip
		case l.compacted:
			listed.Outcome = protocol.RedriveCompacted
		default:
			listed.Outcome = protocol.RedriveMissing
		}
	}
	s.advanceCursor(s.read.Next)
}
