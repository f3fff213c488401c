package groups

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// topicsNamed returns a catalog with these topics, "name:partitions" each, with ids from 16 on.
func topicsNamed(topics ...string) *catalog.State {
	fold, end := catalog.NewStateMachine(), id.Offset(0)
	apply := func(c catalog.Command) {
		fold.Apply(end, catalog.Batch(c, 1))
		end++
	}
	apply(catalog.Bootstrap{Cluster: 1, Node: 1, At: 1})
	for _, t := range topics {
		name, n, _ := strings.Cut(t, ":")
		partitions, _ := strconv.Atoi(n)
		next := fold.State().NextTopic
		apply(catalog.CreateTopic{Name: id.Topic(name), Partitions: int32(max(partitions, 1)), Placements: slices.Repeat([][]id.Node{{1}}, max(partitions, 1))})
		if partitions == 0 {
			apply(catalog.DeleteTopic{Topic: next})
		}
	}
	apply(catalog.Raise{Level: catalog.MinLevel})
	return fold.State()
}

func newHeartbeatHost(t testing.TB, l Limits, topics ...string) *host {
	h := newHost(t, l)
	h.c.Know(topicsNamed(topics...))
	return h
}

// beats returns the heartbeat of a member of group g that reads topic t.
func beats(member string, epoch int32, owned ...id.Partition) *Beat {
	return &Beat{Group: "g", Member: member, Epoch: epoch, Session: 10_000, Rebalance: 20_000, Topics: []id.Topic{"t"}, Owned: owned, Wait: 60_000}
}

// parts returns partitions of the first topic.
func parts(numbers ...int32) []id.Partition {
	var all []id.Partition
	for _, n := range numbers {
		all = append(all, id.Partition{Topic: 16, Number: n})
	}
	return all
}

// expectAssignment expects a response with an epoch and partitions of the first topic.
func (h *host) expectAssignment(n partitions.Request, epoch int32, numbers ...int32) {
	h.t.Helper()
	a := answer[*Beaten](h, n)
	if a.Err != nil || a.Epoch != epoch || !slices.Equal(a.Partitions, parts(numbers...)) {
		h.t.Fatalf("%s is told %v at epoch %d (%v), not %v at %d", a.Member, a.Partitions, a.Epoch, a.Err, numbers, epoch)
	}
}

func (h *host) waits(n partitions.Request) {
	h.t.Helper()
	if a := h.answers[n]; a != nil {
		h.t.Fatalf("request %d does not wait: %+v", n, a)
	}
}

func TestPartitionsMoveOneMemberAtATime(t *testing.T) {
	h := newHeartbeatHost(t, Limits{}, "t:4")
	h.expectAssignment(h.send(beats("a", 0)), 1, 0, 1, 2, 3)
	a := h.send(beats("a", 1, parts(0, 1, 2, 3)...))
	h.waits(a)

	b := h.send(beats("b", 0))
	h.expectAssignment(b, 2) // nothing is free yet
	h.expectAssignment(a, 2, 0, 1)
	b = h.send(beats("b", 2))
	if h.state() != Assigning {
		t.Errorf("%v", h.state())
	}
	a = h.send(beats("a", 2, parts(0, 1, 3)...)) // it has given up one of two
	h.waits(a)
	h.expectAssignment(b, 3, 2)
	b = h.send(beats("b", 3, parts(2)...))
	h.waits(b)
	a2 := h.send(beats("a", 2, parts(0, 1)...))
	h.expectAssignment(a, 2, 0, 1) // the older of two is answered as it is
	h.expectAssignment(b, 4, 2, 3)
	h.waits(a2)
	if h.state() != Stable {
		t.Errorf("%v", h.state())
	}
	h.pass(6 * time.Second) // the long poll times out
	h.expectAssignment(a2, 2, 0, 1)

	expect(t, "a leaves", ask[*Left](h, &Leave{Group: "g", Members: []Leaving{{Member: "a"}}}).Err, nil)
	b = h.send(beats("b", 4, parts(2, 3)...))
	h.expectAssignment(b, 5, 0, 1, 2, 3)
	expect(t, "a is fenced", ask[*Beaten](h, beats("a", 2, parts(0, 1)...)).Err, ErrFencedMember)
}

