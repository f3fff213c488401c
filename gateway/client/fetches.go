package client

import (
	"errors"
	"iter"

	"troupe/partitions/id"
)

// Fetches is the result of one call to [Client.Poll] or [Group.Poll].
type Fetches struct {
	// Partitions holds the records and errors, grouped by partition.
	Partitions []Fetched
	err        error // why Poll returned without records
}

// Fetched holds the records fetched from one partition, and the error that followed them, if any.
type Fetched struct {
	Topic     string
	Partition int32
	// Records are in offset order and continue from the partition's previous Fetched.
	Records []Record
	// LogStart and HighWatermark are the partition's log start offset and high watermark at the
	// time of the latest fetch, or NoOffset if unknown.
	LogStart, HighWatermark id.Offset
	// Gaps lists, in order, offset ranges that were skipped because their records were lost. A gap
	// results from "troupe log repair" after corruption, or from "troupe partition recover" after
	// the loss of a majority of the replicas. It can span far more offsets than the number of lost
	// records. Consumption continues after the gap. Records that compaction removed are not a gap.
	Gaps []Gap
	// Err is the error that followed Records, if any. If it is not Retriable, the client stops
	// consuming the partition until Consume is called for it again. An example is
	// OFFSET_OUT_OF_RANGE, whose details include the valid offset range.
	Err error
}

// A Gap is a range of offsets without records, from First up to but not including Next.
type Gap struct{ First, Next id.Offset }

// Len returns the total number of records in all partitions.
func (f Fetches) Len() int {
	n := 0
	for i := range f.Partitions {
		n += len(f.Partitions[i].Records)
	}
	return n
}

// Records returns an iterator over the records of all partitions.
func (f Fetches) Records() iter.Seq[*Record] {
	return func(yield func(*Record) bool) {
		for i := range f.Partitions {
			records := f.Partitions[i].Records
			for k := range records {
				if !yield(&records[k]) {
					return
				}
			}
		}
	}
}

// Err returns the errors of all partitions, joined with the context's error or [ErrClosed] if Poll
// returned early. It returns nil if there are no errors. A Fetches can hold both records and
// errors.
func (f Fetches) Err() error {
	failed := []error{f.err}
	for i := range f.Partitions {
		failed = append(failed, f.Partitions[i].Err)
	}
	return errors.Join(failed...)
}
