package exchange

import (
	"cmp"
	"errors"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// This file has the phases of a redriveStep that deal with the partitions of the original records.

// redriveWindow is how many of those partitions a step uses at the same time.
const redriveWindow = 8

// source is the letters whose originals belong to one partition.
type source struct {
	topic     *catalog.Topic
	partition id.Partition
	letters   []*letter // in ascending order of the originals' offsets
}

func (s *source) fail(err error) {
	for _, l := range s.letters {
		l.err = err
	}
}

// bySource groups the letters for which target returns a topic, and checks a permission on it.
func (s *redriveStep) bySource(op catalog.Operation, target func(*letter) *catalog.Topic) []*source {
	var all []*source
	index := map[id.Partition]*source{}
	for i := range s.letters {
		l := &s.letters[i]
		t := target(l)
		if t == nil {
			continue
		}
		p := id.Partition{Topic: t.ID, Number: l.Partition}
		if l.outcome == outcomeMissing && !l.mayBeFrom(t) { // the topic may have another size now
			p.Number %= int32(len(t.Partitions))
			if l.record.Key != nil {
				p.Number = batch.PartitionFor(l.record.Key, int32(len(t.Partitions)))
			}
		}
		if l.outcome == outcomeMissing && t.Indexed() && len(l.record.Key) > 0 {
			p.Number = t.KeyPlacement().Partition(l.record.Key)
		}
		if index[p] == nil {
			index[p] = &source{topic: t, partition: p}
			all = append(all, index[p])
		}
		index[p].letters = append(index[p].letters, l)
	}
	return slices.DeleteFunc(all, func(src *source) bool {
		slices.SortStableFunc(src.letters, func(a, b *letter) int { return cmp.Compare(a.Offset, b.Offset) })
		err := CatalogView{}.Serves(src.topic, src.partition.Number)
		if s.Allowed != nil {
			err = cmp.Or(s.Allowed(op, src.topic.Name), err)
		}
		src.fail(err)
		return err != nil
	})
}

// mayBeFrom reports whether the letter's offset may refer to t, and not to another topic of that name.
// A restore keeps offsets but changes topic IDs. So in a restored topic, only a comparison with the
// letter's copy can prove that the record at the offset is the original.
func (l *letter) mayBeFrom(t *catalog.Topic) bool {
	if l.trusted {
		return l.TopicID == t.ID && int(l.Partition) < len(t.Partitions)
	}
	return t.Restore.Backup != 0 && int(l.Partition) < len(t.Partitions)
}

// redriveOriginals makes the originals available that still exist.
func (s *redriveStep) redriveOriginals(done func()) {
	state := s.queues.broker.Catalog()
	all := s.bySource(catalog.OperationRead, func(l *letter) *catalog.Topic {
		t := state.Topic(l.Topic)
		l.compacted = t != nil && t.Compacted()
		switch {
		case t == nil || !l.mayBeFrom(t) || !l.trusted && l.record == nil:
			l.outcome = outcomeMissing
		case state.QueueID(s.Queue, t.ID) == 0:
			l.outcome = outcomeSkipped
		default:
			return t
		}
		return nil
	})
	each(len(all), redriveWindow, func(i int, next func()) {
		src := all[i]
		if src.topic.Compacted() || slices.ContainsFunc(src.letters, func(l *letter) bool { return !l.trusted }) {
			s.findOriginals(src, 0, func() { s.redriveSource(src, true, next) })
		} else {
			s.redriveSource(src, true, next)
		}
	}, done)
}

// findOriginals marks the letters from the given one on as missing whose offsets have no record, or
// another one. The partition's queue would silently finish the former, and deliver the latter.
func (s *redriveStep) findOriginals(src *source, from int, done func()) {
	if from == len(src.letters) {
		done()
		return
	}
	read := partitions.Fetch{Offset: src.letters[from].Offset, MaxBytes: redriveReadBytes / redriveWindow}
	s.queues.broker.Fetch(src.partition, read, func(a partitions.FetchAnswer) {
		s.Run(func() {
			if src.topic.Tiered && isCold(&a, read.Offset, read.Isolation) {
				a.Err = ErrDownloading
			}
			present, through, err := s.originalsIn(&a, src.letters[from:])
			for ; from < len(src.letters) && src.letters[from].Offset < through; from++ {
				if l := src.letters[from]; !present[l] {
					l.outcome = outcomeMissing
				}
			}
			switch {
			case err != nil:
				src.fail(nothingDone(err))
				done()
			case through <= read.Offset: // the rest is beyond the end of the log
				for _, l := range src.letters[from:] {
					if !l.trusted { // a new record may take the offset at any moment
						l.outcome = outcomeMissing
					}
				}
				done()
			default:
				s.findOriginals(src, from, done)
			}
		})
	})
}

// originalsIn reports which of the letters' originals a response has, and below which offset it is complete.
func (s *redriveStep) originalsIn(a *partitions.FetchAnswer, letters []*letter) (
	present map[*letter]bool, through id.Offset, err error,
) {
	if a.Lease != nil {
		defer a.Lease.Release()
	}
	if bounds := (*partitions.RangeError)(nil); errors.As(a.Err, &bounds) && !errors.Is(a.Err, partitions.ErrDamaged) {
		return nil, bounds.LogStart, nil
	} else if a.Err != nil {
		return nil, 0, a.Err
	}
	present, through = map[*letter]bool{}, a.Skip
	s.Shared.Inflate.With(func(d *batch.Decompressor) {
		for _, b := range a.Batches {
			err = d.Walk(b, s.Limits.DecompressedBytes, s.Limits.BatchHeaders, func(r *batch.Record) bool {
				for ; len(letters) > 0 && letters[0].Offset <= r.Offset; letters = letters[1:] {
					l := letters[0]
					present[l] = l.Offset == r.Offset && (l.trusted || l.isCopyOf(r))
				}
				return len(letters) > 0
			})
			if err != nil {
				return
			}
			through = NextOffset(b)
		}
	})
	return present, through, err
}

// redriveSource sends the OpRedrive for one partition.
func (s *redriveStep) redriveSource(src *source, mayStart bool, done func()) {
	src.letters = slices.DeleteFunc(src.letters, func(l *letter) bool { return l.outcome != outcomePending || l.err != nil })
	r := queues.Request{Op: queues.OpRedrive}
	for _, l := range src.letters {
		r.Spans = appendOffset(r.Spans, l.Offset)
	}
	if len(r.Spans) == 0 {
		done()
		return
	}
	if s.List != nil {
		s.previewSource(src, done)
		return
	}
	s.queues.Do(s.Queue, src.partition, r, func(a queues.Answer) {
		if errors.Is(a.Err, queues.ErrNotStarted) && mayStart { // the queue was deleted and created again
			s.queues.startPartition(s.Queue, src.partition, func(error) { s.redriveSource(src, false, done) })
			return
		}
		defer done()
		src.fail(a.Err)
		if a.Err == nil {
			src.setOutcomes(a.Redriven, a.Status)
		}
	})
}

// setOutcomes sets the letters' outcomes from the offsets that became available.
func (s *source) setOutcomes(redriven []queues.Span, status *queues.Status) {
	for i, l := range s.letters {
		switch {
		case i > 0 && s.letters[i-1].Offset == l.Offset: // a crash can write a letter twice
			l.outcome = outcomeSkipped
		case containsOffset(redriven, l.Offset):
			l.outcome = outcomeRedriven
		case l.Offset < status.LogStart || l.Offset >= status.HighWatermark:
			l.outcome = outcomeMissing
		default:
			l.outcome = outcomeSkipped
		}
	}
}

// copyMissing produces the letters' copies of missing originals, if the client asked for that. A
// letter stays missing if it has no copy, or the queue reads no topic that can take it.
//
// A compacted topic takes no copies: a copy would become the newest value of its key, and so undo any
// later value or tombstone. Not even a search of the log could rule that out, because tombstones
// expire and producers keep writing.
func (s *redriveStep) copyMissing(done func()) {
	if s.Missing != protocol.MissingCopy {
		done()
		return
	}
	state := s.queues.broker.Catalog()
	all := s.bySource(catalog.OperationWrite, func(l *letter) *catalog.Topic {
		t := state.Topic(l.Topic)
		if l.outcome != outcomeMissing || l.err != nil || l.record == nil || t == nil || state.QueueID(s.Queue, t.ID) == 0 ||
			l.record.Key == nil && t.Effective().RequireKey {
			return nil
		}
		l.compacted = l.compacted || t.Compacted()
		if l.compacted { // the policy may just have changed
			return nil
		}
		return t
	})
	each(len(all), redriveWindow, func(i int, next func()) { s.Run(func() { s.produceCopies(all[i], next) }) }, done)
}

// produceCopies produces a source's letters, one batch at a time.
func (s *redriveStep) produceCopies(src *source, done func()) {
	for len(src.letters) > 0 {
		b, n := s.buildCopies(src)
		if b == nil {
			src.letters = src.letters[n:]
			continue
		}
		if s.List != nil {
			src.markCopied(n)
			continue
		}
		r := partitions.Produce{Batch: b, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation}
		r.Renamed, r.Placement = s.queues.broker.Catalog().Renamed(src.topic), src.topic.KeyPlacement()
		s.queues.broker.Produce(src.partition, r, func(a partitions.ProduceAnswer) {
			if a.Err != nil {
				src.fail(a.Err)
				done()
				return
			}
			src.markCopied(n)
			s.Run(func() { s.produceCopies(src, done) })
		})
		return
	}
	done()
}

// markCopied removes the first n letters, whose copies are written.
func (s *source) markCopied(n int) {
	for _, l := range s.letters[:n] {
		l.outcome = outcomeCopied
	}
	s.letters = s.letters[n:]
}

// buildCopies returns a batch with the copies of the first n letters. It is nil if the first copy
// exceeds the topic's max.message.bytes, or its index refuses the key.
func (s *redriveStep) buildCopies(src *source) (b []byte, n int) {
	settings, now := src.topic.Effective(), s.queues.broker.Now().Time
	limit := s.Limits.Batches(settings.MaxBatchBytes).Bytes
	bound := func(l *letter) int { return batch.RecordBound(l.record.Key, l.record.Value, l.record.Headers) }
	misplaced := func(l *letter) bool { return settings.Keys.Misplaced(l.record.Key, src.partition.Number) }
	if misplaced(src.letters[0]) { // it is older than the topic's index
		return nil, 1
	}
	codec := batch.None
	if settings.Recompress {
		codec = settings.Compression.Codec
	} else if batch.HeaderSize+bound(src.letters[0]) > limit {
		codec = batch.Zstd // the original can only have fit in compressed form
	}
	builder := batch.NewBuilder(codec)
	// Half the limit leaves room for a codec that expands its input.
	for ; n < len(src.letters) && (n == 0 || builder.Size()+bound(src.letters[n]) <= limit/2 && !misplaced(src.letters[n])); n++ {
		r := src.letters[n].record
		builder.Append(now, r.Key, r.Value, r.Headers)
	}
	b, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil || len(b) > limit {
		return nil, n
	}
	return b, n
}
