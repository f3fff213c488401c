package proposals

import (
	"slices"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
)

type text string

func (c text) Encode() []byte { return []byte(c) }

func TestProposeSplitsAtTheLimit(t *testing.T) {
	const maxBytes = 1000
	small, large := text(strings.Repeat("s", 400)), text(strings.Repeat("l", 2*maxBytes))
	all := []text{small, small, small, large, "last"}
	var tracker Tracker[text]
	rest := all
	for i, want := range []int{2, 1, 1, 1} {
		p, n := tracker.Propose(rest, true, maxBytes, partitions.Moment{})
		records, err := batch.Decode(nil, p.Batch, 4*maxBytes)
		if err != nil || n != want || len(records) != want || p.Number != uint64(i+1) || !p.Reserve {
			t.Fatalf("proposal %d: took %d commands in %d records, want %d; error %v", p.Number, n, len(records), want, err)
		}
		rest = rest[n:]
	}
	if got := slices.Collect(tracker.Commands()); !slices.Equal(got, all) {
		t.Errorf("in flight: %q, want %q", got, all)
	}
	if got, ok := tracker.Take(1); !ok || !slices.Equal(got, all[:2]) || tracker.Len() != 3 {
		t.Errorf("Take(1) = %q, %v, leaving %d proposals", got, ok, tracker.Len())
	}
	if tracker.Has(1) || !tracker.Has(2) {
		t.Errorf("after Take(1): Has(1) = %v, Has(2) = %v", tracker.Has(1), tracker.Has(2))
	}
}

func TestClearDoesNotReuseNumbers(t *testing.T) {
	var tracker Tracker[text]
	before, _ := tracker.Propose([]text{"a"}, false, 1000, partitions.Moment{})
	tracker.Clear()
	tracker.Propose([]text{"b"}, false, 1000, partitions.Moment{})
	if got, ok := tracker.Take(before.Number); ok {
		t.Errorf("a proposal from before Clear has the commands %q", got)
	}
}
