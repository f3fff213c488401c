package partitions_test

import (
	"testing"

	"troupe/partitions"
)

func TestCommitAfterARenameDoesNotRenewSequences(t *testing.T) {
	g := newTxnGroup(t, 3, partitions.Limits{})
	g.open(7, 0, 10)
	g.replica().Configure(partitions.Settings{MaxBatchBytes: 1000, Renamed: moment(g.now).Time})
	g.tick(1)
	g.expect(nil, g.mark(7, 0, 10, true))
	q := g.send(7, 0, 0) // the first batch for the new name
	if len(g.enlists) > 0 {
		g.grant(11, nil)
	}
	g.expect(partitions.ErrOutOfOrderSequence, q)
	g.open(7, 1, 12)
}