func TestWhoKeepsPartitionsTooLong(t *testing.T) {
	h := newHeartbeatHost(t, Limits{}, "t:4")
	h.expectAssignment(h.send(beats("a", 0)), 1, 0, 1, 2, 3)
	h.expectAssignment(h.send(beats("b", 0)), 2)
	h.expectAssignment(h.send(beats("a", 1, parts(0, 1, 2, 3)...)), 2, 0, 1)
	b := h.send(beats("b", 2))
	for range 3 { // a stays alive, but releases nothing
		h.send(beats("a", 2, parts(0, 1, 2, 3)...))
		h.pass(5 * time.Second)
		h.expectAssignment(b, 2)
		b = h.send(beats("b", 2))
	}
	a := h.send(beats("a", 2, parts(0, 1, 3)...)) // now it does, which restarts the deadline for the rest
	h.expectAssignment(b, 3, 2)
	for range 3 {
		h.send(beats("b", 3, parts(2)...))
		h.pass(5 * time.Second)
		h.expectAssignment(a, 2, 0, 1)
		a = h.send(beats("a", 2, parts(0, 1, 3)...))
	}
	h.pass(3 * time.Second)
	a, b = h.send(beats("a", 2, parts(0, 1, 3)...)), h.send(beats("b", 3, parts(2)...))
	h.pass(time.Second)
	h.waits(a)
	h.pass(2 * time.Second)
	expect(t, "the time to give up is over", answer[*Beaten](h, a).Err, ErrFencedMember)
	h.expectAssignment(b, 4, 0, 1, 2, 3)
}

func TestSilentReadersAreOut(t *testing.T) {
	h := newHeartbeatHost(t, Limits{}, "t:2")
	h.expectAssignment(h.send(beats("a", 0)), 1, 0, 1)
	h.pass(9 * time.Second)
	h.failOver()
	h.c.Know(topicsNamed("t:2"))
	h.pass(9 * time.Second) // a new coordinator gives all members a full session timeout
	a := h.send(beats("a", 1, parts(0, 1)...))
	h.pass(4 * time.Second)
	h.expectAssignment(a, 1, 0, 1) // a third of the session
	h.pass(7 * time.Second)
	expect(t, "who was silent", ask[*Beaten](h, beats("a", 1, parts(0, 1)...)).Err, ErrFencedMember)
	h.expectAssignment(h.send(beats("a", 0)), 2, 0, 1)
}

func TestInstancesKeepTheirPartitions(t *testing.T) {
	h := newHeartbeatHost(t, Limits{}, "t:4")
	static := func(member string, epoch int32, owned ...id.Partition) *Beat {
		q := beats(member, epoch, owned...)
		q.Instance = "one"
		return q
	}
	h.expectAssignment(h.send(static("a", 0)), 1, 0, 1, 2, 3)
	h.expectAssignment(h.send(beats("b", 0)), 2)
	h.expectAssignment(h.send(static("a", 1, parts(0, 1, 2, 3)...)), 2, 0, 1)
	a, b := h.send(static("a", 2, parts(0, 1)...)), h.send(beats("b", 2))
	h.expectAssignment(b, 3, 2, 3)
	b = h.send(beats("b", 3, parts(2, 3)...))

	expect(t, "a second client with the same instance", ask[*Beaten](h, static("c", 0)).Err, ErrInstanceInUse)
	h.c.GiveUp(a) // the first one's connection breaks
	h.run()
	h.expectAssignment(h.send(static("c", 0)), 4, 0, 1)
	h.waits(b)
	expect(t, "the first one", ask[*Beaten](h, static("a", 2, parts(0, 1)...)).Err, ErrFencedInstance)
	expect(t, "its commit", ask[*Committed](h, &CommitOffsets{Group: "g", Member: "a", Instance: "one", Epoch: 2}).Err, ErrFencedInstance)
	expect(t, "another client", ask[*Beaten](h, static("d", 0)).Err, ErrInstanceInUse)
	h.pass(7 * time.Second) // no heartbeat comes for so long that the client must be gone
	h.expectAssignment(h.send(static("d", 0)), 5, 0, 1)
}

