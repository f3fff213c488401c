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
	// time of the latest fetch, or NoOffset if unknown. HighWatermark is the offset after the last
	// record that this client can read, so it excludes open transactions and trailing markers.
	LogStart, HighWatermark id.Offset
	// StableOffset is the first offset of the oldest open transaction, or LogEnd if there is none.
	// LogEnd is the offset after the last record or transaction marker, committed or not.
	StableOffset, LogEnd id.Offset
	// Next is the offset at which consumption continues. It can be more than one above the last
	// record, because markers and aborted records have offsets too. The consumer has caught up if Next
	// is at least HighWatermark; if only such offsets were missing, Records is empty.
	Next id.Offset
	// Gaps has the range of offsets that follows Records, if its records were lost. Err is then a
	// [*GapError], and the next poll continues after the gap. A gap results from "troupe log repair"
	// after corruption, or from "troupe partition recover" after the loss of a majority of the
	// replicas. It can span far more offsets than the number of lost records. Records that compaction
	// removed are not a gap, and neither are markers and aborted records.
	Gaps []Gap
	// Err is the error that followed Records, if any. If it is neither Retriable nor a gap, the client
	// stops consuming the partition until Consume is called for it again. An example is
	// OFFSET_OUT_OF_RANGE, whose details include the valid offset range.
	Err error
}

// hasUpdate reports whether f should be returned to a program that has consumed up to the given
// offset.
func (f *Fetched) hasUpdate(consumed id.Offset) bool {
	return len(f.Records) > 0 || len(f.Gaps) > 0 || f.Err != nil || consumed < f.HighWatermark && f.HighWatermark <= f.Next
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
