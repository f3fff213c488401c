package kafka

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// groupClient is one connection to a broker with the topic "orders" and a scripted coordinator.
type groupClient struct {
	*scripted
	t     *testing.T
	topic id.TopicID
	do    func(kmsg.Request) kmsg.Response
}

// newGroupClient connects as user, or without a login if user is empty.
func newGroupClient(t *testing.T, user string, script func(groups.Request) groups.Answer) *groupClient {
	c := &groupClient{scripted: newScripted(t, script), t: t}
	c.change(t, catalog.Raise{Level: catalog.NewestLevel})
	c.change(t, catalog.CreateTopic{Name: "orders", Partitions: 1, Placements: catalog.PlaceOn(1, 1), At: 1})
	c.topic = c.Catalog().Topic("orders").ID
	s, shared, frames := newTestSession(c.scripted)
	if user != "" {
		s.cfg.Identity = (&access.Policy{}).Begin(access.Peer{Certificate: user})
		c.allow(catalog.OperationRead, catalog.ResourceGroup, "g")
	}
	c.do = func(r kmsg.Request) kmsg.Response {
		t.Helper()
		submit(t, s, shared, r)
		return read[kmsg.Response](t, r, (*frames)[len(*frames)-1])
	}
	return c
}

func (c *groupClient) allow(op catalog.Operation, of catalog.ResourceType, name string) {
	c.change(c.t, catalog.PutRules{Rules: []catalog.Rule{{
		Resource: of, Pattern: catalog.PatternLiteral, Name: name, Principal: "User:ann", Host: "*",
		Operation: op, Permission: catalog.PermissionAllow,
	}}})
}

// heartbeat returns the error code of a heartbeat and, if there is none, what the coordinator got.
func (c *groupClient) heartbeat(epoch int32, names []string, pattern *string) (int16, *groups.Beat) {
	c.t.Helper()
	r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	r.Version, r.Group, r.MemberID, r.MemberEpoch = 1, "g", "m", epoch
	r.SubscribedTopicNames, r.SubscribedTopicRegex = names, pattern
	if code := c.do(r).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode; code != codeNone {
		return code, nil
	}
	return codeNone, c.requests[len(c.requests)-1].(*groups.Beat)
}

func acceptAll(q groups.Request) groups.Answer { return q.Refuse(nil) }

func TestSubscriptionWithoutACLIsReported(t *testing.T) {
	c := newGroupClient(t, "ann", acceptAll)
	if code, _ := c.heartbeat(0, []string{"orders"}, nil); code != deniedCodes[catalog.ResourceTopic] || len(c.requests) > 0 {
		t.Errorf("error %d, the coordinator got %v", code, c.requests)
	}
	c.allow(catalog.OperationDescribe, catalog.ResourceTopic, "orders")
	if code, q := c.heartbeat(0, []string{"orders"}, nil); code != codeNone || !slices.Equal(q.Topics, []id.Topic{"orders"}) {
		t.Errorf("error %d, %+v", code, q)
	}
}

func TestOmittedHalfOfASubscription(t *testing.T) {
	// On a new connection, a changed pattern leaves the topic names alone.
	if _, q := newGroupClient(t, "", acceptAll).heartbeat(3, nil, new("o.*")); q.Same&groups.SameTopics == 0 || q.Pattern != "o.*" {
		t.Errorf("%+v", q)
	}
	c := newGroupClient(t, "ann", acceptAll)
	c.change(t, catalog.CreateTopic{Name: "offers", Partitions: 1, Placements: catalog.PlaceOn(1, 1), At: 1})
	c.allow(catalog.OperationDescribe, catalog.ResourceTopic, "orders")
	if code, _ := c.heartbeat(3, nil, new("o.*")); code != codeCoordinatorNotAvailable {
		t.Errorf("a pattern to merge with unknown names: error %d", code)
	}
	if _, q := c.heartbeat(3, []string{}, new("o.*")); !slices.Equal(q.Topics, []id.Topic{"orders"}) || q.Pattern != "" {
		t.Errorf("a pattern gets the topics that the user may describe: %+v", q)
	}
	if _, q := c.heartbeat(3, nil, new("")); q.Same&groups.SameTopics != 0 || len(q.Topics) > 0 {
		t.Errorf("the topics of a removed pattern stay: %+v", q)
	}
}

func TestHeartbeatVersion0GetsAMemberID(t *testing.T) {
	c := newGroupClient(t, "", acceptAll)
	r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	r.Group, r.SubscribedTopicNames = "g", []string{"orders"}
	resp := c.do(r).(*kmsg.ConsumerGroupHeartbeatResponse)
	if member := c.requests[0].(*groups.Beat).Member; member == "" || orEmpty(resp.MemberID) != member {
		t.Errorf("member %q, response %+v", member, resp)
	}
}

