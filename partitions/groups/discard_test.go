package groups

import (
	"slices"
	"testing"
	"time"

	"troupe/partitions"
)

// visit has a member of the given kind join a group and leave it.
func (h *host) visit(group string, kind Kind) {
	h.t.Helper()
	n := h.sendJoin(group, kind)
	h.pass(maxJoinPause)
	if err := h.answers[n].Refused(); err != nil {
		h.t.Fatalf("join %s: %v", group, err)
	}
	member := h.machine.Group(group).Members[0].ID
	if kind == Share {
		ask[*Beaten](h, &ShareBeat{Group: group, Member: member, Epoch: EpochLeaves, SameTopics: true})
	} else {
		h.send(&Leave{Group: group, Members: []Leaving{{Member: member}}})
	}
	if g := h.machine.Group(group); g == nil || len(g.Members) > 0 {
		h.t.Fatalf("after the member left: %+v", g)
	}
}

func (h *host) sendJoin(group string, kind Kind) partitions.Request {
	h.t.Helper()
	switch kind {
	case Classic:
		q := joinRequest("", "range")
		q.Group, q.Named = group, false
		return h.send(q)
	case Heartbeat:
		q := joinBeat("a")
		q.Group = group
		return h.send(q)
	}
	q := shareJoin("a")
	q.Group = group
	return h.send(q)
}

func (h *host) expectGroups(want ...string) {
	h.t.Helper()
	if got := h.machine.names(); !slices.Equal(got, want) {
		h.t.Fatalf("got groups %q, want %q", got, want)
	}
}

func (h *host) resume() {
	h.paused = false
	h.run()
}

func TestVacantGroupsGoWithinMinutes(t *testing.T) {
	h := newShareHost(t, Limits{}, "t:2")
	h.visit("classic", Classic)
	h.visit("consumer", Heartbeat)
	h.visit("g", Share)
	ask[*Committed](h, committing("committed", Commit{Partition: first, Offset: 5}))
	pending := inTransaction(1, first, 1)
	pending.Group = "pending"
	expect(t, "pend", h.pend(pending, 1), nil)
	h.pass(vacantFor - time.Minute)
	h.expectGroups("classic", "committed", "consumer", "g", "pending")
	h.pass(3 * time.Minute)
	h.expectGroups("committed", "pending")
	h.failOver()
	h.expectGroups("committed", "pending")
}

func TestVacantGroupsMakeRoom(t *testing.T) {
	h := newShareHost(t, Limits{Groups: 2}, "t:2")
	h.visit("z", Classic)
	h.visit("y", Share)
	h.visit("x", Heartbeat)
	h.expectGroups("x", "y")
	commit := func(group string) error {
		return ask[*Committed](h, committing(group, Commit{Partition: first, Offset: 5})).Err
	}
	expect(t, "first commit", commit("a"), nil)
	h.sendJoin("member", Heartbeat)
	h.expectGroups("a", "member")
	expect(t, "while a group has a member", commit("b"), partitions.ErrThrottled)
	h.pass(time.Minute)
	expect(t, "after its session", commit("b"), nil)
	expect(t, "when offsets fill the coordinator", commit("c"), ErrTooManyGroups)
	h.expectGroups("a", "b")
}

func TestDiscardKeepsAConcurrentCommit(t *testing.T) {
	h := newShareHost(t, Limits{Groups: 1}, "t:2")
	h.visit("a", Classic)
	h.paused = true
	h.send(committing("a", Commit{Partition: first, Offset: 5}))
	h.send(committing("b", Commit{Partition: first, Offset: 6}))
	h.resume()
	if got := h.committed("a", first); got != 5 {
		t.Errorf("got offset %d, want 5", got)
	}
}

func TestJoinDuringDiscard(t *testing.T) {
	for _, kind := range []Kind{Classic, Heartbeat, Share} {
		h := newShareHost(t, Limits{}, "t:2")
		h.visit("a", kind)
		h.paused = true
		h.pass(vacantFor + sweepInterval)
		if len(h.taken) != 1 {
			t.Fatalf("%v: %d proposals, want the discard", kind, len(h.taken))
		}
		n := h.sendJoin("a", kind)
		h.pass(maxJoinPause)
		h.resume()
		h.pass(maxJoinPause)
		expect(t, kind.String(), h.answers[n].Refused(), nil)
	}
}

func TestMemberLimitOfTheCoordinatorIsRetriable(t *testing.T) {
	for _, kind := range []Kind{Classic, Heartbeat, Share} {
		h := newShareHost(t, Limits{AllMembers: 1}, "t:2")
		h.sendJoin("a", kind)
		expect(t, kind.String(), h.answers[h.sendJoin("b", kind)].Refused(), partitions.ErrThrottled)
	}
}

func TestLimitUsage(t *testing.T) {
	h := newShareHost(t, Limits{Groups: 4, Members: 2}, "t:2")
	h.visit("empty", Classic)
	h.pass(sweepInterval - time.Second)
	h.sendJoin("full", Heartbeat)
	h.pass(2 * time.Second)
	all := h.c.AppendLimitUsage(nil)
	for _, want := range []partitions.LimitUsage{
		usage(partitions.LimitGroups, "", 2, 4), usage(partitions.LimitGroupMembers, "full", 1, 2),
	} {
		if !slices.Contains(all, want) {
			t.Errorf("%+v lacks %+v", all, want)
		}
	}
}
