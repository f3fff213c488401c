package groups

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
)

// joinRequest returns the join of a consumer, whose id may be empty.
func joinRequest(member string, protocols ...string) *ClassicJoin {
	q := &ClassicJoin{Group: "g", Member: member, Client: "c", Host: "h", Session: 10_000, Rebalance: 60_000, Type: "other", Named: true}
	for _, p := range protocols {
		name, metadata, _ := strings.Cut(p, ":")
		q.Protocols = append(q.Protocols, Protocol{name, []byte(metadata)})
	}
	return q
}

// name obtains an id for a new member.
func (h *host) name() string {
	h.t.Helper()
	a := ask[*ClassicJoined](h, joinRequest("", "range"))
	if !errors.Is(a.Err, ErrMemberNamed) || a.Member == "" {
		h.t.Fatalf("a first join: %+v", a)
	}
	return a.Member
}

// begin has the members join in order and their leader assign. It returns the resulting epoch.
func (h *host) begin(members ...string) int32 {
	h.t.Helper()
	var joins []partitions.Request
	for _, m := range members {
		joins = append(joins, h.send(joinRequest(m, "range")))
	}
	h.pass(300 * time.Millisecond)
	var leads *ClassicJoined
	for i, n := range joins {
		a := answer[*ClassicJoined](h, n)
		if a.Err != nil || a.Member != members[i] {
			h.t.Fatalf("%s joins: %+v", members[i], a)
		}
		if a.Leader == a.Member {
			leads = a
		}
	}
	sync := &ClassicSync{Group: "g", Member: leads.Member, Epoch: leads.Epoch}
	for _, m := range leads.Members {
		sync.Assignments = append(sync.Assignments, Assigned{m.Member, []byte("for " + m.Member)})
	}
	if a := ask[*ClassicSynced](h, sync); a.Err != nil {
		h.t.Fatalf("%+v", a)
	}
	for _, m := range members {
		h.synced(m, leads.Epoch)
	}
	return leads.Epoch
}

func (h *host) synced(member string, epoch int32) {
	h.t.Helper()
	if a := ask[*ClassicSynced](h, &ClassicSync{Group: "g", Member: member, Epoch: epoch}); a.Err != nil || string(a.Assignment) != "for "+member {
		h.t.Fatalf("%s syncs: %+v", member, a)
	}
}

func (h *host) beat(member string, epoch int32) error {
	h.t.Helper()
	return ask[*Done](h, &ClassicBeat{Group: "g", Member: member, Epoch: epoch}).Err
}

func (h *host) state() State {
	h.t.Helper()
	return ask[*Described](h, &Describe{Group: "g"}).State
}

