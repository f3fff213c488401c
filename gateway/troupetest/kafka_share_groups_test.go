package troupetest_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

// shareAdmin sends requests about the share group "q".
type shareAdmin struct {
	t         *testing.T
	roundTrip func(kmsg.Request) kmsg.Response
}

func (a shareAdmin) want(what string, code int16, want error) {
	a.t.Helper()
	if err := kerr.ErrorForCode(code); !errors.Is(err, want) {
		a.t.Errorf("%s: got %v, want %v", what, err, want)
	}
}

func (a shareAdmin) heartbeat(epoch int32, want error, topics ...string) {
	a.t.Helper()
	r := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "q", MemberID: "m", MemberEpoch: epoch, SubscribedTopicNames: topics}
	a.want(fmt.Sprint("heartbeat for ", topics), a.roundTrip(r).(*kmsg.ShareGroupHeartbeatResponse).ErrorCode, want)
}

func (a shareAdmin) reset(topic string, want error) {
	a.t.Helper()
	resp := a.roundTrip(&kmsg.AlterShareGroupOffsetsRequest{GroupID: "q", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: topic, Partitions: make([]kmsg.AlterShareGroupOffsetsRequestTopicPartition, 1)},
	}}).(*kmsg.AlterShareGroupOffsetsResponse)
	if resp.ErrorCode == 0 {
		resp.ErrorCode = resp.Topics[0].Partitions[0].ErrorCode
	}
	a.want("reset of "+topic, resp.ErrorCode, want)
}

func (a shareAdmin) deleteOffsets(topic string, want error) {
	a.t.Helper()
	r := &kmsg.DeleteShareGroupOffsetsRequest{GroupID: "q", Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}}}
	resp := a.roundTrip(r).(*kmsg.DeleteShareGroupOffsetsResponse)
	if resp.ErrorCode == 0 {
		resp.ErrorCode = resp.Topics[0].ErrorCode
	}
	a.want("deletion of the offsets in "+topic, resp.ErrorCode, want)
}

func (a shareAdmin) delete(want error) {
	a.t.Helper()
	resp := a.roundTrip(&kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{"q"}}).(*kmsg.DeleteGroupsResponse)
	a.want("deletion", resp.Groups[0].ErrorCode, want)
}

func (a shareAdmin) set(name, value string, want error) {
	a.t.Helper()
	resp := a.roundTrip(&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "q",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}}).(*kmsg.IncrementalAlterConfigsResponse)
	a.want(name+"="+value, resp.Resources[0].ErrorCode, want)
}

// offsets checks "topic start lag code" of partition 0 in the given topic, or in all if that is empty.
func (a shareAdmin) offsets(topic string, want ...string) {
	a.t.Helper()
	r := &kmsg.DescribeShareGroupOffsetsRequest{Version: 1, Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "q"}}}
	if topic != "" {
		r.Groups[0].Topics = []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: topic, Partitions: []int32{0}}}
	}
	group := a.roundTrip(r).(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0]
	var got []string
	for _, t := range group.Topics {
		got = append(got, fmt.Sprint(t.Topic, " ", t.Partitions[0].StartOffset, t.Partitions[0].Lag, t.Partitions[0].ErrorCode))
	}
	if d := cmp.Diff(want, got); d != "" || group.ErrorCode != 0 {
		a.t.Errorf("offsets with code %d (-want +got):\n%s", group.ErrorCode, d)
	}
}

func (a shareAdmin) listed(want ...string) {
	a.t.Helper()
	var got []string
	for _, g := range a.roundTrip(&kmsg.ListGroupsRequest{Version: 5}).(*kmsg.ListGroupsResponse).Groups {
		got = append(got, fmt.Sprint(g.Group, " ", g.GroupType, " ", g.GroupState))
	}
	if d := cmp.Diff(want, got); d != "" {
		a.t.Errorf("groups (-want +got):\n%s", d)
	}
}

