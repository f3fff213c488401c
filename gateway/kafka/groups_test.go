package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// scripted is a broker whose coordinators respond when and how the test decides.
type scripted struct {
	stubBroker
	requests []groups.Request
	waiting  []func(groups.Answer)
	gaveUp   int
	script   func(groups.Request) groups.Answer // if it returns nil, the test responds later
}

func newScripted(t testing.TB, script func(groups.Request) groups.Answer) *scripted {
	return &scripted{stubBroker: newStubBroker(t, nil), script: script}
}

func (b *scripted) Coordinate(q groups.Request, done func(groups.Answer)) func() {
	b.requests = append(b.requests, q)
	if a := b.script(q); a != nil {
		done(a)
	} else {
		b.waiting = append(b.waiting, done)
	}
	return func() { b.gaveUp++ }
}

// change applies a command to the catalog.
func (b *scripted) change(t testing.TB, c catalog.Command) {
	t.Helper()
	machine := catalog.NewStateMachine()
	if err := machine.Restore(b.state.Snapshot()); err != nil {
		t.Fatal(err)
	}
	if r := machine.Apply(b.state.Version, catalog.Batch(c, 1)).(catalog.Result); r.Err != nil {
		t.Fatal(r.Err)
	}
	b.state = machine.State()
}

// submit passes a request to a session.
func submit(t testing.TB, s *Session, shared *exchange.Shared, r kmsg.Request) {
	t.Helper()
	payload := kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, r, 7)[4:]
	hold := shared.Bytes.Hold()
	if !hold.Try(len(payload)) {
		t.Fatal("no room")
	}
	if _, err := s.Take(payload, hold, time.Time{}); err != nil {
		t.Fatal(err)
	}
}

// read decodes the response to a request.
func read[A kmsg.Response](t testing.TB, r kmsg.Request, frame protocol.Frame) A {
	t.Helper()
	resp := r.ResponseKind()
	payload := frame.Payload()[4:]
	if r.IsFlexible() && r.Key() != keyApiVersions {
		payload = payload[1:]
	}
	if err := resp.ReadFrom(payload); err != nil {
		t.Fatalf("%T: %v", resp, err)
	}
	return resp.(A)
}

// sendOnce sends a request on a new session, whose broker must respond at once.
func sendOnce[A kmsg.Response](t testing.TB, b exchange.Broker, r kmsg.Request) A {
	t.Helper()
	s, shared, frames := newTestSession(b)
	submit(t, s, shared, r)
	if len(*frames) != 1 || shared.Bytes.Used() != 0 {
		t.Fatalf("%T: %d answers, %d bytes held", r, len(*frames), shared.Bytes.Used())
	}
	return read[A](t, r, (*frames)[0])
}

func joinRequest(version int16, metadata int) *kmsg.JoinGroupRequest {
	r := kmsg.NewPtrJoinGroupRequest()
	r.Version, r.Group, r.SessionTimeoutMillis, r.RebalanceTimeoutMillis, r.ProtocolType = version, "g", 6000, 7000, "consumer"
	r.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: make([]byte, metadata)}}
	return r
}

// A JoinGroup that waits releases its large frame. Later responses stay behind it, and closing the
// session ends the wait.
func TestWaitingMemberHoldsLittle(t *testing.T) {
	b := newScripted(t, func(q groups.Request) groups.Answer {
		if _, joins := q.(*groups.ClassicJoin); joins {
			return nil
		}
		return q.Refuse(nil)
	})
	s, shared, frames := newTestSession(b)
	join := joinRequest(5, 100)
	join.Protocols = append(join.Protocols, kmsg.JoinGroupRequestProtocol{Name: string(make([]byte, 30_000))})
	submit(t, s, shared, join)
	if used := shared.Bytes.Used(); used == 0 || used > 2000 {
		t.Errorf("a waiting member holds %d bytes", used)
	}
	beat := kmsg.NewPtrHeartbeatRequest()
	submit(t, s, shared, beat)
	if len(*frames) != 0 {
		t.Error("an answer has overtaken another")
	}
	s.Close()
	if b.gaveUp != 1 {
		t.Errorf("%d waits were given up", b.gaveUp)
	}
	submit(t, s, shared, join)
	if b.gaveUp != 2 {
		t.Error("a wait began after the end")
	}
	for _, done := range b.waiting {
		done(&groups.ClassicJoined{Outcome: groups.Outcome{Err: groups.ErrRebalancing}})
	}
	if len(*frames) != 3 || shared.Bytes.Used() != 0 {
		t.Fatalf("%d answers, %d bytes held", len(*frames), shared.Bytes.Used())
	}
	if code := read[*kmsg.JoinGroupResponse](t, join, (*frames)[0]).ErrorCode; code != codeRebalancing {
		t.Errorf("told %d", code)
	}
}

