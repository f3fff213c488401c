package groups

import (
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const sameAll = SameTopics | SamePattern | SameAssignor | SameRebalance | SameOwned

// joinBeat returns the first heartbeat of a Kafka consumer of topic t.
func joinBeat(member string) *Beat {
	return &Beat{Group: "g", Member: member, Rebalance: 300_000, Topics: []id.Topic{"t"}}
}

// emptyBeat returns a heartbeat that omits every field.
func emptyBeat(member string, epoch int32) *Beat {
	return &Beat{Group: "g", Member: member, Epoch: epoch, Same: sameAll}
}

// ackBeat returns a heartbeat that lists only the member's partitions.
func ackBeat(member string, epoch int32, numbers ...int32) *Beat {
	return &Beat{Group: "g", Member: member, Epoch: epoch, Owned: parts(numbers...), Same: sameAll &^ SameOwned}
}

func (h *host) leave(member string) {
	h.t.Helper()
	if a := ask[*Left](h, &Leave{Group: "g", Members: []Leaving{{Member: member}}}); a.Err != nil || a.Errors != nil {
		h.t.Fatalf("%s leaves: %+v", member, a)
	}
}

// atNewestLevel returns a catalog at the newest feature level: see topicsNamed.
func atNewestLevel(topics ...string) *catalog.State {
	s := *topicsNamed(topics...)
	s.Level = catalog.NewestLevel
	return &s
}

// sharedGroup returns a group in which a reads partition 0 and b partition 1, both at epoch 3.
func sharedGroup(t *testing.T) *host {
	h := newHeartbeatHost(t, Limits{}, "t:2")
	h.expectAssignment(h.send(joinBeat("a")), 1, 0, 1)
	h.expectAssignment(h.send(joinBeat("b")), 2)
	h.expectAssignment(h.send(emptyBeat("a", 1)), 2, 0)
	h.expectAssignment(h.send(ackBeat("a", 2, 0)), 3, 0)
	h.expectAssignment(h.send(emptyBeat("b", 2)), 3, 1)
	return h
}

func TestOmittedFieldsAreUnchanged(t *testing.T) {
	h := newHeartbeatHost(t, Limits{}, "t:1", "u:1")
	q := joinBeat("a")
	q.Instance, q.Pattern, q.Assignor = "one", "u", AssignRange
	epoch := ask[*Beaten](h, q).Epoch
	before := h.machine.Snapshot()
	short := emptyBeat("a", epoch)
	if a := ask[*Beaten](h, short); a.Err != nil || len(a.Partitions) != 2 || string(h.machine.Snapshot()) != string(before) {
		t.Errorf("%+v, the group: %+v", a, h.machine.Group("g"))
	}
	if short.Same != sameAll || short.Session != 0 {
		t.Errorf("the request was changed, and cannot be redirected: %+v", short)
	}
}

func TestUnseenPartitionIsFreed(t *testing.T) {
	for _, failover := range []bool{false, true} {
		h := sharedGroup(t)
		h.leave("b") // a is granted partition 1, and loses it to c before its next heartbeat
		h.expectAssignment(h.send(joinBeat("c")), 5)
		if failover {
			h.failOver()
		}
		h.expectAssignment(h.send(emptyBeat("a", 3)), 6, 0)
		h.expectAssignment(h.send(emptyBeat("c", 5)), 6, 1)
	}
}

func TestSeenPartitionIsKeptUntilAcknowledged(t *testing.T) {
	h := sharedGroup(t)
	h.leave("b")
	h.expectAssignment(h.send(emptyBeat("a", 3)), 4, 0, 1)
	h.expectAssignment(h.send(emptyBeat("a", 4)), 4, 0, 1)
	h.expectAssignment(h.send(joinBeat("c")), 5)
	h.expectAssignment(h.send(ackBeat("a", 3, 0)), 5, 0) // a delayed request
	h.expectAssignment(h.send(emptyBeat("a", 4)), 5, 0)
	h.expectAssignment(h.send(emptyBeat("a", 5)), 5, 0)
	h.expectAssignment(h.send(emptyBeat("c", 5)), 5)

	h.leave("c") // a regains the partition and loses it again while its acknowledgement is in flight
	h.expectAssignment(h.send(joinBeat("d")), 7)
	h.expectAssignment(h.send(ackBeat("a", 5, 0)), 8, 0)
	h.expectAssignment(h.send(emptyBeat("d", 7)), 8, 1)
}

// The heartbeat and the join that revokes the unseen partition are written in one change.
func TestUnseenPartitionIsFreedInTheSameChange(t *testing.T) {
	h := sharedGroup(t)
	h.paused = true
	h.send(&Leave{Group: "g", Members: []Leaving{{Member: "b"}}})
	h.conclude()
	h.run()
	h.conclude() // partition 1 goes to a
	idle := joinBeat("idle")
	idle.Topics = nil
	h.send(idle)
	a, c := h.send(emptyBeat("a", 3)), h.send(joinBeat("c"))
	h.paused = false
	h.run()
	h.expectAssignment(a, 6, 0)
	h.expectAssignment(c, 6, 1)
}

func TestInstanceReturnsAfterFailover(t *testing.T) {
	h := newHeartbeatHost(t, Limits{}, "t:1")
	static := func(member string) *Beat {
		q := joinBeat(member)
		q.Instance = "one"
		return q
	}
	h.expectAssignment(h.send(static("a")), 1, 0)
	expect(t, "a second client", ask[*Beaten](h, static("b")).Err, ErrInstanceInUse)
	h.expectAssignment(h.send(emptyBeat("a", EpochAway)), EpochAway)
	h.failOver()
	expect(t, "the new coordinator", ask[*Beaten](h, static("b")).Err, partitions.ErrNotReady)
	h.pass(10 * time.Second)
	h.expectAssignment(h.send(static("b")), 2, 0)
	late := &CommitOffsets{Group: "g", Member: "a", Instance: "one", Epoch: 1}
	expect(t, "a commit of the predecessor", ask[*Committed](h, late).Err, ErrUnknownMember)
}

func TestHeartbeatsOfNonMembers(t *testing.T) {
	h := newHeartbeatHost(t, Limits{}, "t:1")
	expect(t, "no group", ask[*Beaten](h, emptyBeat("a", 1)).Err, ErrUnknownGroup)
	h.expectAssignment(h.send(joinBeat("a")), 1, 0)
	expect(t, "no member", ask[*Beaten](h, emptyBeat("b", 1)).Err, ErrUnknownMember)
	expect(t, "a later epoch", ask[*Beaten](h, emptyBeat("a", 2)).Err, ErrFencedMember)
}

func TestConsumerCommitsToAnyPartitionAtItsNewestEpoch(t *testing.T) {
	h := sharedGroup(t)
	commit := func(epoch int32) error {
		return ask[*Committed](h, &CommitOffsets{
			Group: "g", Member: "a", Epoch: epoch, Offsets: []Commit{{Partition: parts(1)[0], Offset: 7}},
		}).Err
	}
	expect(t, "sent before it gave the partition up", commit(2), ErrHeartbeatDue)
	expect(t, "at its newest epoch", commit(3), nil)
}

func TestCommitWithoutJoining(t *testing.T) {
	h := newHost(t, Limits{})
	h.c.Know(atNewestLevel("t:1"))
	commit := func(epoch int32, offset id.Offset) error {
		a := ask[*Committed](h, &CommitOffsets{
			Group: "g", Member: "assigned", Epoch: epoch, Offsets: []Commit{{Partition: parts(0)[0], Offset: offset}},
		})
		if a.Errors != nil {
			t.Errorf("offset %d: %v", offset, a.Errors)
		}
		return a.Err
	}
	expect(t, "with an epoch", commit(1, 7), ErrUnknownGroup)
	for _, offset := range []id.Offset{7, -2} {
		expect(t, "without an epoch", commit(-1, offset), nil)
		if got := h.committed("g", parts(0)[0]); got != offset {
			t.Errorf("committed %d, stored %d", offset, got)
		}
	}
	h.expectAssignment(h.send(joinBeat("a")), 1, 0)
	expect(t, "to a group with members", commit(-1, 7), ErrUnknownMember)
}

func TestRecreatedTopicIsGrantedAfterTheOldOneIsReleased(t *testing.T) {
	h := newHeartbeatHost(t, Limits{}, "t:1")
	h.expectAssignment(h.send(joinBeat("a")), 1, 0)
	h.expectAssignment(h.send(ackBeat("a", 1, 0)), 1, 0)
	h.c.Know(topicsNamed("t:0", "t:1"))
	h.run()
	h.expectAssignment(h.send(emptyBeat("a", 1)), 2)
	h.expectAssignment(h.send(emptyBeat("a", 2)), 2)
	if a := ask[*Beaten](h, ackBeat("a", 2)); len(a.Partitions) != 1 || a.Partitions[0].Topic != 17 {
		t.Errorf("after the release: %+v, want the new topic", a)
	}
}