func TestSubscriptionsAndTopicsChange(t *testing.T) {
	h := newHeartbeatHost(t, Limits{}, "t:1")
	h.expectAssignment(h.send(beats("a", 0)), 1, 0)
	know := func(topics ...string) {
		h.c.Know(topicsNamed(topics...))
		h.run()
	}
	a := h.send(beats("a", 1, parts(0)...))
	know("t:1", "u:5")
	h.waits(a)
	know("t:3", "u:5")
	h.expectAssignment(a, 2, 0, 1, 2)

	q := beats("a", 2, parts(0, 1, 2)...)
	q.Topics, q.Pattern = nil, "u|more.*"
	h.expectAssignment(h.send(q), 3) // the revocation comes first
	q.Epoch, q.Owned = 3, nil
	a = h.send(q)
	got := answer[*Beaten](h, a)
	if len(got.Partitions) != 5 || got.Partitions[0].Topic != 17 {
		t.Fatalf("%+v", got)
	}
	q.Epoch, q.Owned = got.Epoch, got.Partitions
	a = h.send(q)
	know("t:3", "u:5", "uu:1", "more-of-it:1", "no-more:1")
	got = answer[*Beaten](h, a)
	if len(got.Partitions) != 6 || got.Partitions[5].Topic != 19 {
		t.Fatalf("%+v", got)
	}
	q.Epoch = got.Epoch
	a = h.send(q)
	know("t:3", "u:0", "uu:1", "more-of-it:1", "no-more:1")
	got = answer[*Beaten](h, a)
	if len(got.Partitions) != 1 {
		t.Fatalf("%+v", got)
	}
	h.failOver()
	know("t:3", "u:5") // this broker is behind
	q.Epoch, q.Owned = got.Epoch, got.Partitions
	a = h.send(q)
	h.waits(a)
	know("t:3", "u:0", "uu:1", "more-of-it:3", "no-more:1")
	got = answer[*Beaten](h, a)
	if len(got.Partitions) != 3 {
		t.Fatalf("%+v", got)
	}
}

func TestBadBeats(t *testing.T) {
	h := newHeartbeatHost(t, Limits{Members: 2, GroupBytes: 2000}, "t:1")
	for i, c := range []struct {
		change func(q *Beat)
		want   error
	}{
		{func(q *Beat) { q.Group = "" }, ErrInvalidGroup},
		{func(q *Beat) { q.Member = "" }, ErrInvalidRequest},
		{func(q *Beat) { q.Member = strings.Repeat("m", 1025) }, ErrInvalidRequest},
		{func(q *Beat) { q.Epoch = -1 }, ErrInvalidRequest},
		{func(q *Beat) { q.Epoch = 1 }, ErrFencedMember},
		{func(q *Beat) { q.Session = 5999 }, ErrInvalidSession},
		{func(q *Beat) { q.Rebalance = -1 }, ErrInvalidRequest},
		{func(q *Beat) { q.Topics = []id.Topic{"t", "t"} }, ErrInvalidRequest},
		{func(q *Beat) { q.Topics = []id.Topic{""} }, ErrInvalidRequest},
		{func(q *Beat) { q.Pattern = "(" }, ErrInvalidRequest},
		{func(q *Beat) { q.Assignor = "best" }, ErrInvalidRequest},
		{func(q *Beat) {
			for i := range 100 {
				q.Topics = append(q.Topics, id.Topic(fmt.Sprint("topic-with-a-long-name-", i)))
			}
		}, ErrGroupFull},
	} {
		q := beats("a", 0)
		c.change(q)
		expect(t, fmt.Sprint("heartbeat ", i), ask[*Beaten](h, q).Err, c.want)
	}
	if h.machine.Group("g") != nil || len(h.c.groups) > 0 {
		t.Error("something is left of what was refused")
	}
	h.expectAssignment(h.send(beats("a", 0)), 1, 0)
	expect(t, "an epoch to come", ask[*Beaten](h, beats("a", 2)).Err, ErrFencedMember)
	h.expectAssignment(h.send(beats("b", 0)), 2)
	expect(t, "a third member", ask[*Beaten](h, beats("c", 0)).Err, ErrGroupFull)
	expect(t, "a classic member", ask[*ClassicJoined](h, joinRequest("", "range")).Err, ErrOtherProtocol)
	ask[*Left](h, &Leave{Group: "g", Members: []Leaving{{Member: "a"}, {Member: "b"}}})
	h.begin(h.name())
	expect(t, "a heartbeat in a classic group", ask[*Beaten](h, beats("a", 0)).Err, ErrOtherProtocol)
}

