package groups

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func (h *host) expectSubscriptions(group string, want ...Subscription) {
	h.t.Helper()
	if diff := cmp.Diff(want, h.machine.subscriptions[group]); diff != "" {
		h.t.Errorf("the subscriptions of %s (-want +got):\n%s", group, diff)
	}
}

func TestMemberLearnsSinceWhenItsGroupReads(t *testing.T) {
	h := newHost(t, Limits{})
	h.c.Know(atNewestLevel("t:2", "u:1"))
	join := joinBeat("a")
	join.Client = "app"
	epoch := ask[*Beaten](h, join).Epoch
	joined := h.now.Time
	fetch := func(client string) *Subscriptions {
		a := ask[*Subscriptions](h, &FetchSubscriptions{Group: "g", Client: client, Topics: []id.TopicID{first.Topic, first.Topic + 1}})
		if a.Err != nil {
			t.Fatal(a.Err)
		}
		return a
	}
	want := []Subscription{{first.Topic, h.now.Time, 2}}
	if got := fetch("app"); got.Joined != joined {
		t.Errorf("a member of a group without commits joined at %d, want %d", got.Joined, joined)
	}
	h.pass(time.Second)
	ask[*Committed](h, &CommitOffsets{Group: "g", Member: "a", Epoch: epoch, Offsets: []Commit{{Partition: first, Offset: 5}}})
	h.failOver()
	h.c.Know(atNewestLevel("t:3", "u:1"))
	if got := fetch("app"); !cmp.Equal(got.All, want) || got.Joined != 0 {
		t.Errorf("a member got %v, want %v", got, want)
	}
	if got := fetch("tool"); got.All != nil {
		t.Errorf("a tool got %v", got)
	}
}

func TestTopicCountsFromItsCreationUnlessAnEarlierRunCouldReadIt(t *testing.T) {
	const stopped, restarted = 10 * discoveryMillis, 20 * discoveryMillis
	horizon := NewStateMachine().horizon(&Group{Commits: []Commit{{At: 1}, {At: stopped}}})
	for created, want := range map[id.Timestamp]bool{
		restarted - 1: true, stopped - discoveryMillis: true, stopped - discoveryMillis - 1: false,
	} {
		topic := &catalog.Topic{ID: 16, Created: created}
		if got := readsFromCreation(horizon, &memberSession{began: restarted, nextTopic: 17}, topic); got != want {
			t.Errorf("created at %d: got %v", created, got)
		}
	}
}

func TestResetDoesNotHideATopicFromAStoppedGroup(t *testing.T) {
	h := newHost(t, Limits{})
	h.c.Know(atNewestLevel("t:2"))
	ask[*Committed](h, committing("g", Commit{Partition: first, Offset: 5}))
	h.pass(time.Second)
	state := atNewestLevel("t:2", "u:1")
	state.Topic("u").Created = h.now.Time
	for offset := range id.Offset(2) {
		h.pass(2 * discoveryMillis * time.Millisecond)
		ask[*Committed](h, committing("g", Commit{Partition: first, Offset: offset}))
	}
	ask[*Beaten](h, joinBeat("idle"))
	ask[*Left](h, &Leave{Group: "g", Members: []Leaving{{Member: "idle"}}})
	if err := h.machine.Restore(h.machine.Snapshot()); err != nil {
		t.Fatal(err)
	}
	h.c.Know(state)
	join := joinBeat("a")
	join.Topics = []id.Topic{"t", "u"}
	ask[*Beaten](h, join)
	got := ask[*Subscriptions](h, &FetchSubscriptions{Group: "g", Topics: []id.TopicID{first.Topic + 1}}).All
	if len(got) != 2 || got[1].Partitions != 0 {
		t.Errorf("the new topic does not count from its creation: %v", got)
	}
}

func TestGroupOutlastsItsOnlyTopic(t *testing.T) {
	h := newHost(t, Limits{Kept: 24 * time.Hour})
	state := atNewestLevel("t:2", "u:1")
	h.c.Know(state)
	for _, group := range []string{"g", "abandoned"} {
		ask[*Committed](h, committing(group, Commit{Partition: first, Offset: 5}))
	}
	purged := *state
	purged.Topics = state.Topics.Without(first.Topic)
	purged.Topic("u").Created = h.now.Time
	h.c.Know(&purged)
	h.pass(time.Hour)
	if err := h.machine.Restore(h.machine.Snapshot()); err != nil {
		t.Fatal(err)
	}
	// Neither a reset that is undone nor a commit without a valid offset makes it a group that never commits.
	next := id.Partition{Topic: first.Topic + 1}
	ask[*Committed](h, committing("g", Commit{Partition: next}))
	ask[*Committed](h, &DeleteOffsets{Group: "g", Partitions: []id.Partition{next}})
	join := joinBeat("a")
	join.Topics = []id.Topic{"u"}
	epoch := ask[*Beaten](h, join).Epoch
	ask[*Committed](h, &CommitOffsets{Group: "g", Member: "a", Epoch: epoch, Offsets: []Commit{{Partition: next, Metadata: strings.Repeat("m", 1<<14)}}})
	got := ask[*Subscriptions](h, &FetchSubscriptions{Group: "g", Topics: []id.TopicID{next.Topic}})
	if len(got.All) != 1 || got.All[0].Partitions != 0 || got.Joined != 0 {
		t.Errorf("the new topic does not count from its creation: %v", got)
	}
	if h.pass(25 * time.Hour); h.machine.Group("abandoned") != nil {
		t.Error("a group without topics never expires")
	}
}

