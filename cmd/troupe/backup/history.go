package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// SavedBatch identifies a batch in a partition's segments.
type SavedBatch struct {
	Base id.Offset `json:"base"`
	CRC  uint32    `json:"crc32c"`
}

// checkHistory fails if the cluster has other records than the existing segments at the same
// offsets. That happens if its data directories were rolled back to a snapshot.
//
// A tiered batch costs a download, so it is compared only once there are records to add to it. If the
// store is down then, it becomes the partition's Unchecked batch.
func (p *partitionCopy) checkHistory(ctx context.Context) error {
	// End can decrease while many transactions interleave. The last stable offset cannot.
	if slices.ContainsFunc(p.existing, func(s Segment) bool { return s.Next > p.stableEnd }) {
		return p.diverged(p.partition().End)
	}
	bounds := p.partition()
	batches := p.batchesToCompare()
	bounds.Unchecked = nil
	for _, b := range batches {
		switch err := p.compare(ctx, b); {
		case isStoreError(err) && ctx.Err() == nil:
			if bounds.Unchecked == nil {
				bounds.Unchecked = &b
			}
			p.tier.warnOfUnchecked.Do(func() {
				p.Observer.Warn(fmt.Sprintf("cannot compare the saved records with the cluster's tiered ones; "+
					"the next backup will try again: %v", err))
			})
		case err != nil:
			return err
		}
	}
	return nil
}

func (p *partitionCopy) diverged(offset id.Offset) error {
	return fmt.Errorf("%v: the cluster and the backups in %s have different records at offset %d; "+
		"if the cluster was reverted to older data, use a new backup directory", p.partitionRef, p.dir, offset)
}

// batchesToCompare returns the batch that the previous backup left unchecked, and the last saved one.
func (p *partitionCopy) batchesToCompare() (batches []SavedBatch) {
	if b := p.partition().Unchecked; b != nil {
		batches = append(batches, *b)
	}
	for _, s := range slices.Backward(p.existing) {
		if s.Bytes == 0 {
			continue
		}
		if s.LastBase >= p.tierEnd || !p.upToDate() {
			batches = append(batches, SavedBatch{s.LastBase, s.LastCRC})
		}
		break
	}
	return slices.Compact(batches)
}

// upToDate reports whether the existing segments cover the partition, and end exactly where it does.
func (p *partitionCopy) upToDate() bool {
	at := p.partition().Start
	for _, s := range p.existing {
		if s.First <= at {
			at = max(at, s.Next)
		}
	}
	return at == p.partition().End
}

// compare fails if the cluster has other records than a saved batch.
func (p *partitionCopy) compare(ctx context.Context, b SavedBatch) error {
	i := slices.IndexFunc(p.existing, func(s Segment) bool { return s.First <= b.Base && b.Base < s.Next })
	if i < 0 {
		return nil // the backup no longer has the batch
	}
	fetched, err := p.fetchFor(ctx, forComparison, b.Base, 1)
	if errors.Is(err, protocol.CodeOffsetOutOfRange) || err == nil && len(fetched.Batches) == 0 {
		return nil // the cluster no longer has the batch
	} else if err != nil {
		return err
	}
	h, err := batch.Verify(fetched.Batches[0])
	if err != nil || h.BaseOffset > b.Base || h.BaseOffset == b.Base && h.CRC == b.CRC {
		return err
	}
	same, err := p.sameRecords(ctx, p.existing[i], b.Base, fetched.Batches[0])
	if err == nil && !same {
		return p.diverged(b.Base)
	}
	return err
}
