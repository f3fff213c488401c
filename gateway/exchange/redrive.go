package exchange

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// Bounds of one step of a redrive.
const (
	redriveLetters   = 1000
	redriveReadBytes = 1 << 20
	redriveCopyBytes = 4 << 20
	// maxKeptLetters bounds the letters of a partition that a redrive passes but keeps. Together with
	// one step's letters, it must stay below queues.MaxUnfinished.
	maxKeptLetters = 10_000
)

// Redrive is one step of a redrive: its request, and after the completion its result.
//
// Which letters are not redriven yet is the state of an internal queue on the dead-letter topic: they
// are its unfinished records. Nothing acquires them. A step reads that state and some letters, makes
// their originals available, and only then stores the new state with an OpReset. So an interrupted step
// is repeated, and a concurrent step can only store a state in which more letters are pending.
type Redrive struct {
	Queue   string
	Missing protocol.Missing
	// Cursor is empty for the first step. The step replaces it, and it is empty again after the last.
	Cursor []protocol.RedriveRange
	// Allowed checks the client's permission on a topic. It may be nil.
	Allowed func(op catalog.Operation, topic id.Topic) error
	// Run runs work that would hold up a completion. Shared and Limits are the gateway's.
	Run    func(func())
	Shared *Shared
	Limits *Limits

	// Done is set after the last step. The counts are as in protocol.RedriveQueueResponse.
	Done                                       bool
	Redriven, Copied, Gone, Compacted, Skipped int64
}

// redriveStep is a Redrive in progress. Its phases run one after the other.
type redriveStep struct {
	*Redrive
	queues *Queues
	done   func(error)

	topic    *catalog.Topic // the dead-letter topic
	position string         // name of the internal queue
	at       id.Partition   // the partition of the topic that this step reads
	status   queues.Status  // of the internal queue there
	read     queues.Span    // the offsets that this step decides
	letters  []letter
}

// letter is a dead letter of the queue that is not redriven yet.
type letter struct {
	queues.DeadLetter
	at id.Offset
	// trusted is set if the letter names a present topic by its ID, so that its offset needs no proof.
	trusted bool
	record  *batch.Record // the copy of the original; nil unless it is complete and may be needed
	// compacted is set if the letter's topic is compacted, so that its copy must not be produced.
	compacted bool
	outcome   outcome
	err       error // why its outcome is still pending
}

// outcome is what a step has found out about a letter.
type outcome uint8

const (
	outcomePending outcome = iota
	outcomeRedriven
	outcomeSkipped
	outcomeMissing
	outcomeCopied
)

// Redrive performs a step. After an error, r is valid too, and the step can be repeated with it.
func (q *Queues) Redrive(r *Redrive, done func(error)) {
	s := &redriveStep{Redrive: r, queues: q, done: done, position: catalog.RedrivePrefix + r.Queue}
	state := q.broker.Catalog()
	name := state.QueueSettings(r.Queue).DeadLetterTopic
	s.topic = state.Topic(name)
	if s.topic == nil {
		done(fmt.Errorf("the dead-letter topic %q does not exist: %w", name, partitions.ErrUnknownTopic))
		return
	}
	s.Cursor = slices.Clone(s.Cursor)
	begin := s.describe
	if len(s.Cursor) == 0 {
		begin = s.plan
	}
	if state.QueueID(s.position, s.topic.ID) != 0 {
		begin()
		return
	}
	q.broker.ChangeQueues(catalog.OpenQueue{Name: s.position, Topics: []id.TopicID{s.topic.ID}}, func(err error) {
		if err != nil {
			done(nothingDone(err))
			return
		}
		begin()
	})
}

// plan fixes the letters that the redrive covers.
func (s *redriveStep) plan() {
	all := PartitionsOf(s.queues.broker.Catalog(), []id.TopicID{s.topic.ID})
	s.queues.Describe(s.position, all, DescribeOptions{}, func(statuses []QueueStatus) {
		for _, status := range statuses {
			if status.Err != nil {
				s.Cursor = nil
				s.done(s.letterError(status.Partition, status.Err))
				return
			}
			if next := max(status.Start, status.LogStart); next < status.HighWatermark {
				r := protocol.RedriveRange{Partition: status.Partition.Number, Next: next, End: status.HighWatermark}
				s.Cursor = append(s.Cursor, r)
			}
		}
		s.Done = len(s.Cursor) == 0
		if s.Done {
			s.done(nil)
			return
		}
		s.describe()
	})
}

