package groups

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// withQueue returns a catalog at the newest level, in which the queue g reads the first topic.
func withQueue(t testing.TB, topics ...string) *catalog.State {
	f, s := catalog.NewStateMachine(), topicsNamed(topics...)
	if err := f.Restore(s.Snapshot()); err != nil {
		t.Fatal(err)
	}
	open := catalog.OpenQueue{Name: "g", Topics: []id.TopicID{catalog.FirstUserTopic}}
	if r := f.Apply(s.Version, catalog.Batch(catalog.Raise{Level: catalog.NewestLevel}, 1, open)).(catalog.Result); r.Err != nil {
		t.Fatal(r.Err)
	}
	return f.State()
}

func newShareHost(t *testing.T, l Limits, topics ...string) *host {
	h := newHost(t, l)
	h.c.Know(withQueue(t, topics...))
	return h
}

func shareJoin(member string) *ShareBeat {
	return &ShareBeat{Group: "g", Member: member, Topics: []id.Topic{"t"}}
}

func shareBeat(member string, epoch int32) *ShareBeat {
	return &ShareBeat{Group: "g", Member: member, Epoch: epoch, SameTopics: true}
}

// share sends a heartbeat, and checks the response's epoch and its number of partitions.
func (h *host) share(q *ShareBeat, epoch int32, partitions int) *Beaten {
	h.t.Helper()
	a := ask[*Beaten](h, q)
	if a.Err != nil || a.Epoch != epoch || len(a.Partitions) != partitions {
		h.t.Fatalf("%+v: got %+v, want epoch %d and %d partitions", q, a, epoch, partitions)
	}
	return a
}

func (h *host) refusesWith(q Request, want error) {
	h.t.Helper()
	if err := ask[Answer](h, q).Refused(); !errors.Is(err, want) {
		h.t.Fatalf("%T %+v: got %v, want %v", q, q, err, want)
	}
}

func TestShareMembersGetPartitionsWithoutRevocation(t *testing.T) {
	h := newShareHost(t, Limits{}, "t:20")
	h.share(shareJoin("a"), 1, 20)
	h.share(shareJoin("b"), 2, 10)
	written := len(h.log)
	h.share(shareBeat("a", 1), 2, 10)
	h.share(shareBeat("a", 1), 2, 10) // the response was lost
	h.share(shareBeat("a", 2), 2, 0)
	h.share(shareJoin("a"), 2, 10)
	if len(h.log) != written {
		t.Error("a heartbeat without news was written to the log")
	}
	h.share(shareJoin("c"), 3, MinShare)
	h.refusesWith(shareBeat("c", 4), ErrFencedMember)
	h.refusesWith(shareBeat("d", 3), ErrUnknownMember)

	h.failOver()
	h.c.Know(withQueue(t, "t:20"))
	h.share(shareBeat("c", 3), 3, 0)
	h.share(shareBeat("c", EpochLeaves), EpochLeaves, 0)
	h.share(shareBeat("b", EpochLeaves), EpochLeaves, 0)
	h.share(shareBeat("a", 2), 5, 20)
	if len(h.releases) > 0 {
		t.Errorf("members that left lost their locks before their last acknowledgements: %v", h.releases)
	}
}

func TestShareGroupFollowsTopics(t *testing.T) {
	h := newShareHost(t, Limits{}, "u:1")
	if a := h.share(shareJoin("a"), 1, 0); a.Every != int32(fastHeartbeat.Milliseconds()) {
		t.Errorf("a member without partitions asks again after %d ms", a.Every)
	}
	h.c.Know(withQueue(t, "u:1", "t:2"))
	h.run()
	h.share(shareBeat("a", 1), 2, 2)
	h.c.Know(withQueue(t, "u:1", "t:3"))
	h.run()
	h.share(shareBeat("a", 2), 3, 3)

	h.failOver()
	h.c.Know(withQueue(t, "u:1")) // an outdated catalog takes nothing away
	h.share(shareJoin("b"), 4, 0)
	h.share(shareJoin("a"), 3, 3)
	h.c.Know(withQueue(t, "u:1", "t:3"))
	h.run()
	h.share(shareBeat("b", 4), 5, 3)
	h.share(&ShareBeat{Group: "g", Member: "b", Epoch: 5, Topics: []id.Topic{"u"}}, 6, 1)
}

