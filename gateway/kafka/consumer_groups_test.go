package kafka

import (
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// Fields that a heartbeat omits stay unchanged, and assignments identify topics by ID.
func TestConsumerGroupHeartbeat(t *testing.T) {
	var received groups.Request
	var resp groups.Answer
	b := newScripted(t, func(q groups.Request) groups.Answer { received = q; return resp })
	cluster := b.Catalog().Cluster
	beat := func(change func(r *kmsg.ConsumerGroupHeartbeatRequest)) *kmsg.ConsumerGroupHeartbeatResponse {
		t.Helper()
		s, shared, frames := newTestSession(b)
		r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		r.Version, r.Group, r.MemberID, r.MemberEpoch, r.RebalanceTimeoutMillis = 1, "g", "m", 3, -1
		change(r)
		submit(t, s, shared, r)
		return read[*kmsg.ConsumerGroupHeartbeatResponse](t, r, (*frames)[0])
	}

	resp = &groups.Beaten{Member: "m", Epoch: 4, Every: 5000, Partitions: []id.Partition{{Topic: 16, Number: 1}, {Topic: 16, Number: 2}, {Topic: 17}}}
	a := beat(func(*kmsg.ConsumerGroupHeartbeatRequest) {})
	q := received.(*groups.Beat)
	if q.Epoch != 3 || q.Same != groups.SameTopics|groups.SamePattern|groups.SameAssignor|groups.SameRebalance|groups.SameOwned {
		t.Errorf("%+v", q)
	}
	want := []kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{
		{TopicID: uuidOf(cluster, 16), Partitions: []int32{1, 2}}, {TopicID: uuidOf(cluster, 17), Partitions: []int32{0}},
	}
	if a.MemberEpoch != 4 || a.HeartbeatIntervalMillis != 5000 || a.Assignment == nil || !reflect.DeepEqual(want, a.Assignment.Topics) {
		t.Errorf("%+v", a)
	}

	uniform, pattern := "uniform", "t.*"
	beat(func(r *kmsg.ConsumerGroupHeartbeatRequest) {
		r.SubscribedTopicNames, r.SubscribedTopicRegex, r.ServerAssignor, r.RebalanceTimeoutMillis = []string{"t"}, &pattern, &uniform, 9
		r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{
			{TopicID: uuidOf(cluster, 17), Partitions: []int32{0}}, {TopicID: uuidOf(cluster, 16), Partitions: []int32{2, 1}},
			{TopicID: uuidOf(cluster+1, 16), Partitions: []int32{3}}, // of another cluster
		}
	})
	q = received.(*groups.Beat)
	if q.Same != 0 || q.Rebalance != 9 || q.Pattern != pattern || q.Assignor != groups.AssignSticky || !cmp.Equal(q.Topics, []id.Topic{"t"}) ||
		!cmp.Equal(q.Owned, resp.(*groups.Beaten).Partitions) {
		t.Errorf("%+v", q)
	}

	other := "best"
	if a := beat(func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.ServerAssignor = &other }); a.ErrorCode != codeUnsupportedAssignor {
		t.Errorf("%+v", a)
	}
	for err, code := range map[error]int16{
		groups.ErrFencedMember: codeFencedEpoch, groups.ErrInstanceInUse: codeInstanceInUse, groups.ErrFencedInstance: codeFencedInstance,
		groups.ErrUnknownMember: codeUnknownMember, groups.ErrUnknownGroup: codeUnknownGroup, groups.ErrOtherProtocol: codeUnknownGroup,
		groups.ErrInvalidGroup: codeInvalidRequest,
	} {
		resp = (&groups.Beat{}).Refuse(err)
		if a := beat(func(*kmsg.ConsumerGroupHeartbeatRequest) {}); a.ErrorCode != code || a.ErrorMessage == nil {
			t.Errorf("%v: %+v", err, a)
		}
	}
	resp = &groups.Left{Errors: []error{groups.ErrUnknownMember}}
	if a := beat(func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = epochLeaves }); a.ErrorCode != codeUnknownMember {
		t.Errorf("%+v", a)
	}
}

// A classic group is reported as not found, so that clients fall back to DescribeGroups.
func TestConsumerGroupDescribe(t *testing.T) {
	b := newScripted(t, func(q groups.Request) groups.Answer {
		g := groups.Group{Name: q.(*groups.Describe).Group, Kind: groups.Heartbeat, Epoch: 5, Members: []groups.Member{
			{ID: "m", Epoch: 4, Topics: []id.Topic{"t"}, Owned: []id.Partition{{Topic: 16}}, Target: []id.Partition{{Topic: 16}, {Topic: 99}}},
		}}
		if g.Name == "old" {
			g.Kind = groups.Classic
		}
		return &groups.Described{Group: g, State: groups.Assigning}
	})
	s, shared, frames := newTestSession(b)
	r := kmsg.NewPtrConsumerGroupDescribeRequest()
	r.Version, r.Groups = 1, []string{"new", "old"}
	submit(t, s, shared, r)
	a := read[*kmsg.ConsumerGroupDescribeResponse](t, r, (*frames)[0])
	g := a.Groups[0]
	if g.ErrorCode != 0 || g.State != "Reconciling" || g.Epoch != 5 || len(g.Members) != 1 || g.Members[0].MemberEpoch != 4 || len(g.Members[0].TargetAssignment.TopicPartitions) != len(g.Members[0].Assignment.TopicPartitions) {
		t.Errorf("%+v", g)
	}
	if a.Groups[1].ErrorCode != codeUnknownGroup {
		t.Errorf("%+v", a.Groups[1])
	}
}
