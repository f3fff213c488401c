package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"troupe/cmd/troupe/internal/migrate/compare"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Kafka stores records that Troupe rejects, such as those with a timestamp before 1970. Only the target
// knows its limits, so a rejected write is halved until each rejection belongs to one record.

func isRejection(err error) bool {
	return errors.Is(err, protocol.CodeInvalidBatch) || errors.Is(err, protocol.CodeBatchTooLarge)
}

// rejectedError reports a record that stops the copy of its partition.
type rejectedError struct {
	offset id.Offset
	cause  error
}

func (e *rejectedError) Error() string {
	return fmt.Sprintf("the target rejects the record at offset %d, which --accept-gaps would skip: %v", e.offset, e.cause)
}

func (e *rejectedError) Unwrap() error { return e.cause }

func skipText(name TopicPartition, gap mirror.Gap) string {
	return fmt.Sprintf("%v: offsets %d to %d have records that the target rejects, which were skipped", name, gap.First,
		gap.Next-1)
}

// isolate writes a chunk that the target has rejected with cause, and returns the target's end offset. It
// blames a record only below rebuilt, because the encoding of a later batch may be at fault.
func (p *partition) isolate(ctx context.Context, c chunk, rebuilt id.Offset, cause error) (end id.Offset, err error) {
	halves, only, err := halve(c)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", errUnreadable, err)
	}
	for _, half := range halves {
		if end, err = p.restore(ctx, half); isRejection(err) {
			end, err = p.isolate(ctx, half, rebuilt, err)
		}
		if err != nil {
			return 0, err
		}
	}
	switch {
	case len(halves) > 0:
		return end, nil
	case only < 0, only >= rebuilt:
		return 0, cause
	case !p.r.skipRejected:
		return 0, &rejectedError{only, cause}
	}
	p.r.warnings.once("%v: skipping the record at offset %d: %v", p.name, only, cause)
	p.update(func() {
		p.progress.Skipped = mergeGaps(p.progress.Skipped, []mirror.Gap{{First: only, Next: only + 1}})
	})
	if err := p.r.storeProgress(ctx, []*partition{p}); err != nil {
		return 0, err
	}
	base, next, _ := batch.Offsets(c.batches[0])
	c.batches = [][]byte{batch.Hole(base, next)}
	return p.restore(ctx, c)
}

// halve divides a chunk in two. If it is one batch with one record, it returns that record's offset
// instead. Otherwise only is -1.
func halve(c chunk) (halves []chunk, only id.Offset, err error) {
	if len(c.batches) == 0 {
		return nil, -1, nil
	}
	if len(c.batches) == 1 {
		h, _ := batch.ParseHeader(c.batches[0])
		t, n := &translator{covered: h.BaseOffset}, int32(0)
		only = -1
		scanErr := t.scanner.Scan(c.batches[0], func(r batch.RawRecord) bool {
			only, err = r.Offset, t.pack(&h, &r)
			if n++; n == h.Records/2 {
				err = cmp.Or(err, t.flush())
			}
			return err == nil
		})
		if err = cmp.Or(scanErr, err, t.flush()); err != nil || n < 2 {
			return nil, only, err
		}
		t.cover(h.NextOffset())
		c.batches = t.out.batches
	}
	half := len(c.batches) / 2
	_, middle, _ := batch.Offsets(c.batches[half-1])
	return []chunk{
		{from: c.from, next: middle, batches: c.batches[:half]}, {from: middle, next: c.next, batches: c.batches[half:]},
	}, -1, nil
}

// withoutSkipped hides the skipped offsets of a log from a comparison.
func withoutSkipped(log compare.Log, p mirror.Progress) compare.Log {
	if len(p.Skipped) == 0 {
		return log
	}
	return func(ctx context.Context, offset id.Offset) (compare.Chunk, error) {
		chunk, err := log(ctx, offset)
		chunk.Records = slices.DeleteFunc(chunk.Records, func(r batch.Record) bool { return p.Skips(r.Offset) })
		return chunk, err
	}
}
