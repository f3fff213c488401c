package actors

import (
	"testing"

	"troupe/partitions/id"
)

func TestALostPeerHoldsUpARebuildOnlyWithoutAMajority(t *testing.T) {
	nodes := []id.Node{1, 2, 3, 4}
	for _, c := range []struct {
		others, trimmed, tries int
		want                   bool
	}{{2, 2, 2, true}, {2, 1, 9, false}, {4, 3, 4, true}, {4, 3, 3, false}, {4, 2, 9, false}} {
		r := &logRepair{trimmed: nodes[:c.trimmed], tries: c.tries}
		if got := r.entriesGone(nodes[:c.others]); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
