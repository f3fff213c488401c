package exchange

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// keptReads bounds the reads of one step that lists kept records.
const keptReads = 32

// keptStep is a step of a redrive in a queue without a dead-letter topic. Its letters stand for the
// records that the queue keeps, and its topic is theirs. It stores no position: a record leaves the kept
// ones in the same update that redrives or discards it.
type keptStep struct {
	*redriveStep
	died    []id.Timestamp // of each letter
	through id.Offset      // the step decides the cursor's offsets below it
	// A list has made reads, which have copied bytes.
	reads, copied int
}

// redriveKept begins a keptStep.
func (s *redriveStep) redriveKept() {
	k := &keptStep{redriveStep: s}
	if len(s.Cursor) > 0 {
		k.list()
		return
	}
	state := s.queues.broker.Catalog()
	var all []id.Partition
	if q := state.Queue(s.Queue); q != nil && !s.Chosen {
		all = PartitionsOf(state, slices.Collect(q.Topics.Keys()))
	}
	s.queues.Describe(s.Queue, all, DescribeOptions{}, k.plan)
}

// plan fixes the records that the redrive covers.
func (s *keptStep) plan(statuses []QueueStatus) {
	var cursor []protocol.RedriveRange
	for i := range statuses {
		status, p := &statuses[i], statuses[i].Partition
		if status.Err != nil {
			s.done(fmt.Errorf("cannot read the dead records of partition %d: %w", p.Number, status.Err))
			return
		}
		if status.Kept > 0 {
			cursor = append(cursor, protocol.RedriveRange{TopicID: p.Topic, Partition: p.Number, End: status.Next})
		}
	}
	switch {
	case len(cursor) > protocol.MaxLetterRanges:
		s.done(fmt.Errorf("the queue keeps dead records in more than %d partitions; give it a dead-letter topic, "+
			"which takes them over: %w", protocol.MaxLetterRanges, queues.ErrLimit))
	case len(cursor) == 0:
		s.Done = true
		s.done(nil)
	default:
		s.Cursor = cursor
		s.list()
	}
}

// checkPartition sets the step's topic and partition, if the client may use them.
func (s *keptStep) checkPartition() error {
	state, r := s.queues.broker.Catalog(), s.Cursor[0]
	s.topic, s.at = state.Topics.At(r.TopicID), id.Partition{Topic: r.TopicID, Number: r.Partition}
	if s.topic == nil || state.QueueID(s.Queue, r.TopicID) == 0 {
		return errNotRead
	}
	if s.MayReadKept != nil {
		if err := s.MayReadKept(s.topic.Name); err != nil {
			return err
		}
	}
	return CatalogView{}.Serves(s.topic, r.Partition)
}

func (s *keptStep) fail(err error) {
	s.done(fmt.Errorf("topic %q partition %d: %w", s.topic.Name, s.at.Number, err))
}

// list makes letters of the next kept records in the cursor's first partition, and goes on with them.
func (s *keptStep) list() {
	if err := s.checkPartition(); err != nil {
		s.done(err)
		return
	}
	r := queues.Request{Op: queues.OpListKept, Spans: s.chosenSpans(), MaxRecords: queues.MaxListedKept}
	if s.List != nil {
		r.MaxRecords = min(r.MaxRecords, int32(s.List.Limit))
	}
	s.queues.Do(s.Queue, s.at, r, func(a queues.Answer) {
		for i := range a.Kept {
			s.addLetters(&a.Kept[i])
		}
		if s.through = r.Spans[len(r.Spans)-1].Next; len(s.letters) == int(r.MaxRecords) {
			s.through = s.letters[len(s.letters)-1].Offset + 1
		}
		switch {
		case a.Err != nil:
			s.fail(nothingDone(a.Err))
		case s.List != nil:
			s.readOriginals()
		case s.Discard:
			s.discardKept(outcomePending, &s.Discarded)
		default:
			s.redriveOriginals(s.count)
		}
	})
}

func (s *keptStep) addLetters(r *queues.Range) {
	d := queues.DeadLetter{Topic: s.topic.Name, TopicID: s.topic.ID, Partition: s.at.Number, Count: r.Count, Message: r.Reason}
	for d.Offset = r.First; d.Offset < r.Next; d.Offset++ {
		s.letters, s.died = append(s.letters, letter{DeadLetter: d, trusted: true}), append(s.died, cmp.Or(r.Until, noTimestamp))
	}
}