func (s *redriveStep) letterError(p id.Partition, err error) error {
	return fmt.Errorf("dead-letter topic %q partition %d: %w", s.topic.Name, p.Number, err)
}

// describe reads which letters of the cursor's first partition are pending, and fetches the next ones.
func (s *redriveStep) describe() {
	r := s.Cursor[0]
	s.at = (id.Partition{Topic: s.topic.ID, Number: r.Partition})
	if int(r.Partition) >= len(s.topic.Partitions) {
		s.done(fmt.Errorf("the redrive cursor names a partition that dead-letter topic %q does not have: %w",
			s.topic.Name, queues.ErrInvalid))
		return
	}
	s.queues.Do(s.position, s.at, queues.Request{Op: queues.OpDescribe, Detail: true}, func(a queues.Answer) {
		if a.Err != nil {
			s.done(s.letterError(s.at, nothingDone(a.Err)))
			return
		}
		s.status = *a.Status
		s.status.Next = max(s.status.Next, s.status.LogStart)
		from := s.nextPending(max(r.Next, s.status.LogStart))
		s.read = queues.Span{First: from, Next: from}
		switch kept := countOffsets(s.status.Unfinished); {
		case from >= min(r.End, s.status.HighWatermark):
			s.advanceCursor(r.End)
		case from == s.status.Next && kept >= maxKeptLetters:
			s.done(s.letterError(s.at, fmt.Errorf("%d dead letters were not redriven because their original "+
				"records no longer exist, and at most %d can be skipped; discard them, or, unless their topic "+
				"is compacted, redrive them as copies: %w",
				kept, maxKeptLetters, queues.ErrLimit)))
		default:
			s.queues.broker.Fetch(s.at, partitions.Fetch{Offset: from, MaxBytes: redriveReadBytes},
				func(a partitions.FetchAnswer) { s.Run(func() { s.fetched(a) }) })
		}
	})
}

// nextPending returns the first pending offset from the given one on. It never passes letters that
// no step has read, whatever the client's cursor says.
func (s *redriveStep) nextPending(from id.Offset) id.Offset {
	i, _ := slices.BinarySearchFunc(s.status.Unfinished, from, func(span queues.Span, from id.Offset) int {
		return cmp.Compare(span.Next-1, from)
	})
	if i < len(s.status.Unfinished) {
		return max(s.status.Unfinished[i].First, from)
	}
	return s.status.Next
}

func (s *redriveStep) fetched(a partitions.FetchAnswer) {
	err := nothingDone(a.Err)
	if err == nil {
		s.read.Next = max(s.read.Next, a.Skip)
		s.Shared.Inflate.With(func(d *batch.Decompressor) { err = s.collect(d, a.Batches) })
	}
	if a.Lease != nil {
		a.Lease.Release()
	}
	if err == nil && s.read.Len() == 0 {
		err = fmt.Errorf("offset %d cannot be read yet: %w", s.read.First, partitions.ErrNotReady)
	}
	if err != nil {
		s.done(s.letterError(s.at, err))
		return
	}
	s.redriveOriginals(func() { s.copyMissing(s.store) })
}

// collect selects the queue's pending letters, and extends s.read over the records that it has seen.
// A step reads either kept letters or new ones, so that the limit on kept ones holds.
func (s *redriveStep) collect(d *batch.Decompressor, batches [][]byte) error {
	state, end, copied := s.queues.broker.Catalog(), s.Cursor[0].End, 0
	if s.read.First < s.status.Next {
		end = min(end, s.status.Next)
	}
	for _, b := range batches {
		err := d.Walk(b, s.Limits.DecompressedBytes, s.Limits.BatchHeaders, func(r *batch.Record) bool {
			if len(s.letters) == redriveLetters || copied > redriveCopyBytes {
				end = min(end, r.Offset)
			}
			if r.Offset >= end {
				return false
			}
			if r.Offset < s.read.First || r.Offset < s.status.Next && s.nextPending(r.Offset) != r.Offset {
				return true
			}
			parsed, own, ok := queues.ParseDeadLetter(r.Headers)
			if !ok || parsed.Queue != s.Queue {
				return true
			}
			l := letter{DeadLetter: parsed, at: r.Offset}
			l.trusted = l.Cluster == state.Cluster && state.Topics.At(l.TopicID) != nil
			if l.trusted && l.QueueID < state.QueueID(s.Queue, l.TopicID) { // of an earlier queue with this name
				return true
			}
			if (s.Missing == protocol.MissingCopy || !l.trusted) && parsed.Copy == queues.CopyComplete {
				l.record = cloneRecord(r.Key, r.Value, own)
				copied += batch.RecordBound(r.Key, r.Value, own)
			}
			s.letters = append(s.letters, l)
			return true
		})
		if err != nil {
			return err
		}
		s.read.Next = max(s.read.Next, NextOffset(b))
		if s.read.Next >= end {
			break
		}
	}
	s.read.Next = min(s.read.Next, end)
	return nil
}

