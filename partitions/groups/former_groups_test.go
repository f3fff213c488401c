package groups

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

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

func TestUndoOfAnExpiryRestoresSubscriptions(t *testing.T) {
	f, want := NewStateMachine(), []Subscription{{first.Topic, 5, 2, nil}, {first.Topic + 1, 6, 1, nil}}
	reset := func() { (&commit{Group: "g", Epoch: -1, Offsets: []Commit{{Partition: first}}}).store(f, 9) }
	reset()
	f.subscriptions["g"] = slices.Clone(want)
	if err := (&expire{"g", 9}).apply(f, 10); err != nil || len(f.subscriptions) > 0 {
		t.Fatal(err, f.subscriptions)
	}
	want[0].Deletions = []Deletion{{first.Number, 1}}
	if reset(); !cmp.Equal(f.subscriptions["g"], want) || len(f.former) > 0 {
		t.Errorf("the subscriptions are %v, and %v remain", f.subscriptions["g"], f.former)
	}
}

// A stray run subscribes to a topic that was new to the deleted group, skips its records, and is deleted too.
func TestUndoDiscardsTheSubscriptionsOfAStrayRun(t *testing.T) {
	f, newTopic := NewStateMachine(), first.Topic+1
	f.former = []formerGroup{{name: "g", horizon: 3}}
	f.subscriptions["g"], f.horizons["g"] = []Subscription{{newTopic, 8, 1, nil}}, keptHorizon{time: 8}
	f.deleteGroup(f.create("g"))
	f.subscriptions["g"], f.horizons["g"] = []Subscription{{newTopic, 8, 1, nil}}, keptHorizon{time: 8, resumes: true}
	f.deleteGroup(f.create("g"))
	(&commit{Group: "g", Epoch: -1, Offsets: []Commit{{Partition: first}}}).store(f, 9)
	if got := f.subscriptions["g"]; !cmp.Equal(got, []Subscription{{Topic: newTopic}}) || f.horizons["g"].time != 3 {
		t.Errorf("the subscriptions are %v, and the horizon is %v", got, f.horizons["g"])
	}
}

func TestFormerGroupsAreBounded(t *testing.T) {
	f := NewStateMachine()
	const size = 1 << 10
	for n := range maxFormerBytes/size + 2 {
		name := fmt.Sprintf("%0*d", size-subscriptionBytes, n)
		f.horizons[name] = keptHorizon{time: 7, resumes: true}
		f.deleteGroup(f.create(name))
	}
	if oldest := strings.TrimLeft(f.former[0].name, "0"); len(f.former) != maxFormerBytes/size+1 || oldest != "1" {
		t.Errorf("%d former groups, from %q", len(f.former), oldest)
	}
}

func TestFormerGroupGoesAfterAWeek(t *testing.T) {
	h := newHost(t, Limits{})
	h.c.Know(atNewestLevel("t:2"))
	h.makeIdle("stays", "g")
	ask[*Done](h, &Delete{Group: "g"})
	if h.pass(2 * sweepInterval); len(h.machine.former) != 1 {
		t.Fatalf("the former groups are %v", h.machine.former)
	}
	h.now.Time += maxFormerMillis
	if h.pass(2 * sweepInterval); len(h.machine.former) != 0 {
		t.Errorf("after a week, the former groups are %v", h.machine.former)
	}
}

func TestSnapshotWithFormerGroupsKeepsItsBytes(t *testing.T) {
	f, restored := NewStateMachine(), NewStateMachine()
	f.former = []formerGroup{{"b", 10, 7, []Subscription{{16, 5, 2, []Deletion{{1, 8}}}}}, {"a", 11, 9, nil}}
	b := f.Snapshot()
	pinned(t, "snapshot-former-groups.txt", fmt.Sprintf("%x\n", b))
	if err := restored.Restore(b); err != nil || !cmp.Equal(restored.former, f.former, cmp.AllowUnexported(formerGroup{})) {
		t.Errorf("restored %v: %v", restored.former, err)
	}
}
