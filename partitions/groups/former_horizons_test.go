package groups

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"troupe/partitions/id"
)

// A topic is created while the group is stopped. The group is deleted, and its offset is set again much later.
func TestUndoOfADeletionHidesNoNewTopic(t *testing.T) {
	for _, undo := range []bool{true, false} {
		h := newHost(t, Limits{Kept: 24 * time.Hour})
		h.c.Know(atNewestLevel("t:2"))
		ask[*Committed](h, committing("g", Commit{Partition: first, Offset: 5}))
		h.pass(time.Second)
		state := atNewestLevel("t:2", "u:1")
		state.Topic("u").Created = h.now.Time
		h.c.Know(state)
		if err := ask[*Done](h, &Delete{Group: "g"}).Err; err != nil {
			t.Fatal(err)
		}
		h.pass(2 * discoveryMillis * time.Millisecond)
		if err := h.machine.Restore(h.machine.Snapshot()); err != nil {
			t.Fatal(err)
		}
		if undo {
			ask[*Committed](h, committing("g", Commit{Partition: first, Offset: 5}))
		}
		join := joinBeat("a")
		join.Topics = []id.Topic{"t", "u"}
		ask[*Beaten](h, join)
		got := ask[*Subscriptions](h, &FetchSubscriptions{Group: "g", Topics: []id.TopicID{first.Topic + 1}}).All
		if fromCreation := got[len(got)-1].Partitions == 0; fromCreation != undo {
			t.Errorf("undo %v: the subscriptions are %v", undo, got)
		}
	}
}

func TestFormerHorizonsAreBounded(t *testing.T) {
	f := NewStateMachine()
	for n := range maxFormerHorizons + 1 {
		name := strconv.Itoa(n)
		f.horizons[name] = keptHorizon{time: 7, resumes: true}
		f.deleteGroup(f.create(name))
	}
	if len(f.formerHorizons) != maxFormerHorizons || f.formerHorizons[0].group != "1" {
		t.Errorf("%d horizons, from %v", len(f.formerHorizons), f.formerHorizons[0])
	}
}

func TestSnapshotWithFormerHorizonsKeepsItsBytes(t *testing.T) {
	f, restored := NewStateMachine(), NewStateMachine()
	f.formerHorizons = []formerHorizon{{"b", 7}, {"a", 9}}
	b := f.Snapshot()
	pinned(t, "snapshot-former-horizons.txt", fmt.Sprintf("%x\n", b))
	if err := restored.Restore(b); err != nil || !slices.Equal(restored.formerHorizons, f.formerHorizons) {
		t.Errorf("restored %v: %v", restored.formerHorizons, err)
	}
}
