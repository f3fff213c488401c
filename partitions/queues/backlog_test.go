package queues

import (
	"testing"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// abort appends an aborted transaction as a read_committed queue reads it.
func (r *rig) abort(records id.Offset) {
	r.view.Transactional = true
	r.append(batch.Hole(0, records))
	r.append(batch.NewMarker(batch.Marker{Producer: 1}, 0))
}

func (r *rig) commitN(records int) {
	r.produceN(records)
	r.view.CommittedEnd = r.view.HighWatermark
}

func (r *rig) wantCounts(waiting, trimmed int64) {
	r.t.Helper()
	r.settle()
	if s := r.status(); s.Waiting != waiting || s.Totals.Trimmed != trimmed {
		r.t.Fatalf("%d waiting and %d trimmed, want %d and %d", s.Waiting, s.Totals.Trimmed, waiting, trimmed)
	}
}

func withReadCommitted(c *Config) { c.ReadCommitted = true }

func TestAbortedRecordsAreNeitherWaitingNorLost(t *testing.T) {
	for _, cached := range []bool{false, true} {
		r := newRig(t, withReadCommitted)
		r.cached = cached
		r.abort(50)
		r.view.LogStart = 51
		r.wantCounts(0, 0)

		r.abort(9) // 51-60
		r.commitN(2)
		r.abort(9) // 63-72
		r.commitN(3)
		r.abort(9)
		r.wantCounts(5, 0)
		r.elect()
		r.wantCounts(5, 0)
		r.view.LogStart = 61
		r.wantCounts(5, 0)
		r.view.LogStart = 74
		r.wantCounts(2, 3)
		r.take(1, "74")
		r.wantCounts(1, 3)
	}
}

func TestBacklogAfterAReset(t *testing.T) {
	r := newRig(t, withReadCommitted)
	r.commitN(2)
	r.abort(9)
	r.commitN(3)
	r.do(Request{Op: OpReset, Offset: 13})
	r.wantCounts(2, 0)
	r.do(Request{Op: OpReset, Offset: 1})
	r.wantCounts(4, 0)
}

func TestMarkersAreNotWaitingWithReadUncommitted(t *testing.T) {
	r := newRig(t, nil)
	r.view.Transactional = true
	r.produceN(2)
	r.append(batch.NewMarker(batch.Marker{Producer: 1}, 0))
	r.wantCounts(2, 0)
}

func TestBacklogWithAnOpenTransaction(t *testing.T) {
	r := newRig(t, withReadCommitted)
	r.view.Transactional, r.view.OpenTransactions = true, true
	r.produceN(2)
	r.view.Stable = 0
	r.wantCounts(0, 0)

	// A committed record after it keeps the queue from looking drained.
	r.commitN(1)
	r.produceN(4)
	r.view.Stable = 0
	r.wantCounts(3, 0)

	r.view.LogStart, r.view.Stable = 5, 5
	r.wantCounts(0, 5)
}

func TestLookaheadIsBounded(t *testing.T) {
	r := newRig(t, withReadCommitted)
	const records = 4 * lookaheadSpans
	for range records {
		r.abort(1)
		r.commitN(1)
	}
	r.settle()
	if a := &r.leader.queues[0].ahead; len(a.records) > 2*lookaheadSpans || r.fetches != 1 {
		t.Errorf("%d spans after %d reads", len(a.records), r.fetches)
	}
	if n := r.status().Waiting; n < records || n >= 3*records {
		t.Errorf("%d of %d records are waiting", n, records)
	}
}

func TestBatchesFromCompactionAreNotCompleted(t *testing.T) {
	r := newRig(t, nil)
	r.produceN(25)
	r.produceN(20)
	r.view.Compacted = 25
	for _, want := range []string{"0-9", "10-19", "20-44"} {
		r.expect(Request{Op: OpAcquire, MaxRecords: 10, WholeBatches: true}, want)
	}
}