func TestKafkaAdministersNativeQueue(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1), troupetest.WithTopic("dead", 1))
	c, a := b.Client(t), shareAdmin{t, dialKafka(t, b).roundTrip}
	if err := c.ProduceSync(t.Context(), &client.Record{Topic: "jobs"}, &client.Record{Topic: "jobs"}); err != nil {
		t.Fatal(err)
	}
	a.set(catalog.QueueDeadLetterTopic, "dead", nil)
	q, err := c.Queue(t.Context(), "q", []string{"jobs"})
	if err != nil {
		t.Fatal(err)
	}
	held, err := q.Acquire(t.Context(), 1, 0)
	if err != nil || len(held) != 1 {
		t.Fatalf("acquired %d records: %v", len(held), err)
	}
	a.listed("q share Empty") // before __groups exists
	a.offsets("", "jobs 0 2 0")
	a.reset("jobs", kerr.NonEmptyGroup)
	a.deleteOffsets("jobs", kerr.NonEmptyGroup)
	a.delete(kerr.NonEmptyGroup)
	a.set(catalog.QueueDeadLetterTopic, "jobs", kerr.InvalidConfig)
	a.heartbeat(0, kerr.InvalidRequest, "dead")

	a.heartbeat(0, nil, "jobs")
	a.listed("q share Stable")
	if listed, err := c.ListGroups(t.Context()); err != nil || len(listed) > 0 {
		t.Errorf("the native list of consumer groups: %v, %v", listed, err)
	}
	if lag, err := c.GroupLag(t.Context(), protocol.GroupLagRequest{}); err != nil || len(lag.Groups) > 0 {
		t.Errorf("the lag of consumer groups: %+v, %v", lag, err)
	}
	a.heartbeat(-1, nil)
	if err := c.DeleteGroup(t.Context(), "q"); err == nil {
		t.Error("the queue was deleted as a consumer group")
	}
	if err := errors.Join(q.Acknowledge(t.Context(), client.Ack{Delivery: held[0], Type: client.AckAccept})...); err != nil {
		t.Fatal(err)
	}
	a.offsets("", "jobs 1 1 0")
	a.delete(nil)
	a.listed()
	a.offsets("jobs", "jobs -1 -1 0")
	if got := b.Inside().Catalog().QueueSettings("q").DeadLetterTopic; got != "dead" {
		t.Errorf("the deletion did not keep the group's settings: %q", got)
	}
}

func TestShareGroupsNeedTopicACLs(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1), troupetest.WithTopic("seen", 1), troupetest.WithTopic("secret", 1),
		troupetest.WithUser("root", "root-password", "all"),
		troupetest.WithUser("ann", "ann-password", "all group:q", "read topic:jobs",
			"describe topic:seen", "write topic:dead"))
	root, ann := shareAdminAs(t, b, "root"), shareAdminAs(t, b, "ann")
	root.reset("secret", nil)
	ann.heartbeat(0, kerr.TopicAuthorizationFailed, "jobs", "secret")
	ann.heartbeat(0, nil, "jobs", "seen") // opens only the topics that ann may read
	ann.heartbeat(-1, nil)
	root.offsets("", "jobs -1 -1 0", "secret 0 0 0")
	ann.offsets("", "jobs -1 -1 0")
	ann.offsets("secret", "secret -1 -1 29")
	ann.reset("seen", kerr.TopicAuthorizationFailed)
	ann.deleteOffsets("secret", kerr.TopicAuthorizationFailed)
	ann.reset("jobs", nil)
	root.offsets("", "jobs 0 0 0", "secret 0 0 0")
	ann.deleteOffsets("jobs", nil)
	root.offsets("", "secret 0 0 0")

	ann.set(catalog.QueueDeadLetterTopic, "dead", kerr.TopicAuthorizationFailed) // the queue still reads secret
	root.deleteOffsets("secret", nil)
	ann.set(catalog.QueueDeadLetterTopic, " seen", kerr.TopicAuthorizationFailed)
	ann.set(catalog.QueueDeadLetterTopic, "secret", kerr.TopicAuthorizationFailed)
	ann.set(catalog.QueueDeadLetterTopic, "dead", nil)
}
