package replica

import (
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// newRead returns the Read for a fetch that ends at until.
func newRead(f partitions.Fetch, until id.Offset, aborted *partitions.AbortedRanges, resp partitions.FetchAnswer) Read {
	r := Read{From: f.Offset, Until: until, MaxBytes: f.MaxBytes, Answer: resp}
	if f.Isolation != partitions.ReadUncommitted {
		r.aborted = *aborted
	}
	return r
}

// Run reads the batches into Answer, or sets its Skip if the range has only a recorded gap. Errors
// are those of the log and its AbortedStore; Answer is then unchanged.
func (r *Read) Run(log partitions.Log) error {
	batches, lease, err := log.LeaseBatches(r.From, r.Until, r.MaxBytes)
	if err == nil {
		batches, err = r.aborted.Filter(log.Aborted(), batches)
	}
	if err != nil {
		return err
	}
	a := &r.Answer
	// A compaction pass may have been installed since Until was set. It covers only committed records,
	// and may have removed some in favor of later ones anywhere below its end. The high watermark must
	// include that end, or a consumer that stops at the high watermark would miss those keys.
	end := partitions.ManifestOf(log).Through
	a.Batches, a.Lease = batches, lease
	if len(batches) == 0 {
		a.Skip = r.Until
	} else {
		h, _ := batch.ParseHeader(batches[len(batches)-1])
		end = max(end, h.NextOffset())
	}
	if end > r.Until {
		a.HighWatermark, a.Withheld = boundsIncluding(a.Withheld, a.HighWatermark, end)
	}
	return nil
}

// boundsIncluding returns the bounds of a partition that is known to be stable and readable up to end.
func boundsIncluding(w partitions.Withheld, highWatermark, end id.Offset) (id.Offset, partitions.Withheld) {
	stable, readable := max(w.StableOffset(highWatermark), end), max(w.ReadableEnd(highWatermark), end)
	highWatermark = max(highWatermark, end)
	return highWatermark, partitions.Withheld{Unstable: highWatermark - stable, Unreadable: highWatermark - readable}
}