func TestCommitsToWhatAMemberKeeps(t *testing.T) {
	h := newHeartbeatHost(t, Limits{}, "t:4", "u:1")
	commit := func(member string, epoch int32, number int32) error {
		p := id.Partition{Topic: 16, Number: number}
		if number == 4 {
			p = id.Partition{Topic: 17}
		}
		q := &CommitOffsets{Group: "g", Member: member, Epoch: epoch, Offsets: []Commit{{Partition: p, Offset: 1}}}
		return ask[*Committed](h, q).Err
	}
	h.expectAssignment(h.send(beats("a", 0)), 1, 0, 1, 2, 3)
	h.expectAssignment(h.send(beats("b", 0)), 2)
	h.expectAssignment(h.send(beats("a", 1, parts(0, 1, 2, 3)...)), 2, 0, 1)
	expect(t, "to what it keeps, before it has heard of the change", commit("a", 1, 0), nil)
	expect(t, "to what it is to lose", commit("a", 2, 3), nil)
	expect(t, "to what another is to lose", commit("b", 2, 3), ErrHeartbeatDue)
	h.send(beats("a", 2, parts(0, 1)...))
	h.expectAssignment(h.send(beats("b", 2)), 3, 2, 3)
	expect(t, "to what it has lost", commit("a", 2, 3), ErrHeartbeatDue)
	expect(t, "to what it has got", commit("b", 3, 3), nil)
	expect(t, "in an epoch before it had it", commit("b", 2, 3), ErrHeartbeatDue)
	expect(t, "in an epoch to come", commit("a", 3, 0), ErrHeartbeatDue)
	expect(t, "to what nobody reads", commit("a", 2, 4), nil)
	expect(t, "to what nobody reads, in an old epoch", commit("a", 1, 4), ErrHeartbeatDue)
	ask[*Left](h, &Leave{Group: "g", Members: []Leaving{{Member: "b"}}})
	h.expectAssignment(h.send(beats("a", 2, parts(0, 1)...)), 4, 0, 1, 2, 3)
	expect(t, "from when it had it before", commit("a", 2, 3), ErrHeartbeatDue)
	expect(t, "to what it always had", commit("a", 1, 0), nil)
}

// TestClientsThatWaitForNothing has members omit unchanged fields, and heartbeat sooner while
// partitions are moving to them.
func TestClientsThatWaitForNothing(t *testing.T) {
	h := newHeartbeatHost(t, Limits{}, "t:2")
	q := beats("a", 0)
	q.Instance, q.Wait = "one", 0
	h.expectAssignment(h.send(q), 1, 0, 1)
	short := func(member string, epoch int32) *Beat {
		return &Beat{Group: "g", Member: member, Instance: "one", Epoch: epoch, Session: 10_000, Same: SameTopics | SamePattern | SameAssignor | SameRebalance | SameOwned}
	}
	h.expectAssignment(h.send(short("a", 1)), 1, 0, 1)
	if m := h.machine.Group("g").Member("a"); len(m.Topics) != 1 || m.Rebalance != 20_000 || len(m.Owned) != 2 {
		t.Errorf("%+v", m)
	}
	b := ask[*Beaten](h, beats("b", 0))
	if len(b.Partitions) > 0 || b.Every != 500 {
		t.Errorf("%+v", b)
	}
	h.expectAssignment(h.send(short("a", 1)), 2, 0)
	h.expectAssignment(h.send(short("a", 2)), 2, 0) // it still reads both
	h.waits(h.send(beats("b", 2)))

	away := short("a", EpochAway)
	if got := ask[*Beaten](h, away); got.Err != nil || got.Epoch != EpochAway {
		t.Errorf("%+v", got)
	}
	again := beats("c", 0)
	again.Instance = "one"
	h.expectAssignment(h.send(again), 4, 0) // in epoch 3, the leave has released partition 1
}