func TestConsumerGroupDescribeChecksTopics(t *testing.T) {
	var c *groupClient
	c = newGroupClient(t, "ann", func(groups.Request) groups.Answer {
		members := []groups.Member{{ID: "m", Target: []id.Partition{{Topic: c.topic}}}}
		return &groups.Described{Group: groups.Group{Kind: groups.Heartbeat, Members: members}}
	})
	describe := func() kmsg.ConsumerGroupDescribeResponseGroup {
		r := &kmsg.ConsumerGroupDescribeRequest{Version: 1, Groups: []string{"g"}}
		return c.do(r).(*kmsg.ConsumerGroupDescribeResponse).Groups[0]
	}
	if g := describe(); g.ErrorCode != deniedCodes[catalog.ResourceTopic] || len(g.Members) > 0 {
		t.Errorf("%+v", g)
	}
	c.allow(catalog.OperationDescribe, catalog.ResourceTopic, "orders")
	if g := describe(); g.ErrorCode != codeNone || len(g.Members) != 1 {
		t.Errorf("%+v", g)
	}
}

func TestOffsetsByTopicID(t *testing.T) {
	var stored []groups.Commit
	c := newGroupClient(t, "", func(q groups.Request) groups.Answer {
		if commit, ok := q.(*groups.CommitOffsets); ok {
			stored = commit.Offsets
			return &groups.Committed{}
		}
		return &groups.Fetched{Offsets: stored}
	})
	known, unknown := uuidOf(c.Catalog().Cluster, c.topic), uuidOf(c.Catalog().Cluster, c.topic+1)
	partitions := []kmsg.OffsetCommitRequestTopicPartition{{Offset: -3}}
	committed := c.do(&kmsg.OffsetCommitRequest{Version: 10, Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{TopicID: known, Partitions: partitions}, {TopicID: unknown, Partitions: partitions},
	}}).(*kmsg.OffsetCommitResponse).Topics
	if committed[0].TopicID != known || committed[0].Partitions[0].ErrorCode != codeNone ||
		committed[1].TopicID != unknown || committed[1].Partitions[0].ErrorCode != codeUnknownTopicID {
		t.Errorf("%+v", committed)
	}
	fetched := c.do(&kmsg.OffsetFetchRequest{Version: 10, Groups: []kmsg.OffsetFetchRequestGroup{
		{Group: "g", Topics: []kmsg.OffsetFetchRequestGroupTopic{
			{TopicID: known, Partitions: []int32{0}}, {TopicID: unknown, Partitions: []int32{0}},
		}},
		{Group: "all"},
	}}).(*kmsg.OffsetFetchResponse).Groups
	for _, g := range fetched {
		if g.Topics[0].TopicID != known || g.Topics[0].Partitions[0].Offset != -3 {
			t.Errorf("%+v", g)
		}
	}
	if p := fetched[0].Topics[1].Partitions[0]; p.ErrorCode != codeUnknownTopicID || p.Offset != -1 {
		t.Errorf("%+v", p)
	}
}

func TestOffsetsByTopicIDNeedACLs(t *testing.T) {
	c := newGroupClient(t, "ann", acceptAll)
	uuid := uuidOf(c.Catalog().Cluster, c.topic)
	for _, want := range []int16{deniedCodes[catalog.ResourceTopic], codeNone} {
		committed := c.do(&kmsg.OffsetCommitRequest{Version: 10, Group: "g", Topics: []kmsg.OffsetCommitRequestTopic{
			{TopicID: uuid, Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)},
		}}).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0]
		fetched := c.do(&kmsg.OffsetFetchRequest{Version: 10, Groups: []kmsg.OffsetFetchRequestGroup{
			{Group: "g", Topics: []kmsg.OffsetFetchRequestGroupTopic{{TopicID: uuid, Partitions: []int32{0}}}},
		}}).(*kmsg.OffsetFetchResponse).Groups[0].Topics[0].Partitions[0]
		if committed.ErrorCode != want || fetched.ErrorCode != want {
			t.Errorf("commit: error %d, fetch: error %d, want %d", committed.ErrorCode, fetched.ErrorCode, want)
		}
		c.allow(catalog.OperationRead, catalog.ResourceTopic, "orders")
	}
}

func TestMissingGroupByVersion(t *testing.T) {
	c := newGroupClient(t, "", func(q groups.Request) groups.Answer {
		return q.Refuse(fmt.Errorf("%w: %w", groups.ErrStaleEpoch, groups.ErrUnknownGroup))
	})
	for version, want := range map[int16]int16{5: codeNone, 6: codeUnknownGroup} {
		g := c.do(&kmsg.DescribeGroupsRequest{Version: version, Groups: []string{"g"}}).(*kmsg.DescribeGroupsResponse).Groups[0]
		if g.ErrorCode != want || g.State != unknownGroupState {
			t.Errorf("DescribeGroups %d: %+v", version, g)
		}
	}
	for version, want := range map[int16]int16{8: codeIllegalGeneration, 9: codeUnknownGroup} {
		resp := c.do(&kmsg.OffsetCommitRequest{Version: version, Group: "g", MemberID: "m", Generation: 1,
			Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "orders", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)}},
		}).(*kmsg.OffsetCommitResponse)
		if got := resp.Topics[0].Partitions[0].ErrorCode; got != want {
			t.Errorf("OffsetCommit %d: error %d, want %d", version, got, want)
		}
	}
}