// A request that exceeds a group's size limit fails with a final error, without reaching a
// coordinator.
func TestTooMuchForAGroup(t *testing.T) {
	b, maxBytes := newScripted(t, nil), groups.DefaultLimits.GroupBytes
	if code := sendOnce[*kmsg.JoinGroupResponse](t, b, joinRequest(5, maxBytes)).ErrorCode; code != codeGroupFull {
		t.Errorf("a join is told %d", code)
	}
	r, metadata := kmsg.NewPtrOffsetCommitRequest(), string(make([]byte, 30_000))
	r.Version, r.Topics = 8, []kmsg.OffsetCommitRequestTopic{{Topic: "ab", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, maxBytes/30_000+1)}}
	for i := range r.Topics[0].Partitions {
		r.Topics[0].Partitions[i].Metadata = &metadata
	}
	if code := sendOnce[*kmsg.OffsetCommitResponse](t, b, r).Topics[0].Partitions[0].ErrorCode; code != codeCommitTooLarge {
		t.Errorf("a commit is told %d", code)
	}
}

// TestJoinByVersion covers the behaviour that depends on the version of JoinGroup.
func TestJoinByVersion(t *testing.T) {
	for version := range int16(10) {
		b := newScripted(t, func(q groups.Request) groups.Answer {
			if q.(*groups.ClassicJoin).Named {
				return &groups.ClassicJoined{Outcome: groups.Outcome{Err: groups.ErrMemberNamed}, Member: "new"}
			}
			return &groups.ClassicJoined{Member: "new", Leader: "new", Epoch: 3, Type: "consumer", Protocol: "range", Members: []groups.Joined{{Member: "new"}}, Keeps: true}
		})
		r := joinRequest(version, 1)
		a := sendOnce[*kmsg.JoinGroupResponse](t, b, r)
		if a.MemberID != "new" || version >= 4 && a.ErrorCode != codeMemberIDRequired || version < 4 && a.ErrorCode != codeNone {
			t.Errorf("version %d: member %q, code %d", version, a.MemberID, a.ErrorCode)
		}
		b.script = func(groups.Request) groups.Answer {
			return &groups.ClassicJoined{Member: "new", Leader: "new", Members: []groups.Joined{{Member: "new"}}, Keeps: true}
		}
		a = sendOnce[*kmsg.JoinGroupResponse](t, b, r)
		if (a.LeaderID == a.MemberID) != a.SkipAssignment || a.SkipAssignment != (version >= 9) {
			t.Errorf("version %d: leader %q is to skip the assignment: %v", version, a.LeaderID, a.SkipAssignment)
		}
		if q := b.requests[1].(*groups.ClassicJoin); q.Client != "test" || version == 0 && q.Rebalance != 0 || version > 0 && q.Rebalance != 7000 {
			t.Errorf("version %d: asked %+v", version, q)
		}
	}
}