func TestExpiredShareMemberLosesItsLocks(t *testing.T) {
	h := newShareHost(t, Limits{}, "t:20")
	s := *withQueue(t, "t:20")
	s.GroupSettings = s.GroupSettings.With("g", map[string]string{catalog.QueueSessionTimeout: "9000"})
	h.c.Know(&s)
	if a := h.share(shareJoin("a"), 1, 20); a.Every != 3000 {
		t.Errorf("heartbeat interval %d ms", a.Every)
	}
	h.pass(8 * time.Second)
	h.share(shareJoin("b"), 2, 10)
	if len(h.releases) > 0 {
		t.Fatalf("released early: %v", h.releases)
	}
	h.pass(2 * time.Second)
	var want []Release // also where it was assigned before b joined
	for p := range int32(20) {
		want = append(want, Release{1, id.Partition{Topic: catalog.FirstUserTopic, Number: p}, queues.MemberHash("a")})
	}
	if d := cmp.Diff(want, h.releases); d != "" {
		t.Errorf("releases (-want +got):\n%s", d)
	}
	h.refusesWith(shareBeat("a", 1), ErrUnknownMember)
	h.share(shareBeat("b", 2), 3, 20)
}

func TestShareGroupLimits(t *testing.T) {
	h := newShareHost(t, Limits{}, "t:3")
	h.paused = true
	for i := range DefaultLimits.ShareMembers + 1 {
		h.send(shareJoin(fmt.Sprint(i)))
	}
	h.paused = false
	h.run()
	if err := h.answers[h.request].Refused(); !errors.Is(err, ErrGroupFull) || len(h.log) != 2 {
		t.Errorf("the last member: %v, after %d writes", err, len(h.log))
	}
	h.share(shareJoin("7"), 2, 3)

	h = newShareHost(t, Limits{GroupBytes: 200}, "t:3")
	h.share(shareJoin("a"), 1, 3)
	h.refusesWith(shareJoin("b"), ErrGroupFull)
	h.refusesWith(shareBeat("b", 0), ErrInvalidRequest)
	h.refusesWith(&ShareBeat{Group: "g", Member: "b", Topics: []id.Topic{"u", "t"}}, ErrInvalidRequest)
	h.refusesWith(&ShareBeat{Group: catalog.RedrivePrefix + "g", Member: "a", Topics: []id.Topic{"t"}}, ErrInvalidGroup)
	newHost(t, Limits{}).refusesWith(shareJoin("a"), partitions.ErrNotReady) // it has no catalog yet
}

func TestNameIsQueueOrConsumerGroup(t *testing.T) {
	commit := &CommitOffsets{Group: "g", Epoch: -1, Offsets: []Commit{{Partition: first}}}
	refusesConsumers := func(h *host) {
		h.t.Helper()
		h.refusesWith(joinBeat("m"), ErrOtherProtocol)
		h.refusesWith(joinRequest("", "range"), ErrOtherProtocol)
		h.refusesWith(commit, ErrUnknownGroup)
		h.refusesWith(&Leave{Group: "g", Members: []Leaving{{Member: "a"}}}, ErrUnknownMember)
	}
	h := newShareHost(t, Limits{}, "t:1")
	refusesConsumers(h) // the queue is only in the catalog
	h.c.Know(atNewestLevel("t:1"))
	h.share(shareJoin("a"), 1, 1)
	refusesConsumers(h)
	h.refusesWith(&Delete{Group: "g"}, ErrGroupInUse)
	h.share(shareBeat("a", EpochLeaves), EpochLeaves, 0)
	refusesConsumers(h)
	h.refusesWith(&Delete{Group: "g"}, nil)

	h.paused = true // a commit and a join race for the free name
	committed, joined := h.send(commit), h.send(shareJoin("a"))
	h.paused = false
	h.run()
	if a, b := h.answers[committed].Refused(), h.answers[joined].Refused(); a != nil || !errors.Is(b, ErrOtherProtocol) {
		t.Errorf("the commit: %v; the join: %v", a, b)
	}
	h.c.Know(withQueue(t, "t:1"))
	h.refusesWith(shareJoin("a"), ErrOtherProtocol)
	h.refusesWith(commit, nil) // an existing consumer group keeps working
}

