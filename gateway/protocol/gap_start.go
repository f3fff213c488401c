package protocol

import (
	"errors"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// StartBeforeGap moves the result of a lookup by time to the start of a gap that ends at it. The lookup sees
// only the records that remain, but the lost ones may have been of that time, so a reader has to meet the gap.
//
// fetch reads one partition in FormBatch, without waiting. It is called at most once if there is no such gap.
func (m *ListedOffset) StartBeforeGap(fetch func(FetchPartition) (*FetchedPartition, error)) error {
	// The gap reaches down to first, and does not include outside. The search doubles its step and then
	// bisects, because older records may have to be downloaded.
	first, outside := m.Offset, m.LogStart-1
	for step := id.Offset(1); first-outside > 1; {
		at := first - min(step, (first-outside)/2)
		switch empty, err := m.emptyBetween(at, first, fetch); {
		case err != nil:
			return err
		case empty:
			first, step = at, 2*(first-at)
		default:
			outside = at
		}
	}
	if first < m.Offset {
		m.Offset, m.Time = first, NoTimestamp
	}
	return nil
}

// emptyBetween reports whether all offsets from at to below end are in gaps.
func (m *ListedOffset) emptyBetween(at, end id.Offset, fetch func(FetchPartition) (*FetchedPartition, error)) (bool, error) {
	for at < end {
		p, err := fetch(FetchPartition{Topic: m.Topic, TopicID: m.TopicID, Partition: m.Partition, Offset: at})
		switch {
		case err != nil:
			return false, err
		case len(p.Batches) > 0:
			h, err := batch.ParseHeader(p.Batches[0])
			return err == nil && h.BaseOffset >= end, err
		case p.Err != nil && !errors.Is(p.Err, CodeOffsetOutOfRange) && !errors.Is(p.Err, CodeDamaged):
			return false, p.Err
		case p.Err != nil, p.NextOffset <= at:
			return false, nil
		}
		at = p.NextOffset
	}
	return true, nil
}