func expect(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

func TestClassicGroupBegins(t *testing.T) {
	h := newHost(t, Limits{})
	a, b := h.name(), h.name()
	first, second := h.send(joinRequest(a, "range:1", "sticky:2")), h.send(joinRequest(b, "roundrobin:5", "sticky:3", "range:4"))
	h.pass(300 * time.Millisecond)
	got := answer[*ClassicJoined](h, first)
	want := &ClassicJoined{Member: a, Epoch: 1, Type: "other", Protocol: "range", Leader: a, Members: []Joined{{Member: a, Metadata: []byte("1")}, {Member: b, Metadata: []byte("4")}}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatal(diff)
	}
	want.Member, want.Members = b, nil
	if diff := cmp.Diff(want, answer[*ClassicJoined](h, second)); diff != "" {
		t.Fatal(diff)
	}
	waits := h.send(&ClassicSync{Group: "g", Member: b, Epoch: 1})
	if h.answers[waits] != nil || h.state() != Assigning {
		t.Fatalf("a follower does not wait for the leader: %+v", h.answers[waits])
	}
	expect(t, "a commit before the assignment", ask[*Committed](h, &CommitOffsets{Group: "g", Member: b, Epoch: 1}).Err, ErrRebalancing)
	h.failOver() // the pending sync fails, but the epoch stays
	expect(t, "the coordinator moves", answer[*ClassicSynced](h, waits).Err, partitions.ErrNotLeader)
	waits = h.send(&ClassicSync{Group: "g", Member: b, Epoch: 1})
	synced := ask[*ClassicSynced](h, &ClassicSync{Group: "g", Member: a, Epoch: 1, Assignments: []Assigned{{a, []byte("A")}, {b, []byte("B")}}})
	if diff := cmp.Diff(&ClassicSynced{Type: "other", Protocol: "range", Assignment: []byte("A")}, synced); diff != "" {
		t.Error(diff)
	}
	if got := answer[*ClassicSynced](h, waits); string(got.Assignment) != "B" {
		t.Errorf("%+v", got)
	}
	if h.state() != Stable || h.beat(a, 1) != nil || h.beat(b, 1) != nil {
		t.Errorf("%v", h.state())
	}
	expect(t, "a heartbeat of another epoch", h.beat(a, 2), ErrStaleEpoch)
	expect(t, "a heartbeat of nobody", h.beat("x", 1), ErrUnknownMember)
	expect(t, "a commit", ask[*Committed](h, &CommitOffsets{Group: "g", Member: b, Epoch: 1}).Err, nil)
	expect(t, "a tool's commit", ask[*Committed](h, &CommitOffsets{Group: "g", Epoch: -1}).Err, ErrUnknownMember)
	expect(t, "deletion", ask[*Done](h, &Delete{Group: "g"}).Err, ErrGroupInUse)
}

func TestClassicMembersJoinAnew(t *testing.T) {
	h := newHost(t, Limits{})
	a, b := h.name(), h.name()
	h.begin(a, b)
	follower := ask[*ClassicJoined](h, joinRequest(b, "range")) // as if its response was lost
	if follower.Epoch != 1 || h.state() != Stable {
		t.Fatalf("%+v", follower)
	}
	leader := h.send(joinRequest(a, "range")) // which requests a rebalance
	if h.state() != Joining {
		t.Fatal("the leader comes again, and nothing happens")
	}
	expect(t, "a heartbeat", h.beat(b, 1), ErrRebalancing)
	expect(t, "a commit meanwhile", ask[*Committed](h, &CommitOffsets{Group: "g", Member: b, Epoch: 1}).Err, nil)
	expect(t, "a sync", ask[*ClassicSynced](h, &ClassicSync{Group: "g", Member: b, Epoch: 1}).Err, ErrRebalancing)
	h.send(joinRequest(b, "range"))
	if got := answer[*ClassicJoined](h, leader); got.Epoch != 2 || len(got.Members) != 2 {
		t.Fatalf("%+v", got)
	}
	expect(t, "a commit of the epoch before", ask[*Committed](h, &CommitOffsets{Group: "g", Member: b, Epoch: 1}).Err, ErrStaleEpoch)
	again := ask[*ClassicJoined](h, joinRequest(a, "range"))
	if again.Epoch != 2 || len(again.Members) != 2 || h.state() != Assigning {
		t.Fatalf("a leader that lost its answer: %+v", again)
	}
	waits := h.send(&ClassicSync{Group: "g", Member: b, Epoch: 2})
	h.send(joinRequest(a, "range:new"))
	expect(t, "a sync, and the leader wants something else", answer[*ClassicSynced](h, waits).Err, ErrRebalancing)
	other := joinRequest("", "range")
	other.Type = "connect"
	expect(t, "another type", ask[*ClassicJoined](h, other).Err, ErrOtherProtocol)
	expect(t, "another protocol", ask[*ClassicJoined](h, joinRequest("", "sticky")).Err, ErrOtherProtocol)
	expect(t, "an unknown member", ask[*ClassicJoined](h, joinRequest("x", "range")).Err, ErrUnknownMember)
}

func TestClassicMembersGo(t *testing.T) {
	h := newHost(t, Limits{})
	a, b, c := h.name(), h.name(), h.name()
	h.begin(a, b, c)
	left := ask[*Left](h, &Leave{Group: "g", Members: []Leaving{{Member: b}, {Member: "x"}}})
	if left.Err != nil || left.Errors[0] != nil || !errors.Is(left.Errors[1], ErrUnknownMember) {
		t.Fatalf("%+v", left)
	}
	expect(t, "who has left", h.beat(b, 1), ErrUnknownMember)
	expect(t, "who has left", ask[*Committed](h, &CommitOffsets{Group: "g", Member: b, Epoch: 1}).Err, ErrUnknownMember)
	h.failOver()
	expect(t, "who has left, after a fail-over", h.beat(b, 1), ErrUnknownMember)
	expect(t, "who stays, after a fail-over", h.beat(a, 1), ErrRebalancing)
	h.begin(a, c)
	for range 3 { // c falls silent
		h.pass(4 * time.Second)
		h.beat(a, 2)
	}
	expect(t, "who was silent", h.beat(c, 2), ErrUnknownMember)
	expect(t, "who was not", h.beat(a, 2), ErrRebalancing)
	if epoch := h.begin(a); epoch != 3 {
		t.Errorf("epoch %d", epoch)
	}
	d := h.name()
	waits := h.send(joinRequest(d, "range")) // a stays alive, but never joins
	for range 16 {
		h.pass(4 * time.Second)
		h.beat(a, 3)
	}
	if got := answer[*ClassicJoined](h, waits); got.Err != nil || got.Leader != d || got.Epoch != 4 {
		t.Errorf("%+v", got)
	}
	expect(t, "who did not join", h.beat(a, 3), ErrUnknownMember)
	h.pass(time.Minute) // d never syncs
	if got := ask[*Described](h, &Describe{Group: "g"}); got.State != Empty || got.Group.Emptied == 0 {
		t.Errorf("%+v", got)
	}
}

func TestStaticMembersKeepTheirPlace(t *testing.T) {
	h := newHost(t, Limits{})
	one, two := joinRequest("", "range"), joinRequest("", "range")
	one.Instance, one.Session, two.Instance = "one", 100_000, "two"
	first, second := h.send(one), h.send(two)
	h.pass(300 * time.Millisecond)
	a, b := answer[*ClassicJoined](h, first), answer[*ClassicJoined](h, second)
	sync := &ClassicSync{Group: "g", Member: a.Member, Instance: "one", Epoch: 1, Assignments: []Assigned{{a.Member, []byte("A")}, {b.Member, []byte("B")}}}
	ask[*ClassicSynced](h, sync)
	again := ask[*ClassicJoined](h, one)
	if again.Err != nil || again.Member == a.Member || again.Epoch != 1 || !again.Keeps || again.Leader != again.Member || h.state() != Stable {
		t.Fatalf("%+v, state %v", again, h.state())
	}
	h.failOver()
	got := ask[*ClassicSynced](h, &ClassicSync{Group: "g", Member: again.Member, Instance: "one", Epoch: 1})
	if string(got.Assignment) != "A" {
		t.Errorf("%+v", got)
	}
	expect(t, "the old id", ask[*Done](h, &ClassicBeat{Group: "g", Member: a.Member, Instance: "one", Epoch: 1}).Err, ErrFencedInstance)
	expect(t, "the old id", ask[*Committed](h, &CommitOffsets{Group: "g", Member: a.Member, Instance: "one", Epoch: 1}).Err, ErrFencedInstance)
	expect(t, "the old id without its instance", ask[*Committed](h, &CommitOffsets{Group: "g", Member: a.Member, Epoch: 1}).Err, ErrUnknownMember)
	two.Protocols = []Protocol{{"sticky", nil}, {"range", nil}}
	two.Member = b.Member
	waits := h.send(two) // its subscription has changed
	if h.state() != Joining {
		t.Fatal("a static member's new wish is not heard")
	}
	h.pass(time.Minute) // instance one restarts, and keeps its place
	if got := answer[*ClassicJoined](h, waits); got.Err != nil || got.Leader != b.Member || got.Protocol != "range" || len(got.Members) != 2 {
		t.Errorf("%+v", got)
	}
	if got := ask[*Left](h, &Leave{Group: "g", Members: []Leaving{{Instance: "two"}}}); got.Err != nil || got.Errors != nil || h.state() != Joining {
		t.Errorf("%+v", got)
	}
}

func TestBadJoins(t *testing.T) {
	h := newHost(t, Limits{Members: 2, GroupBytes: 5000})
	for i, c := range []struct {
		change func(q *ClassicJoin)
		want   error
	}{
		{func(q *ClassicJoin) { q.Group = "" }, ErrInvalidGroup},
		{func(q *ClassicJoin) { q.Session = 5999 }, ErrInvalidSession},
		{func(q *ClassicJoin) { q.Session = 1_800_001 }, ErrInvalidSession},
		{func(q *ClassicJoin) { q.Rebalance = -1 }, ErrInvalidRequest},
		{func(q *ClassicJoin) { q.Type = "" }, ErrOtherProtocol},
		{func(q *ClassicJoin) { q.Protocols = nil }, ErrOtherProtocol},
		{func(q *ClassicJoin) { q.Protocols = append(q.Protocols, q.Protocols...) }, ErrInvalidRequest},
		{func(q *ClassicJoin) { q.Protocols[0].Name = "" }, ErrInvalidRequest},
		{func(q *ClassicJoin) { q.Client = strings.Repeat("c", 1025) }, ErrInvalidRequest},
		{func(q *ClassicJoin) { q.Protocols[0].Metadata = make([]byte, 5000) }, ErrGroupFull},
	} {
		q := joinRequest("", "range")
		c.change(q)
		expect(t, fmt.Sprint("join ", i), ask[*ClassicJoined](h, q).Err, c.want)
	}
	h.begin(h.name(), h.name())
	expect(t, "a third member", ask[*ClassicJoined](h, joinRequest("", "range")).Err, ErrGroupFull)
}

// TestStandstill stalls the broker for minutes, while its members keep running.
func TestStandstill(t *testing.T) {
	h := newHost(t, Limits{})
	a := h.name()
	h.begin(a)
	h.now.Elapsed += 5 * time.Minute
	h.pass(time.Second)
	expect(t, "a member whose heartbeats had to wait", h.beat(a, 1), nil)
	h.pass(11 * time.Second)
	expect(t, "a silent one", h.beat(a, 1), ErrUnknownMember)
}

// TestOffsetsThatAreRead are not deleted.
func TestOffsetsThatAreRead(t *testing.T) {
	h := newHost(t, Limits{})
	h.c.Know(topics(18, 16, 17))
	subscription := append([]byte{0, 1, 0, 0, 0, 1, 0, 9}, "topic-t16"...)
	a := h.name()
	h.begin(a)
	forget := &DeleteOffsets{Group: "g", Partitions: []id.Partition{first, other}}
	expect(t, "members of an unknown type", ask[*Committed](h, forget).Err, ErrGroupInUse)
	ask[*Left](h, &Leave{Group: "g", Members: []Leaving{{Member: a}}})
	q := joinRequest("", "range:"+string(subscription))
	q.Type, q.Named = consumerType, false
	n := h.send(q)
	h.pass(time.Second)
	member := answer[*ClassicJoined](h, n).Member
	ask[*ClassicSynced](h, &ClassicSync{Group: "g", Member: member, Epoch: 2})
	ask[*Committed](h, &CommitOffsets{Group: "g", Member: member, Epoch: 2, Offsets: []Commit{{Partition: first, Offset: 3}, {Partition: other, Offset: 4}}})
	got := ask[*Committed](h, forget)
	if got.Err != nil || !errors.Is(got.Errors[0], ErrSubscribed) || got.Errors[1] != nil || h.committed("g", first) != 3 || h.committed("g", other) != -1 {
		t.Errorf("%+v", got)
	}
}

// TestWhoGivesUp has clients disconnect while they wait.
func TestWhoGivesUp(t *testing.T) {
	h := newHost(t, Limits{})
	a := h.name()
	h.begin(a)
	b := joinRequest("", "range")
	b.Named = false
	n := h.send(b)
	h.c.GiveUp(n)
	h.run()
	expect(t, "a join given up", answer[*ClassicJoined](h, n).Err, ErrRebalancing)
	leads := h.send(joinRequest(a, "range"))
	if got := answer[*ClassicJoined](h, leads); len(got.Members) != 1 {
		t.Errorf("somebody is waited for who cannot come back: %+v", got)
	}
}
