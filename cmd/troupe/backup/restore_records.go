package backup

import (
	"bytes"
	"cmp"
	"context"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/task"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// loadRecords restores the records and the log start offsets of all topics.
func (r *restoration) loadRecords(ctx context.Context) error {
	var loads []*partitionLoad
	pacer := r.newUploadPacer()
	for _, ref := range partitionsOf(pointers(r.topics)...) {
		if ref.partition().logEnd() > 0 {
			loads = append(loads, &partitionLoad{restoration: r, partitionRef: ref, pacer: pacer})
		}
	}
	if err := task.Each(ctx, loads, workers, func(ctx context.Context, l *partitionLoad) error { return l.resume(ctx) }); err != nil {
		return err
	}
	var missing int64
	for _, l := range loads {
		from := max(l.from, l.partition().Start)
		for _, s := range l.partition().Segments {
			missing += max(0, min(s.Records, int64(s.Next-from)))
		}
	}
	r.Observer.Begin("restoring", missing)
	if err := task.Each(ctx, loads, workers, func(ctx context.Context, l *partitionLoad) error { return l.run(ctx) }); err != nil {
		return err
	}
	return task.Each(ctx, r.topics, workers, func(ctx context.Context, t Topic) error {
		starts := map[int32]id.Offset{}
		for i, p := range t.Partitions {
			if p.Start > 0 {
				starts[int32(i)] = p.Start
			}
		}
		if len(starts) == 0 {
			return nil
		}
		return r.client.RestoreLogStarts(ctx, t.Name, starts)
	})
}

// partitionLoad sends one partition's batches to the cluster.
type partitionLoad struct {
	*restoration
	partitionRef
	pacer *uploadPacer
	from  id.Offset // the cluster already has the offsets below this one
	// pending are the batches of the next request, with their end offset, records and bytes.
	pending        [][]byte
	pendingEnd     id.Offset
	records, bytes int
}

func (l *partitionLoad) request(next id.Offset) *protocol.RestoreRecordsRequest {
	return &protocol.RestoreRecordsRequest{
		Topic: l.topic.Name, TopicID: l.ids[l.topic.Name], Partition: int32(l.number),
		From: l.from, Next: next, Batches: l.pending,
	}
}

// resume sets l.from to the offset that an earlier run has reached.
func (l *partitionLoad) resume(ctx context.Context) (err error) {
	l.from, err = l.client.RestoreRecords(ctx, l.request(0))
	return err
}

func (l *partitionLoad) run(ctx context.Context) error {
	p := l.partition()
	skip := max(l.from, p.Start)
	for _, s := range p.Segments {
		if s.Next <= skip {
			continue
		}
		err := l.dir.loadSegment(ctx, l.segmentKey(s), s, func(h batch.Header, b []byte) error {
			if h.NextOffset() <= skip {
				return nil
			}
			return l.add(ctx, h, b)
		})
		if err != nil {
			return err
		}
	}
	for at := max(skip, p.End); at < p.emptyEnd(); at = l.pendingEnd {
		hole := batch.Hole(at, p.emptyEnd())
		h, err := batch.ParseHeader(hole)
		if err != nil {
			return err
		}
		if err := l.add(ctx, h, hole); err != nil {
			return err
		}
	}
	return l.send(ctx, p.logEnd())
}

// add appends a copy of a batch to the next request. If that request is full, add sends it first.
func (l *partitionLoad) add(ctx context.Context, h batch.Header, b []byte) error {
	maxBytes := min(chunkBytes(l.throttle.Rate), cmp.Or(l.limits.Bytes, batch.MaxBytes))
	if n := len(l.pending); n == protocol.MaxRestoreBatches || n > 0 && l.bytes+len(b) > maxBytes {
		if err := l.send(ctx, l.pendingEnd); err != nil {
			return err
		}
	}
	l.pending, l.pendingEnd = append(l.pending, bytes.Clone(b)), h.NextOffset()
	l.records, l.bytes = l.records+int(h.Records), l.bytes+len(b)
	return nil
}

// send restores the offsets up to next with the pending batches.
func (l *partitionLoad) send(ctx context.Context, next id.Offset) error {
	if next <= l.from {
		return nil
	}
	err := l.pacer.send(ctx, l.bytes, func() error {
		_, err := l.client.RestoreRecords(ctx, l.request(next))
		return err
	})
	if err != nil {
		return err
	}
	sent := l.bytes
	l.Observer.Add(int64(l.records), int64(sent))
	l.from, l.pending, l.records, l.bytes = next, nil, 0, 0
	return l.throttle.Wait(ctx, sent)
}