func cloneRecord(key, value []byte, headers []batch.RecordHeader) *batch.Record {
	r := &batch.Record{Key: bytes.Clone(key), Value: bytes.Clone(value), Headers: slices.Clone(headers)}
	for i := range r.Headers {
		r.Headers[i].Value = bytes.Clone(r.Headers[i].Value)
	}
	return r
}

// isCopyOf reports whether the letter has a complete copy that equals a record.
func (l *letter) isCopyOf(r *batch.Record) bool {
	return l.record != nil && bytes.Equal(l.record.Key, r.Key) && bytes.Equal(l.record.Value, r.Value) &&
		slices.EqualFunc(l.record.Headers, r.Headers, func(a, b batch.RecordHeader) bool {
			return a.Key == b.Key && bytes.Equal(a.Value, b.Value)
		})
}

// store counts the letters' outcomes, and stores which letters are still pending.
func (s *redriveStep) store() {
	var kept []queues.Span
	var failure error
	for i := range s.letters {
		l := &s.letters[i]
		switch {
		case l.err != nil:
			failure = cmp.Or(failure, fmt.Errorf("topic %q partition %d: %w", l.Topic, l.Partition, l.err))
		case l.outcome == outcomeRedriven:
			s.Redriven++
		case l.outcome == outcomeCopied:
			s.Copied++
		case l.outcome == outcomeSkipped:
			s.Skipped++
		}
		if l.err != nil || l.outcome == outcomeMissing && s.Missing != protocol.MissingDiscard {
			kept = appendOffset(kept, l.at)
		}
	}
	r := queues.Request{
		Op: queues.OpReset, Offset: max(s.status.Next, s.read.Next), Spans: replaceSpans(s.status.Unfinished, s.read, kept),
	}
	s.queues.Do(s.position, s.at, r, func(a queues.Answer) {
		if a.Err != nil {
			failure = s.letterError(s.at, a.Err)
		}
		if failure != nil {
			s.done(failure) // the next step finds the missing originals again, and counts them
			return
		}
		for i := range s.letters {
			if l := &s.letters[i]; l.outcome == outcomeMissing {
				s.Gone++
				if l.compacted {
					s.Compacted++
				}
			}
		}
		s.advanceCursor(s.read.Next)
	})
}

func (s *redriveStep) advanceCursor(next id.Offset) {
	s.Cursor[0].Next = next
	if next >= s.Cursor[0].End {
		s.Cursor = s.Cursor[1:]
	}
	s.Done = len(s.Cursor) == 0
	s.done(nil)
}

// appendOffset adds an offset, which is at least the last one added, to ascending spans.
func appendOffset(spans []queues.Span, offset id.Offset) []queues.Span {
	if n := len(spans); n > 0 && offset <= spans[n-1].Next {
		spans[n-1].Next = offset + 1
		return spans
	}
	return append(spans, queues.Span{First: offset, Next: offset + 1})
}

// replaceSpans returns the parts of spans that lie outside within, and inside in their place.
func replaceSpans(spans []queues.Span, within queues.Span, inside []queues.Span) []queues.Span {
	var below, above []queues.Span
	for _, s := range spans {
		if s.First < within.First {
			below = append(below, queues.Span{First: s.First, Next: min(s.Next, within.First)})
		}
		if s.Next > within.Next {
			above = append(above, queues.Span{First: max(s.First, within.Next), Next: s.Next})
		}
	}
	return slices.Concat(below, inside, above)
}