func TestShareJoinRacesWithDeletion(t *testing.T) {
	h := newShareHost(t, Limits{}, "t:1")
	h.share(shareJoin("a"), 1, 1)
	h.share(shareBeat("a", EpochLeaves), EpochLeaves, 0)
	h.paused = true
	h.send(&Delete{Group: "g"})
	joined := h.send(shareJoin("a"))
	h.paused = false
	h.run()
	if err := h.answers[joined].Refused(); !errors.Is(err, partitions.ErrNotReady) {
		t.Fatalf("the member would not retry after %v", err)
	}
	h.share(shareJoin("a"), 1, 1)
}

func TestSpread(t *testing.T) {
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 1))
		partitions, shares := 1+r.IntN(1+int(seed)*2), [][]int32{nil}
		for step := range 30 {
			switch r.IntN(4) {
			case 0:
				partitions += r.IntN(10)
			case 1:
				i := r.IntN(len(shares))
				shares = slices.Delete(shares, i, min(i+1+r.IntN(3), len(shares)-1+min(i, 1)))
			default:
				shares = append(shares, make([][]int32, 1+r.IntN(3))...)
			}
			spread(shares, partitions)
			members, before := make([]int, partitions), fmt.Sprint(shares)
			for _, share := range shares {
				distinct := len(slices.Compact(slices.Clone(share)))
				if distinct != len(share) || distinct < min(MinShare, partitions) || distinct != len(shares[0]) ||
					distinct > max(MinShare, partitions/len(shares)+1) {
					t.Fatalf("seed %d, step %d: share %v of %d partitions", seed, step, share, partitions)
				}
				for _, p := range share {
					members[p]++
				}
			}
			if slices.Min(members) == 0 || slices.Max(members)-slices.Min(members) > 1 {
				t.Fatalf("seed %d, step %d: members by partition: %v", seed, step, members)
			}
			spread(shares, partitions)
			if fmt.Sprint(shares) != before {
				t.Fatalf("seed %d, step %d: a balanced assignment has changed", seed, step)
			}
		}
	}
}

// BenchmarkShareJoin measures one member joining and leaving a full group on the largest topic.
func BenchmarkShareJoin(b *testing.B) {
	s, members := topicsNamed("t:10000"), make([]Member, DefaultLimits.ShareMembers)
	for i := range members {
		members[i].Topics = []id.Topic{"t"}
	}
	for n := 0; b.Loop(); n++ {
		for i, target := range shareTargets(members[:len(members)-n%2], s) {
			members[i].Target = target
		}
	}
}

// withShareGroup adds a share group to a state machine.
func withShareGroup(f *StateMachine) *StateMachine {
	k := &change{Group: "share", Epoch: 2, Kind: Share, Put: []Member{
		{ID: "a", Rack: "r", Session: 45_000, Topics: []id.Topic{"t"}, Epoch: 1, Target: []id.Partition{first, second}},
		{ID: "b", Client: "c", Host: "h", Topics: []id.Topic{"t"}, Epoch: 2, Target: []id.Partition{first, second}},
	}}
	if err := k.apply(f, 1_700_000_000_000); err != nil {
		panic(err)
	}
	return f
}

func TestShareSnapshotsKeepTheirBytes(t *testing.T) {
	text := fmt.Sprintf("%x\n", EncodeRequest(&ShareBeat{"g", "m", "c", "h", "r", 1, []id.Topic{"t"}, true}))
	for _, f := range []*StateMachine{withShareGroup(NewStateMachine()), withShareGroup(everythingPending())} {
		b, restored := f.Snapshot(), NewStateMachine()
		text += fmt.Sprintf("%x\n", b)
		if err := restored.Restore(b); err != nil {
			t.Fatal(err)
		}
		restored.Check()
		if d := cmp.Diff(f.groups, restored.groups); d != "" || len(f.pending.transactions) != len(restored.pending.transactions) {
			t.Errorf("restored (-want +got):\n%s", d)
		}
	}
	pinned(t, "share.txt", text)
}