func TestRunOutlastsItsCoordinator(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		h := newHost(t, Limits{Session: 24 * time.Hour})
		h.c.Know(atNewestLevel("t:2"))
		epoch := ask[*Beaten](h, joinBeat("a")).Epoch
		ask[*Subscriptions](h, &FetchSubscriptions{Group: "g", Topics: []id.TopicID{first.Topic}})
		h.pass(time.Second)
		state := atNewestLevel("t:2", "u:1")
		state.Topic("u").Created = h.now.Time
		h.pass(2 * discoveryMillis * time.Millisecond)
		ask[*Committed](h, &CommitOffsets{Group: "g", Member: "a", Epoch: epoch, Offsets: []Commit{{Partition: first, Offset: 6}}})
		h.c.Know(state)
		h.failOver()
		h.c.Know(state)
		if restarts {
			ask[*Left](h, &Leave{Group: "g", Members: []Leaving{{Member: "a"}}})
		}
		join := joinBeat("b")
		join.Topics = []id.Topic{"u"}
		ask[*Beaten](h, join)
		got := ask[*Subscriptions](h, &FetchSubscriptions{Group: "g", Topics: []id.TopicID{first.Topic + 1}}).All
		if len(got) != 2 || (got[1].Partitions == 0) == restarts {
			t.Errorf("in a new run: %v; subscriptions: %v", restarts, got)
		}
	}
}

func TestCommittedTopicsCountFromUpgradeAndCutOverUntilDeletion(t *testing.T) {
	h := newHost(t, Limits{})
	know := func(level id.Level, phase catalog.RestorePhase) {
		h.pass(time.Second)
		state := atNewestLevel("t:2")
		topic := *state.Topic("t")
		topic.Restore = catalog.RestoreState{Backup: 1, Phase: phase, Mirror: true}
		state.Level, state.Topics = level, state.Topics.With(topic.ID, &topic)
		h.c.Know(state)
		h.run()
	}
	both := []Commit{{Partition: first, Offset: 5}, {Partition: id.Partition{Topic: first.Topic, Number: 1}}}
	know(catalog.SafeDefaults-1, catalog.RestoreConfirmed)
	ask[*Committed](h, committing("old", both...))
	h.pass(2 * sweepInterval)
	h.expectSubscriptions("old")
	know(catalog.SafeDefaults, catalog.RestoreConfirmed)
	upgraded := Subscription{first.Topic, h.now.Time, 2}
	h.expectSubscriptions("old", upgraded)

	know(catalog.SafeDefaults, catalog.RestoreLoading)
	ask[*OffsetsCopied](h, &CopyOffsets{Group: "copied", Offsets: both})
	h.expectSubscriptions("copied")
	know(catalog.SafeDefaults, catalog.RestoreLoaded)
	h.expectSubscriptions("copied", Subscription{first.Topic, h.now.Time, 2})

	h.pass(time.Second)
	ask[*Committed](h, &DeleteOffsets{Group: "old", Partitions: []id.Partition{first}})
	h.expectSubscriptions("old", upgraded)
	ask[*Committed](h, &DeleteOffsets{Group: "old", Partitions: []id.Partition{both[1].Partition}})
	h.expectSubscriptions("old")
}

func TestSubscriptionEndsWithItsTopic(t *testing.T) {
	h := newHost(t, Limits{Session: time.Minute * 5})
	state := atNewestLevel("t:2")
	h.c.Know(state)
	ask[*Beaten](h, joinBeat("a"))
	ask[*Subscriptions](h, &FetchSubscriptions{Group: "g", Topics: []id.TopicID{first.Topic}})
	h.expectSubscriptions("g", Subscription{first.Topic, h.now.Time, 2})
	purged := *state
	purged.Topics = state.Topics.Without(first.Topic)
	h.c.Know(&purged)
	h.pass(2 * sweepInterval)
	if h.expectSubscriptions("g"); h.machine.Group("g") == nil {
		t.Error("the group is gone")
	}
}

func TestSnapshotWithSubscriptionsKeepsItsBytes(t *testing.T) {
	f := everything()
	if err := (&subscribe{"tool", []Subscription{{Topic: 17, Partitions: 1}, {Topic: 16, Partitions: 3}}}).apply(f, 9); err != nil {
		t.Fatal(err)
	}
	f.horizons["tool"] = keptHorizon{time: 7, committed: true}
	b, restored := f.Snapshot(), NewStateMachine()
	pinned(t, "snapshot-subscriptions.txt", fmt.Sprintf("%x\n", b))
	if err := restored.Restore(b); err != nil || !cmp.Equal(restored.subscriptions, f.subscriptions) {
		t.Errorf("restored %v: %v", restored.subscriptions, err)
	}
	for n := range b {
		if f.Restore(b[:n]) == nil {
			t.Fatalf("a snapshot that is cut to %d bytes was accepted", n)
		}
	}
}
