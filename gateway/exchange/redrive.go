package exchange

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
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
//
// In a queue without a dead-letter topic, a step covers the records that the queue keeps; see keptStep.
type Redrive struct {
	Queue   string
	Missing protocol.Missing
	// Cursor is empty for the first step. The step replaces it, and it is empty again after the last.
	Cursor []protocol.RedriveRange
	// Chosen limits the redrive to the letters in Cursor, whose ranges must be ascending. All others
	// stay pending. With Discard, the letters are finished without a redrive.
	Chosen, Discard bool
	// List, if not nil, makes the step a dry run.
	List *LetterList
	// Allowed checks the client's permission on a topic. It may be nil.
	Allowed func(op catalog.Operation, topic id.Topic) error
	// MayReadKept replaces it for kept records. No dead letter has told the client the names of their topics.
	MayReadKept func(id.Topic) error
	// Run runs work that would hold up a completion. Shared and Limits are the gateway's.
	Run    func(func())
	Shared *Shared
	Limits *Limits

	// Done is set after the last step. The counts are as in protocol.RedriveQueueResponse.
	Done                                       bool
	Redriven, Copied, Gone, Compacted, Skipped int64
	Discarded                                  int64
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
	passed   []id.Offset // the pending letters within read that were not chosen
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

func (l *letter) originalError() error {
	return fmt.Errorf("topic %q partition %d: %w", l.Topic, l.Partition, l.err)
}

// outcome is what a step has found out about a letter.
type outcome uint8

const (
	outcomePending outcome = iota
	outcomeRedriven
	outcomeSkipped
	outcomeMissing
	outcomeCopied
	outcomeDiscarded
)

// Redrive performs a step. After an error, r is valid too, and the step can be repeated with it.
func (q *Queues) Redrive(r *Redrive, done func(error)) {
	s := &redriveStep{Redrive: r, queues: q, done: done, position: catalog.RedrivePrefix + r.Queue}
	state := q.broker.Catalog()
	name := state.QueueSettings(r.Queue).DeadLetterTopic
	s.Cursor = slices.Clone(s.Cursor)
	if slices.ContainsFunc(s.Cursor, func(r protocol.RedriveRange) bool { return (r.TopicID == 0) == (name == "") }) {
		done(fmt.Errorf("the cursor must have topic IDs exactly if the queue has no dead-letter topic; list the "+
			"dead records again, with a current troupe command or client: %w", queues.ErrInvalid))
		return
	}
	if name == "" {
		s.redriveKept()
		return
	}
	s.topic = state.Topic(name)
	if s.topic == nil {
		done(fmt.Errorf("the dead-letter topic %q does not exist: %w", name, partitions.ErrUnknownTopic))
		return
	}
	begin := s.describe
	if len(s.Cursor) == 0 && s.Chosen {
		s.Done = true
		done(nil)
		return
	} else if len(s.Cursor) == 0 {
		begin = s.plan
	}
	if state.QueueID(s.position, s.topic.ID) != 0 || s.List != nil {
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
	statuses := make([]QueueStatus, len(all))
	each(len(all), partitionWindow, func(i int, next func()) {
		s.describePosition(all[i], false, func(status *queues.Status, err error) {
			statuses[i] = QueueStatus{Partition: all[i], Err: nothingDone(err)}
			if err == nil {
				statuses[i].Status = *status
			}
			next()
		})
	}, func() {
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

// describePosition returns the status of the internal queue in a partition of the dead-letter topic.
func (s *redriveStep) describePosition(p id.Partition, detail bool, done func(*queues.Status, error)) {
	if s.List != nil && s.queues.broker.Catalog().QueueID(s.position, p.Topic) == 0 {
		s.describeUnopened(p, done)
		return
	}
	s.queues.Do(s.position, p, queues.Request{Op: queues.OpDescribe, Detail: detail}, func(a queues.Answer) {
		done(a.Status, a.Err)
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
	s.describePosition(s.at, true, func(status *queues.Status, err error) {
		if err != nil {
			s.done(s.letterError(s.at, nothingDone(err)))
			return
		}
		s.status = *status
		s.status.Next = max(s.status.Next, s.status.LogStart)
		from := s.nextPending(max(r.Next, s.status.LogStart))
		s.read = queues.Span{First: from, Next: from}
		kept := countOffsets(replaceSpans(s.status.Unfinished, queues.Span{First: from, Next: math.MaxInt64}, nil))
		// Offsets that a redrive of chosen letters has passed are unread, like those from Next on.
		grows := from == s.status.Next || len(s.status.Unfinished) >= queues.MaxUnfinished-redriveLetters-1
		switch {
		case from >= s.status.HighWatermark:
			s.advanceCursor(math.MaxInt64)
		case from >= r.End:
			s.advanceCursor(from)
		case grows && kept >= maxKeptLetters && !s.selective():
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

// nextPending returns the first pending offset from the given one on. In a full redrive, it never
// passes letters that no step has read, whatever the client's cursor says.
func (s *redriveStep) nextPending(from id.Offset) id.Offset {
	i, _ := slices.BinarySearchFunc(s.status.Unfinished, from, func(span queues.Span, from id.Offset) int {
		return cmp.Compare(span.Next-1, from)
	})
	if i < len(s.status.Unfinished) {
		return max(s.status.Unfinished[i].First, from)
	}
	if s.selective() {
		return max(s.status.Next, from)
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
	if err == nil && s.Chosen {
		err = s.checkPending()
	}
	switch {
	case err != nil:
		s.done(s.letterError(s.at, err))
	case s.List != nil:
		s.redriveOriginals(func() { s.copyMissing(s.report) })
	case s.Discard:
		s.discard()
		s.store()
	default:
		s.redriveOriginals(func() { s.copyMissing(s.store) })
	}
}

// collect selects the queue's pending letters, and extends s.read over the records that it has seen.
// A step reads either kept letters or new ones, so that the limit on kept ones holds.
func (s *redriveStep) collect(d *batch.Decompressor, batches [][]byte) error {
	state, chosen, limit, copied := s.queues.broker.Catalog(), s.chosenSpans(), redriveLetters, 0
	end := chosen[len(chosen)-1].Next
	if s.List != nil {
		limit = s.List.Limit
	}
	if s.read.First < s.status.Next {
		end = min(end, s.status.Next)
	}
	for _, b := range batches {
		err := d.Walk(b, s.Limits.DecompressedBytes, s.Limits.BatchHeaders, func(r *batch.Record) bool {
			if len(s.letters) == limit || len(s.passed) == redriveLetters || copied > redriveCopyBytes {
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
			original := state.Topics.At(parsed.TopicID)
			trusted := parsed.Cluster == state.Cluster && original != nil
			if trusted && original.Renamed != 0 {
				parsed.Topic = original.Name
			}
			l := letter{DeadLetter: parsed, at: r.Offset, trusted: trusted}
			if l.trusted && l.QueueID < state.QueueID(s.Queue, l.TopicID) { // of an earlier queue with this name
				return true
			}
			if s.selective() && !containsOffset(chosen, r.Offset) {
				s.passed = append(s.passed, r.Offset)
				return true
			}
			if s.List != nil {
				copied += s.List.add(s.at.Number, &parsed, r)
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
	var failure error
	for i := range s.letters {
		l := &s.letters[i]
		switch {
		case l.err != nil:
			failure = cmp.Or(failure, l.originalError())
		case l.outcome == outcomeRedriven:
			s.Redriven++
		case l.outcome == outcomeCopied:
			s.Copied++
		case l.outcome == outcomeSkipped:
			s.Skipped++
		}
	}
	pending := s.pendingAfter(func(l *letter) bool {
		return l.err != nil || l.outcome == outcomeMissing && s.Missing != protocol.MissingDiscard
	})
	r := queues.Request{Op: queues.OpReset, Offset: max(s.status.Next, s.read.Next), Spans: pending}
	s.queues.Do(s.position, s.at, r, func(a queues.Answer) {
		if a.Err != nil {
			failure = s.letterError(s.at, a.Err)
		}
		for i := range s.letters {
			if l := &s.letters[i]; l.outcome == outcomeDiscarded && l.err == nil && a.Err == nil {
				s.Discarded++
			}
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