// TestLeaveByVersion checks where each version of LeaveGroup reports errors.
func TestLeaveByVersion(t *testing.T) {
	for version := range int16(6) {
		r := kmsg.NewPtrLeaveGroupRequest()
		r.Version, r.Group, r.MemberID = version, "g", "a"
		r.Members = []kmsg.LeaveGroupRequestMember{{MemberID: "a"}, {MemberID: "b"}}
		for _, c := range []struct {
			script     groups.Left
			top, first int16
		}{
			{groups.Left{}, 0, 0},
			{groups.Left{Errors: []error{groups.ErrUnknownMember, nil}}, 0, codeUnknownMember},
			{groups.Left{Outcome: groups.Outcome{Err: groups.ErrUnknownGroup}}, 0, codeUnknownMember},
			{groups.Left{Outcome: groups.Outcome{Err: partitions.ErrNotLeader}}, codeNotCoordinator, 0},
		} {
			a := sendOnce[*kmsg.LeaveGroupResponse](t, newScripted(t, func(groups.Request) groups.Answer { return &c.script }), r)
			if version < 3 {
				if a.ErrorCode != c.top+c.first {
					t.Errorf("version %d, %+v: told %d", version, c.script, a.ErrorCode)
				}
				continue
			}
			if a.ErrorCode != c.top || c.top == 0 && (len(a.Members) != 2 || a.Members[0].ErrorCode != c.first) {
				t.Errorf("version %d, %+v: told %+v", version, c.script, a)
			}
		}
	}
}

// Retriable errors must become codes that make members rediscover the coordinator. Java's consumer
// treats others as fatal.
func TestGroupCodes(t *testing.T) {
	for _, row := range exchange.Codes {
		code := new(call).memberCode(row.Sentinel)
		ofGroups := strings.HasPrefix(row.Sentinel.Error(), "groups: ")
		if code != codeCoordinatorNotAvailable && code != codeNotCoordinator && row.Code != protocol.CodeInternal && row.Code != protocol.CodeNotAuthorized && !ofGroups {
			t.Errorf("%v is told as %d", row.Sentinel, code)
		}
	}
}

// Offsets that were committed in a topic do not apply after it is deleted and re-created.
func TestCommitsFollowTheTopic(t *testing.T) {
	var kept []groups.Commit
	b := newScripted(t, func(q groups.Request) groups.Answer {
		switch q := q.(type) {
		case *groups.CommitOffsets:
			kept = q.Offsets
			return &groups.Committed{Errors: []error{nil, groups.ErrMetadataTooLong}}
		case *groups.FetchOffsets:
			return &groups.Fetched{Offsets: kept}
		}
		return nil
	})
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Version, commit.Group, commit.Generation = 9, "g", -1
	commit.Topics = []kmsg.OffsetCommitRequestTopic{
		{Topic: "nowhere", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)},
		{Topic: "ab", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 2}, {Partition: 1, Offset: 5, LeaderEpoch: 3}, {Partition: 0}}},
	}
	result := sendOnce[*kmsg.OffsetCommitResponse](t, b, commit)
	codes := []int16{result.Topics[0].Partitions[0].ErrorCode}
	for _, p := range result.Topics[1].Partitions {
		codes = append(codes, p.ErrorCode)
	}
	if d := cmp.Diff([]int16{codeUnknownTopic, codeUnknownTopic, codeNone, codeMetadataTooLong}, codes); d != "" {
		t.Error(d)
	}

	for version := int16(1); version <= 9; version++ {
		for _, all := range []bool{false, true} {
			if version == 1 && all {
				continue
			}
			if offset := offsetOf(t, b, version, all); offset != 5 {
				t.Errorf("version %d, all %v: offset %d", version, all, offset)
			}
		}
	}
	b.change(t, catalog.DeleteTopic{Topic: b.state.Topic("ab").ID})
	b.change(t, catalog.CreateTopic{Name: "ab", Partitions: 2, Placements: catalog.PlaceOn(2, 1), At: 3})
	for _, all := range []bool{false, true} {
		if offset := offsetOf(t, b, 9, all); offset != -1 {
			t.Errorf("all %v: the new topic has the old one's offset %d", all, offset)
		}
	}
}

