package replica

import (
	"math"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// CompactionJob brings a replica's compacted segments up to date: it runs a pass, or only drops the
// segments below the log start. Its owner calls Step in the background until it is done, or else
// Abort, and then Compactor.JobEnded.
type CompactionJob struct {
	store   partitions.CompactedStore
	options compaction.Options
	source  *logSource // nil if the job only drops segments
	pass    *compaction.Pass
	// obsolete is set, by the replica's goroutine, when a snapshot has replaced the input.
	obsolete bool
}

// Pass reports whether the job runs a pass. Otherwise it writes only a manifest, in one step.
func (j *CompactionJob) Pass() bool { return j.source != nil }

// Progress returns the job's I/O so far, and estimates how much of it is done.
func (j *CompactionJob) Progress() (io compaction.Stats, percent int) {
	if j.pass == nil {
		return io, 0
	}
	return j.pass.Stats(), j.pass.Percent()
}

// Obsolete reports whether the job should be aborted. It must be called by the replica's owner.
func (j *CompactionJob) Obsolete() bool { return j.obsolete }

// Step does a bounded part of the job, and installs the result in the last one. The error unwraps to
// ErrDamaged if the input is damaged.
func (j *CompactionJob) Step() (done bool, err error) {
	from := j.options.From
	if !j.Pass() {
		return true, j.store.Install(from, from.From(j.options.Start))
	}
	if j.pass == nil {
		if j.options.LogBytes, err = j.source.open(j.store); err != nil {
			return false, err
		}
		j.options.Log = j.source
		j.pass = compaction.NewPass(j.options)
	}
	done, err = j.pass.Step()
	if !done {
		return false, partitions.AsDamage(err)
	}
	j.pass.Close()
	return true, j.store.Install(from, j.pass.Result())
}

// Close releases the job's open files. It may be called more than once.
func (j *CompactionJob) Close() {
	if j.pass != nil {
		j.pass.Close()
	}
}

// Abort closes a job that did not complete, and removes its output.
func (j *CompactionJob) Abort() error {
	j.Close()
	return j.store.Sweep()
}

// logSource reads applied entries for a pass. The log is not trimmed meanwhile.
type logSource struct {
	log         partitions.Log
	from        id.Offset // the first offset that is needed
	first, last id.Index
	next        id.Index
	aborted     partitions.AbortedRanges
}

// open skips the segments that are already compacted, and returns the size of the rest.
func (s *logSource) open(store partitions.CompactedStore) (bytes int64, err error) {
	// A sole voter applies the empty entry of its election before the log has it (see withhold).
	s.last = min(s.last, store.FrontIndex(math.MaxInt64))
	end, err := s.log.FrontEnd(s.from, s.last)
	if err != nil {
		return 0, err
	}
	s.first = max(s.first, end+1)
	s.Rewind()
	return store.BytesFrom(s.first)
}

// Rewind implements compaction.Log.
func (s *logSource) Rewind() { s.next = s.first }

// Next implements compaction.Log.
func (s *logSource) Next(maxBytes int) (all []compaction.Entry, err error) {
	for len(all) == 0 && s.next <= s.last {
		entries, next, err := readOffsets(s.log, s.next, s.last+1, maxBytes)
		if err != nil {
			return nil, err
		}
		s.next = next
		all = make([]compaction.Entry, 0, len(entries))
		for i := range entries {
			e := &entries[i]
			span, ok, err := e.Span()
			switch {
			case err != nil:
				return nil, err
			case e.Type == partitions.EntryBatch:
				all = append(all, compaction.Entry{First: span.First, Next: span.Next, Batch: e.Payload, Appended: e.AppendTime})
			case ok:
				all = append(all, compaction.Entry{First: span.First, Next: span.Next})
			}
		}
		if err := s.omitUncommitted(all); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// omitUncommitted replaces markers and aborted batches by holes. A pass ends at or below the stable
// offset, so the outcome of every batch that it uses is known.
func (s *logSource) omitUncommitted(entries []compaction.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	aborted, err := s.aborted.Overlapping(s.log.Aborted(), entries[0].First, entries[len(entries)-1].Next)
	if err != nil {
		return err
	}
	for i := range entries {
		if e := &entries[i]; e.Batch != nil {
			if h, _ := batch.ParseHeader(e.Batch); h.Control() || aborted.Covers(&h) {
				e.Batch = batch.Hole(e.First, e.Next)
			}
		}
	}
	return nil
}
