package replica_test

import (
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// skip adds a gap to the end of the log, as a restore does.
func (g *txnGroup) skip(offsets id.Offset) id.Gap {
	end := g.replica().Status().HighWatermark
	g.requests++
	g.replica().Produce(partitions.Produce{
		Request: g.requests, Acks: partitions.AcksQuorum, ExpectEnd: end, Restore: partitions.Restore{Next: end + offsets},
	}, moment(g.now))
	g.collect(g.lead)
	g.settle()
	return id.Gap{First: end, Next: end + offsets}
}

// checkpointAll makes every replica apply the whole log and save a checkpoint.
func (g *txnGroup) checkpointAll() {
	g.tick(2 * partitions.HeartbeatTicks)
	for _, r := range g.order {
		g.members[r].replica.SaveCheckpoint()
		g.collect(r)
	}
	g.settle()
}

func TestGapsSurviveARestart(t *testing.T) {
	for _, extended := range []bool{false, true} {
		g := newTxnGroup(t, 3, replica.Limits{})
		g.extended = extended
		var all id.Gaps
		for i, size := range []id.Offset{7, 9e15, partitions.InheritedOffsets} {
			g.send(7, 0, int32(i), idempotent)
			g.settle()
			all = append(all, g.skip(size))
		}
		if got := g.replica().Status().Gaps; !slices.Equal(got, all) {
			t.Fatalf("got gaps %v, want %v", got, all)
		}
		if got := g.replica().Reads().GapEnd(); got != all[2].Next {
			t.Errorf("the last gap ends at %d, want %d", got, all[2].Next)
		}
		g.checkpointAll()
		g.extended = false // a broker that starts does not know the level yet
		g.restart()
		g.checkpointAll()
		if !extended {
			all = all[1:] // the large ones are found in the log
		}
		for _, r := range g.order {
			m := g.members[r]
			if got := m.replica.Status().Gaps; !slices.Equal(got, all) || m.log.checkpoint.TracksGaps != extended {
				t.Errorf("extended=%t: replica %d has gaps %v, want %v; checkpoint: %+v",
					extended, r, got, all, m.log.checkpoint)
			}
		}
	}
}