// offsetOf fetches the offsets of partition 1 of topic "ab", or of all partitions, and returns that
// partition's.
func offsetOf(t *testing.T, b *scripted, version int16, all bool) int64 {
	t.Helper()
	r := kmsg.NewPtrOffsetFetchRequest()
	r.Version, r.Group, r.Groups = version, "g", []kmsg.OffsetFetchRequestGroup{{Group: "g"}}
	if !all {
		r.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: "ab", Partitions: []int32{1}}}
		r.Groups[0].Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: "ab", Partitions: []int32{1}}}
	}
	a := sendOnce[*kmsg.OffsetFetchResponse](t, b, r)
	for _, topic := range a.Topics {
		for _, p := range topic.Partitions {
			if p.Partition == 1 {
				return p.Offset
			}
		}
	}
	for _, g := range a.Groups {
		for _, topic := range g.Topics {
			for _, p := range topic.Partitions {
				if p.Partition == 1 {
					return p.Offset
				}
			}
		}
	}
	return -1
}

// Every version reports an unavailable coordinator, which must not look like a group without
// offsets.
func TestOffsetFetchSaysWhyNot(t *testing.T) {
	for version := int16(1); version <= 9; version++ {
		r := kmsg.NewPtrOffsetFetchRequest()
		r.Version, r.Topics = version, []kmsg.OffsetFetchRequestTopic{{Topic: "ab", Partitions: []int32{1}}}
		r.Groups = []kmsg.OffsetFetchRequestGroup{{Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "ab", Partitions: []int32{1}}}}}
		a := sendOnce[*kmsg.OffsetFetchResponse](t, newStubBroker(t, partitions.ErrNotReady), r)
		code := a.ErrorCode
		switch {
		case version >= 8:
			code = a.Groups[0].ErrorCode
		case version == 1:
			code = a.Topics[0].Partitions[0].ErrorCode
		}
		if code != codeCoordinatorNotAvailable {
			t.Errorf("version %d: told %d", version, code)
		}
	}
}

// DescribeGroups presents a heartbeat group in the formats of the classic consumer protocol.
func TestDescribeHeartbeatGroup(t *testing.T) {
	b := newScripted(t, nil)
	b.change(t, catalog.CreateTopic{Name: "cd", Partitions: 1, Placements: catalog.PlaceOn(1, 1), At: 1})
	ab, cd := b.state.Topic("ab").ID, b.state.Topic("cd").ID
	b.script = func(groups.Request) groups.Answer {
		return &groups.Described{State: groups.Stable, Group: groups.Group{Name: "g", Kind: groups.Heartbeat, Members: []groups.Member{{
			ID: "m", Client: "c", Host: "h", Topics: []id.Topic{"ab", "cd"}, Owned: []id.Partition{{Topic: ab}, {Topic: ab, Number: 1}, {Topic: cd}, {Topic: 99}},
		}}}}
	}
	r := kmsg.NewPtrDescribeGroupsRequest()
	r.Version, r.Groups = 5, []string{"g"}
	g := sendOnce[*kmsg.DescribeGroupsResponse](t, b, r).Groups[0]
	var wants kmsg.ConsumerMemberMetadata
	var has kmsg.ConsumerMemberAssignment
	if len(g.Members) != 1 || wants.ReadFrom(g.Members[0].ProtocolMetadata) != nil || has.ReadFrom(g.Members[0].MemberAssignment) != nil {
		t.Fatalf("described as %+v", g)
	}
	if g.State != "Stable" || g.ProtocolType != "consumer" || g.Members[0].ClientHost != "/h" {
		t.Errorf("described as %+v", g)
	}
	if d := cmp.Diff([]string{"ab", "cd"}, wants.Topics); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff([]kmsg.ConsumerMemberAssignmentTopic{{Topic: "ab", Partitions: []int32{0, 1}}, {Topic: "cd", Partitions: []int32{0}}}, has.Topics); d != "" {
		t.Error(d)
	}
}
