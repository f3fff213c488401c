package groups

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// static returns a thread whose instance id is its process.
func (h *host) static(member string) *thread {
	m := h.thread(member)
	m.join.Instance = m.join.Process
	return m
}

func staticJoin(member string) *Beat {
	q := joinBeat(member)
	q.Instance = member[:1]
	return q
}

func TestStaticLeaveReleasesRevokedTasks(t *testing.T) {
	for _, below := range []bool{false, true} {
		h, s := newHost(t, Limits{}), streamsCatalog("t:2 c:2")
		if below {
			s.Level = catalog.SafeDefaults - 1
		}
		h.c.Know(s)
		a, b := h.static("a"), h.static("b")
		settle(a)
		b.beat()
		a.runs("[0] []")
		epoch := a.epoch
		a.leave(EpochAway)
		b.runs("[1] []")
		expect(t, "a late commit", a.commit(epoch, 1), ErrStaleEpoch)
		if version := h.machine.Snapshot()[0]; below && version != streamsSnapshotVersion {
			t.Errorf("below the feature level, the snapshot has version %d", version)
		}
		h.static("a2").runs("[0] []")
	}
}

func TestStaticLeaveReleasesRevokedPartitions(t *testing.T) {
	h := newHeartbeatHost(t, Limits{}, "t:2")
	h.expectAssignment(h.send(staticJoin("a")), 1, 0, 1)
	h.expectAssignment(h.send(joinBeat("b")), 2)
	h.expectAssignment(h.send(emptyBeat("a", 1)), 2, 0)
	h.expectAssignment(h.send(emptyBeat("a", EpochAway)), EpochAway)
	h.expectAssignment(h.send(emptyBeat("b", 2)), 3, 1)
}

func TestNobodyWaitsForAMemberThatIsAway(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2", oneStandby)
	a, b := h.static("a"), h.thread("b")
	settle(a)
	a.leave(EpochAway)
	b.runs("[1] [0]")
	b.leave(EpochLeaves) // a's standby is promoted
	h.wantState(Stable)
}

func TestStaticLeaveSurvivesFailover(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2")
	a := h.static("a")
	settle(a)
	a.leave(EpochAway)
	h.failOver()
	h.c.Know(streamsCatalog("t:2 c:2"))
	h.static("a2").runs("[0 1] []")

	h = newStreamsHost(t, "t:1")
	h.send(staticJoin("a"))
	h.expectAssignment(h.send(emptyBeat("a", EpochAway)), EpochAway)
	h.failOver()
	h.c.Know(streamsCatalog("t:1"))
	h.expectAssignment(h.send(staticJoin("a2")), 3, 0)
}

// Kafka's clients keep their member id when they subscribe again.
func TestMemberReturnsUnderItsID(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2")
	a := h.static("a")
	settle(a)
	a.leave(EpochAway)
	a = h.static("a")
	settle(a)
	h.thread("b").runs("[] []") // a has yet to release a task
	h.failOver()
	h.c.Know(streamsCatalog("t:2 c:2"))
	expect(t, "a second client with the instance id", h.static("a2").beat().Err, partitions.ErrNotReady)
}

func TestShutdownEndsWhenAllMembersAreAway(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2")
	a, b := h.static("a"), h.static("b")
	settle(a, b)
	a.send(func(q *StreamsBeat) { q.Epoch, q.Shutdown = EpochAway, true })
	h.failOver()
	h.c.Know(streamsCatalog("t:2 c:2"))
	if resp := b.beat(); !hasStatus(resp.Statuses, StatusShutdown) {
		t.Errorf("the other member got %+v", resp)
	}
	b.leave(EpochAway)
	h.wantState(Stable)
	for _, restarted := range []string{"a2", "b2"} {
		if resp := h.static(restarted).beat(); resp.Err != nil || resp.Statuses != nil {
			t.Errorf("after a restart: %+v", resp)
		}
	}
}

func TestAwayBytes(t *testing.T) {
	streams, consumers := newStreamsHost(t, "t:2 c:2"), newStreamsHost(t, "t:2")
	a := streams.static("a")
	settle(a, streams.thread("b"))
	a.leave(EpochAway)
	join := staticJoin("a")
	join.Rack = "r"
	consumers.send(join)
	consumers.send(emptyBeat("a", EpochAway))
	var text strings.Builder
	for _, h := range []*host{streams, consumers} {
		clear(h.machine.horizons) // another test pins their bytes
		g, restored, snapshot := h.machine.Group("g"), NewStateMachine(), h.machine.Snapshot()
		if err := restored.Restore(snapshot); err != nil || !g.Members[0].Away || !cmp.Equal(g, restored.Group("g")) {
			t.Errorf("restoring %+v: %v\n%s", g, err, cmp.Diff(g, restored.Group("g")))
		}
		for n := range snapshot {
			expect(t, "a truncated snapshot", restored.Restore(snapshot[:n]), partitions.ErrMalformed)
		}
		described := ask[*Described](h, &Describe{Group: "g"})
		if got, err := DecodeAnswer(new(Describe), EncodeAnswer(described), nil); !cmp.Equal(got, Answer(described)) {
			t.Errorf("decoding the response: %v\n%s", err, cmp.Diff(described, got))
		}
		k := g.next()
		k.Put = g.Members
		if got, err := decodeCommand(encodeCommand(k)); !cmp.Equal(got, command(k)) {
			t.Errorf("decoding the command: %v\n%s", err, cmp.Diff(k, got))
		}
		fmt.Fprintf(&text, "snapshot %x\ndescribed %x\nchange %x\n", snapshot, EncodeAnswer(described), encodeCommand(k))
	}
	pinned(t, "away.txt", text.String())
}
