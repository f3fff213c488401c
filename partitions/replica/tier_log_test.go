package replica

import (
	"testing"

	"troupe/partitions/tier"
)

// A search in the local log's index or summaries would miss the tiered records.
func TestTieredLogHidesLocalIndexes(t *testing.T) {
	log := WithTier(unimplementedLog{}, tier.View{State: tier.State{Name: tier.Name{Term: 1}}})
	if log.Index() != nil || log.Summaries() != nil {
		t.Errorf("got the index %v and the summaries %v, want neither", log.Index(), log.Summaries())
	}
}
