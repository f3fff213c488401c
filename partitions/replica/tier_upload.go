package replica

import (
	"bytes"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// TierUpload packs the oldest local records into a segment. It works in memory, so that tiering can
// free a full disk. The owner calls Step in the background until it is done.
type TierUpload struct {
	until     id.Offset
	maxBytes  int64
	full      bool // the plan has found enough bytes for a segment, or for an early one
	stepBytes int
	aborted   partitions.AbortedRanges
	appended  id.Timestamp // the retention time of records without a timestamp

	file     memoryFile
	copy     *compaction.Copy
	checking bool
	segment  compaction.Segment
}

// StartUpload returns the upload that is due, or nil.
func (t *Tiering) StartUpload(now partitions.Moment) *TierUpload {
	if due, _ := t.UploadDue(now); !due {
		return nil
	}
	plan, limits := &t.leader.last, t.limits.Compaction.OrDefaults()
	u := &TierUpload{
		until: plan.until, maxBytes: plan.segmentBytes, full: plan.bytes >= plan.segmentBytes || t.leader.early,
		stepBytes: limits.StepBytes, aborted: *t.aborted, appended: t.applied.latestTime(),
	}
	t.leader.draining = plan.bytes < plan.segmentBytes
	// The last batch and the footer exceed the size.
	u.file.capacity = int(min(plan.bytes, u.maxBytes) + u.maxBytes/32)
	u.copy = compaction.NewCopy(t.options.Partition, t.firstLocal(), &u.file, limits.BlockBytes)
	return u
}

// Skip records that an upload has found no record, so that it is not repeated.
func (t *Tiering) Skip(u *TierUpload) {
	if t.ready {
		// A plan may have found more meanwhile, and is not repeated.
		t.leader.barren, t.leader.waiting = u.until, t.leader.last.until > u.until
	}
}

// Step does a bounded part of the work. Errors are those of Read.Run.
func (u *TierUpload) Step(log partitions.Log) (done bool, err error) {
	if u.checking {
		u.segment, done, err = u.copy.Check(u.stepBytes)
		return done, err
	}
	more := u.copy.Position() < u.until && u.copy.Size() < u.maxBytes
	if more {
		more, err = u.read(log)
	}
	if more || err != nil {
		return false, err
	}
	u.checking, err = u.copy.Finish(u.full)
	return !u.checking && err == nil, err
}

// read copies the next batches, and reports whether there were any.
func (u *TierUpload) read(log partitions.Log) (bool, error) {
	r := Read{From: u.copy.Position(), Until: u.until, MaxBytes: u.stepBytes, aborted: u.aborted}
	if err := r.Run(log); err != nil {
		return false, err
	}
	if lease := r.Answer.Lease; lease != nil {
		defer lease.Release()
	}
	for _, b := range r.Answer.Batches {
		if _, next, _ := batch.Offsets(b); next <= u.copy.Position() {
			continue
		}
		if err := u.copy.Add(b, u.appended); err != nil || u.copy.Size() >= u.maxBytes {
			return true, err
		}
	}
	return len(r.Answer.Batches) > 0, nil
}

// Result returns the segment and its bytes once Step is done. data is nil if there was no record.
func (u *TierUpload) Result() (s compaction.Segment, data []byte) { return u.segment, u.file.data }

// memoryFile is a compaction.TempFile in memory.
type memoryFile struct {
	data     []byte
	capacity int // to allocate at the first Append
}

func (f *memoryFile) ReadAt(b []byte, at int64) (int, error) {
	return bytes.NewReader(f.data).ReadAt(b, at)
}

func (f *memoryFile) Append(b []byte) error {
	if f.data == nil {
		f.data = make([]byte, 0, f.capacity)
	}
	f.data = append(f.data, b...)
	return nil
}

func (f *memoryFile) Commit(compaction.Segment) error { return nil }
func (f *memoryFile) Discard()                        {}
