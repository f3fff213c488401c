package groups

import (
	"fmt"
	"math/rand/v2"
	"slices"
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
	want := []Subscription{{first.Topic, h.now.Time, 2, nil}}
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
	g := &Group{Commits: []Commit{{At: 1}, {At: stopped}}}
	for created, want := range map[id.Timestamp]bool{
		restarted - 1: true, stopped - discoveryMillis: true, stopped - discoveryMillis - 1: false,
	} {
		topic := &catalog.Topic{ID: 16, Created: created}
		if got := newHost(t, Limits{}).c.readsFromCreation(g, 17, topic); got != want {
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

// A group has read one topic, subscribes to a quiet one, and stops before a third is created. Whatever tools then do
// to its offsets, its next member must get the same subscriptions to the two that it has not read.
func TestToolsHideNoUnreadTopic(t *testing.T) {
	read, quiet, later := first.Topic, first.Topic+1, first.Topic+2
	for seed := range uint64(24) {
		h, random := newHost(t, Limits{Session: time.Hour}), rand.New(rand.NewPCG(seed, 0))
		h.c.Know(atNewestLevel("t:2", "u:2"))
		h.pass(2 * discoveryMillis * time.Millisecond)
		join := joinBeat("a")
		join.Topics = []id.Topic{"t", "u", "v"}
		epoch := ask[*Beaten](h, join).Epoch
		ask[*Subscriptions](h, &FetchSubscriptions{Group: "g", Topics: []id.TopicID{read, quiet}})
		subscribed := h.now.Time
		ask[*Committed](h, &CommitOffsets{Group: "g", Member: "a", Epoch: epoch, Offsets: []Commit{{Partition: first, Offset: 5}}})
		ask[*Left](h, &Leave{Group: "g", Members: []Leaving{{Member: "a"}}})
		state := atNewestLevel("t:2", "u:2", "v:2")
		state.Topic("v").Created = h.now.Time
		h.c.Know(state)
		for range 8 {
			p := id.Partition{Topic: read + id.TopicID(random.IntN(3)), Number: random.Int32N(2)}
			switch random.IntN(8) {
			case 0, 1, 2:
				ask[*Committed](h, committing("g", Commit{Partition: p, Offset: 20}))
			case 3, 4, 5:
				ask[*Committed](h, &DeleteOffsets{Group: "g", Partitions: []id.Partition{p, {Topic: p.Topic}}})
			case 6:
				purged := *state
				purged.Topics = state.Topics.Without(read)
				state = &purged
			case 7:
				h.failOver()
			}
			h.c.Know(state)
			h.pass(2 * discoveryMillis * time.Millisecond)
		}
		q := &FetchSubscriptions{Group: "g", Topics: []id.TopicID{quiet, later}, Preview: true}
		preview := ask[*Subscriptions](h, q)
		q.Preview, join.Member, join.Topics = false, "b", join.Topics[1:]
		ask[*Beaten](h, join)
		for _, got := range []*Subscriptions{preview, ask[*Subscriptions](h, q)} {
			all := slices.DeleteFunc(got.All, func(s Subscription) bool { return s.Topic == read })
			if len(all) != 2 || all[0].Since != subscribed || all[1].Partitions != 0 || got.Joined != 0 {
				t.Fatalf("seed %d: the group subscribed at %d, but got %+v", seed, subscribed, got)
			}
		}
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

func TestCommittedTopicsCountFromUpgradeAndCopiesFromCreation(t *testing.T) {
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
	upgraded := Subscription{first.Topic, h.now.Time, 2, nil}
	h.expectSubscriptions("old", upgraded)

	know(catalog.SafeDefaults, catalog.RestoreLoading)
	ask[*OffsetsCopied](h, &CopyOffsets{Group: "copied", Offsets: both})
	copied := Subscription{Topic: first.Topic, Since: h.now.Time}
	know(catalog.SafeDefaults, catalog.RestoreLoaded)
	h.expectSubscriptions("copied", copied)

	for _, o := range slices.Backward(both) {
		h.pass(time.Second)
		ask[*Committed](h, &DeleteOffsets{Group: "old", Partitions: []id.Partition{o.Partition}})
		upgraded.Deletions = slices.Insert(upgraded.Deletions, 0, Deletion{o.Partition.Number, h.now.Time})
		h.expectSubscriptions("old", upgraded)
	}
}

func TestFirstRunOutlastsItsCoordinator(t *testing.T) {
	h := newHost(t, Limits{Session: time.Hour})
	h.c.Know(atNewestLevel())
	ask[*Beaten](h, joinBeat("a")) // its topic does not exist yet
	joined := h.now.Time
	h.pass(time.Second)
	state := atNewestLevel("t:2")
	state.Topic("t").Created = h.now.Time
	h.pass(time.Second)
	h.failOver()
	h.c.Know(state)
	fetch := &FetchSubscriptions{Group: "g", Topics: []id.TopicID{first.Topic}}
	if got := ask[*Subscriptions](h, fetch); got.Joined != joined || len(got.All) != 1 || got.All[0].Partitions != 0 {
		t.Errorf("got %+v, want the topic from its creation, and a run since %d", got, joined)
	}
	const short, long = (discoveryMillis - 5000) * time.Millisecond, 2 * discoveryMillis * time.Millisecond
	for _, runs := range []time.Duration{short, short, long} {
		h.pass(runs)
		ask[*Left](h, &Leave{Group: "g", Members: []Leaving{{Member: "a"}}})
		want := joined
		if runs == long {
			want = h.now.Time - discoveryMillis
		}
		h.pass(time.Minute)
		ask[*Beaten](h, joinBeat("a"))
		if got := ask[*Subscriptions](h, fetch); got.Joined != want {
			t.Errorf("after a run of %v, records count from %d, want %d", runs, got.Joined, want)
		}
	}
}

func TestGroupReadsATopicThatWasRestoredSinceItsLastRun(t *testing.T) {
	h, state := newHost(t, Limits{}), atNewestLevel("t:2", "u:1")
	h.c.Know(state)
	ask[*Committed](h, committing("g", Commit{Partition: first, Offset: 5}))
	restored := *state.Topic("u")
	restored.Restore = catalog.RestoreState{Backup: 1, Phase: catalog.RestoreLoaded}
	for created, want := range map[id.Timestamp]bool{h.now.Time: true, 1: false} {
		if restored.Created = created; h.c.readsFromCreation(h.machine.Group("g"), 0, &restored) != want {
			t.Errorf("restored at %d: want %v", created, want)
		}
	}
}

func TestStandbyFromBeforeTheUpgradeCountsFromCreation(t *testing.T) {
	h, state := newHost(t, Limits{}), atNewestLevel("t:2")
	state.Topic("t").Restore = catalog.RestoreState{Backup: 1, Phase: catalog.RestoreLoading, Mirror: true}
	older := *state
	older.Level = catalog.SafeDefaults - 1
	h.c.Know(&older)
	ask[*OffsetsCopied](h, &CopyOffsets{Group: "g", Offsets: []Commit{{Partition: first, Offset: 5}}})
	h.c.Know(state)
	h.run()
	h.expectSubscriptions("g", Subscription{Topic: first.Topic, Since: h.now.Time})
}

func TestRunningMembersSubscribeAtTheUpgrade(t *testing.T) {
	h, state := newHost(t, Limits{}), atNewestLevel("t:2")
	older := *state
	older.Level = catalog.SafeDefaults - 1
	h.c.Know(&older)
	ask[*Beaten](h, joinBeat("a"))
	h.pass(time.Second)
	h.expectSubscriptions("g")
	h.c.Know(state)
	h.run()
	h.expectSubscriptions("g", Subscription{first.Topic, h.now.Time, 2, nil})
}

func TestCopiedGroupSkipsNoCopiedTopic(t *testing.T) {
	for phase, want := range map[catalog.RestorePhase]int{catalog.RestoreLoading: 2, catalog.RestoreConfirmed: 1} {
		h, state := newHost(t, Limits{}), atNewestLevel("t:2", "u:1")
		for topic := range state.Topics.Values() {
			topic.Restore = catalog.RestoreState{Backup: 1, Phase: phase}
		}
		h.c.Know(state)
		ask[*Committed](h, committing("g", Commit{Partition: first, Offset: 5}))
		preview := &FetchSubscriptions{Group: "g", Topics: []id.TopicID{state.Topic("u").ID}, Preview: true}
		if got := ask[*Subscriptions](h, preview).All; len(got) != want {
			t.Errorf("offsets set in phase %d: subscriptions %v, want %d", phase, got, want)
		}
		g := h.machine.Group("g")
		h.machine.horizons["g"] = keptHorizon{time: 1, committed: true, imported: true}
		h.machine.endRun(g, h.now.Time)
		if got := ask[*Subscriptions](h, preview).All; len(got) != 1 {
			t.Errorf("after a run: subscriptions %v", got)
		}
	}
}

func TestSubscriptionEndsWithItsTopic(t *testing.T) {
	h := newHost(t, Limits{Session: time.Minute * 5})
	state := atNewestLevel("t:2")
	h.c.Know(state)
	ask[*Beaten](h, joinBeat("a"))
	ask[*Subscriptions](h, &FetchSubscriptions{Group: "g", Topics: []id.TopicID{first.Topic}})
	h.expectSubscriptions("g", Subscription{first.Topic, h.now.Time, 2, nil})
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
	if err := (&subscribe{"tool", []Subscription{{Topic: 17, Partitions: 1}, {Topic: 16, Partitions: 3, Deletions: []Deletion{{1, 8}}}}, false, 0}).apply(f, 9); err != nil {
		t.Fatal(err)
	}
	f.horizons["tool"] = keptHorizon{time: 7, committed: true, imported: true, began: 8, unread: 6}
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

func TestMemberOfAMirrorSubscribesAndMarksEmptyPartitions(t *testing.T) {
	h, state := newHost(t, Limits{}), atNewestLevel("t:2")
	state.Topic("t").Restore = catalog.RestoreState{Backup: 1, Phase: catalog.RestoreLoading, Mirror: true}
	h.c.Know(state)
	ask[*Beaten](h, joinBeat("a"))
	ask[*Subscriptions](h, &FetchSubscriptions{Group: "g", Topics: []id.TopicID{first.Topic}})
	since := h.now.Time
	h.pass(time.Second)
	ask[*Subscriptions](h, &FetchSubscriptions{Group: "g", Empty: []id.Partition{second}})
	h.expectSubscriptions("g", Subscription{first.Topic, since, 2, []Deletion{{second.Number, Unread}}})
}