// count counts the outcomes of a redrive, and completes the step.
func (s *keptStep) count() {
	var gone int64
	for i := range s.letters {
		switch l := &s.letters[i]; {
		case l.err != nil:
			s.fail(l.err) // the letters share one request, so none was redriven
			return
		case l.outcome == outcomeRedriven:
			s.Redriven++
		case l.outcome == outcomeSkipped:
			s.Skipped++
		default:
			gone++
		}
	}
	if s.topic.Compacted() {
		s.Compacted += gone
	}
	if s.Missing == protocol.MissingDiscard {
		s.discardKept(outcomeMissing, &s.Gone)
		return
	}
	s.Gone += gone
	s.advanceCursor(s.through)
}

// discardKept finishes the records with an outcome, adds their number to a count, and completes the step.
func (s *keptStep) discardKept(with outcome, count *int64) {
	r := queues.Request{Op: queues.OpDiscardKept}
	for i := range s.letters {
		if l := &s.letters[i]; l.outcome == with {
			r.Spans = appendOffset(r.Spans, l.Offset)
		}
	}
	s.queues.Do(s.Queue, s.at, r, func(a queues.Answer) {
		if a.Err != nil {
			s.fail(a.Err)
			return
		}
		*count += int64(countOffsets(a.Redriven))
		s.advanceCursor(s.through)
	})
}

// readOriginals lists the remaining letters with their records, as far as the bounds of a step allow.
func (s *keptStep) readOriginals() {
	listed := len(s.List.Letters)
	if listed == len(s.letters) {
		s.advanceCursor(s.through)
		return
	}
	from := s.letters[listed].Offset
	if s.reads++; s.reads > keptReads || s.copied > redriveCopyBytes {
		s.advanceCursor(from)
		return
	}
	read := partitions.Fetch{Offset: from, MaxBytes: redriveReadBytes / redriveWindow, Isolation: partitions.ReadUncommitted}
	s.queues.broker.Fetch(s.at, read, func(a partitions.FetchAnswer) {
		s.Run(func() {
			err := s.listOriginals(&a)
			if err == nil && len(s.List.Letters) == listed {
				err = fmt.Errorf("offset %d cannot be read yet: %w", from, partitions.ErrNotReady)
			}
			if err != nil {
				s.fail(nothingDone(err))
				return
			}
			s.readOriginals()
		})
	})
}

// listOriginals lists the letters whose offsets a response covers.
func (s *keptStep) listOriginals(a *partitions.FetchAnswer) (err error) {
	if a.Lease != nil {
		defer a.Lease.Release()
	}
	if bounds := (*partitions.RangeError)(nil); errors.As(a.Err, &bounds) && !errors.Is(a.Err, partitions.ErrDamaged) {
		s.listMissing(bounds.LogStart)
		return nil
	} else if a.Err != nil {
		return a.Err
	}
	s.Shared.Inflate.With(func(d *batch.Decompressor) {
		for _, b := range a.Batches {
			err = d.Walk(b, s.Limits.DecompressedBytes, s.Limits.BatchHeaders, func(r *batch.Record) bool {
				if s.listMissing(r.Offset); s.awaits(r.Offset + 1) {
					s.listLetter(*r, queues.CopyComplete, protocol.RedriveOriginal)
				}
				return s.awaits(s.through)
			})
			if s.listMissing(NextOffset(b)); err != nil || !s.awaits(s.through) {
				return
			}
		}
		s.listMissing(a.Skip)
	})
	return err
}

// awaits reports whether the list takes another letter, and the next one is below an offset.
func (s *keptStep) awaits(below id.Offset) bool {
	listed := len(s.List.Letters)
	return listed < len(s.letters) && s.letters[listed].Offset < below && s.copied <= redriveCopyBytes
}

// listMissing lists the remaining letters below an offset without their records.
func (s *keptStep) listMissing(below id.Offset) {
	outcome := protocol.RedriveMissing
	if s.topic.Compacted() {
		outcome = protocol.RedriveCompacted
	}
	for s.awaits(below) {
		s.listLetter(batch.Record{}, queues.CopyDeleted, outcome)
	}
}

// listLetter lists the next letter.
func (s *keptStep) listLetter(r batch.Record, copied queues.Copy, outcome protocol.RedriveOutcome) {
	i := len(s.List.Letters)
	d := &s.letters[i].DeadLetter
	d.Copy, r.Offset, r.Timestamp = copied, d.Offset, s.died[i]
	s.copied += s.List.add(s.at.Number, d, &r)
	s.List.Letters[i].LetterTopicID, s.List.Letters[i].Outcome = s.topic.ID, outcome
}
