package kafka

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

type subtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology

func streamsBeatOf(epoch int32) *kmsg.StreamsGroupHeartbeatRequest {
	r := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	r.Version, r.Group, r.MemberID, r.MemberEpoch = 1, "g", "m", epoch
	return r
}

func streamsJoinOf(subtopologies ...subtopology) *kmsg.StreamsGroupHeartbeatRequest {
	r := streamsBeatOf(0)
	r.Topology, r.RebalanceTimeoutMillis = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: subtopologies}, 1000
	r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = taskIDs(nil), taskIDs(nil), taskIDs(nil)
	return r
}

func (c *groupClient) streams(r *kmsg.StreamsGroupHeartbeatRequest) *kmsg.StreamsGroupHeartbeatResponse {
	return c.do(r).(*kmsg.StreamsGroupHeartbeatResponse)
}

func TestRejectedTopologyReachesNoCoordinator(t *testing.T) {
	type copartition = kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup
	orders := []string{"orders"}
	huge := []kmsg.TopicInfo{{Topic: "c", Configs: slices.Repeat([]kmsg.TopicInfoConfig{{Key: "k", Value: strings.Repeat("v", 1<<14)}}, 1<<6)}}
	for want, s := range map[string]subtopology{
		"reads no topic":    {},
		"no input 1":        {SourceTopics: orders, CopartitionGroups: []copartition{{SourceTopics: []int16{1}}}},
		"no input 0":        {SourceTopics: orders, CopartitionGroups: []copartition{{RepartitionSourceTopics: []int16{0}}}},
		"at most 1048576":   {SourceTopics: orders, StateChangelogTopics: huge},
		"has 50001 tasks":   {RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "r", NumPartitions: 50_001}}},
		"name is reserved ": {SourceTopics: []string{"__groups"}},
	} {
		c := newGroupClient(t, "", acceptAll)
		resp := c.streams(streamsJoinOf(s))
		if resp.ErrorCode != codeInvalidTopology || !strings.Contains(*resp.ErrorMessage, want) || len(c.requests) > 0 {
			t.Errorf("%s: error %d (%s), and the coordinator got %v", want, resp.ErrorCode, orEmpty(resp.ErrorMessage), c.requests)
		}
	}
}

func TestThreadNeedsToDescribeItsInternalTopics(t *testing.T) {
	c := newGroupClient(t, "ann", acceptAll)
	c.allow(catalog.OperationDescribe, catalog.ResourceTopic, "orders")
	join := streamsJoinOf(subtopology{SourceTopics: []string{"orders"}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "c"}}})
	if code := c.streams(join).ErrorCode; code != deniedCodes[catalog.ResourceTopic] {
		t.Errorf("without the changelog's ACL: error %d", code)
	}
	c.allow(catalog.OperationDescribe, catalog.ResourceTopic, "c")
	if code := c.streams(join).ErrorCode; code != codeNone {
		t.Errorf("with it: error %d", code)
	}
}

// KAFKA-19945: a null list of statuses never cleared the old ones. KAFKA-20744: status 6, for missing client
// tags, made clients of version 0 fail.
func TestStatusListIsEmptyButNotNull(t *testing.T) {
	c := newGroupClient(t, "", func(groups.Request) groups.Answer { return &groups.StreamsBeaten{Epoch: 1} })
	c.change(t, catalog.AlterSettings{
		Scope: catalog.ScopeGroup, Name: "g", Set: map[string]string{"streams.rack.aware.assignment.tags": "zone"},
	})
	r := streamsBeatOf(1)
	r.Version = 0
	if resp := c.streams(r); resp.Status == nil || len(resp.Status) > 0 || resp.ActiveTasks != nil {
		t.Errorf("%+v", resp)
	}
}

// Kafka Streams stops at any code but these.
func TestTemporaryErrorsAreRetriableForStreams(t *testing.T) {
	for _, err := range []error{
		groups.ErrStaleEpoch, groups.ErrRebalancing, partitions.ErrThrottled, partitions.ErrNotReady, partitions.ErrDiskFull,
		partitions.ErrOutcomeUnknown, partitions.ErrNotLeader,
	} {
		c := newGroupClient(t, "", func(q groups.Request) groups.Answer { return q.Refuse(err) })
		if code := c.streams(streamsBeatOf(1)).ErrorCode; code != codeCoordinatorNotAvailable && code != codeNotCoordinator {
			t.Errorf("%v: error %d", err, code)
		}
	}
}

// creatingBroker records the topics that it is asked to create, and fails with err.
type creatingBroker struct {
	*scripted
	created []catalog.CreateTopic
	err     error
}

func (b *creatingBroker) CreateTopic(c catalog.CreateTopic, done func(*catalog.Topic, error)) {
	b.created = append(b.created, c)
	done(nil, b.err)
}

func TestInternalTopicsAreCreatedWithTheMembersRights(t *testing.T) {
	missing := []groups.InternalTopic{
		{Name: "c", Partitions: 2, Settings: []groups.TopicSetting{{Name: "cleanup.policy", Value: "compact"}}},
		{Name: "r", Partitions: 3},
	}
	c := newGroupClient(t, "ann", func(groups.Request) groups.Answer {
		return &groups.StreamsBeaten{Epoch: 1, Create: missing, Statuses: []groups.Status{{Code: groups.StatusMissingInternal}}}
	})
	b := &creatingBroker{scripted: c.scripted}
	s, shared, frames := newTestSession(b)
	s.cfg.Identity = (&access.Policy{}).Begin(access.Peer{Certificate: "ann"})
	beat := func() (detail, reported string) {
		r := streamsBeatOf(1)
		submit(t, s, shared, r)
		resp := read[*kmsg.StreamsGroupHeartbeatResponse](t, r, (*frames)[len(*frames)-1])
		return resp.Status[0].StatusDetail, c.requests[len(c.requests)-1].(*groups.StreamsBeat).CreationError
	}

	c.allow(catalog.OperationCreate, catalog.ResourceTopic, "c")
	if detail, _ := beat(); !strings.Contains(detail, "cannot create r") || len(b.created) > 0 {
		t.Fatalf("without an ACL for r, the status is %q and %v are created", detail, b.created)
	}
	c.allow(catalog.OperationCreate, catalog.ResourceTopic, "r")
	b.err = catalog.ErrInvalidSetting
	if _, reported := beat(); !strings.Contains(reported, "cannot create r") || len(b.created) != 2 {
		t.Fatalf("the coordinator got %q, and %v are created", reported, b.created)
	}
	if got := b.created[0]; got.Partitions != 2 || !cmp.Equal(got.Settings, map[string]string{"cleanup.policy": "compact"}) {
		t.Errorf("the changelog is %+v", got)
	}
	b.err = catalog.ErrTopicExists
	if _, reported := beat(); !strings.Contains(reported, catalog.ErrInvalidSetting.Error()) {
		t.Errorf("after a failed creation, the coordinator got %q", reported)
	}
	if _, reported := beat(); reported != "" {
		t.Errorf("after another member has created the topics, the coordinator got %q", reported)
	}
}

func TestMetadataDoesNotCreateAnApplicationsTopics(t *testing.T) {
	app := groups.Group{Name: "my-app", Kind: groups.Streams, Application: &groups.Application{Topology: &groups.Topology{
		Subtopologies: []groups.Subtopology{{
			Sources:      []id.Topic{"my-app-source-changelog"},
			Repartitions: []groups.InternalTopic{{Name: "my-app-by-key-repartition"}},
			Changelogs:   []groups.InternalTopic{{Name: "my-app-counts-changelog"}},
		}},
	}}}
	b := &creatingBroker{scripted: newScripted(t, func(q groups.Request) groups.Answer {
		switch q.(*groups.Describe).Group {
		case app.Name:
			return &groups.Described{Group: app}
		case "down":
			return q.Refuse(partitions.ErrNotReady)
		}
		return q.Refuse(groups.ErrUnknownGroup)
	})}
	s, shared, _ := newTestSession(b)
	for name, want := range map[string]int{
		"my-app-by-key-repartition": 0, "my-app-counts-changelog": 0, "down-counts-changelog": 0,
		"my-app-source-changelog": 1, "my-app-other-changelog": 1, "down-orders": 1,
	} {
		b.created = nil
		submit(t, s, shared, &kmsg.MetadataRequest{Version: 4, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}})
		if len(b.created) != want {
			t.Errorf("Metadata for %s creates %v", name, b.created)
		}
	}
}

func TestMemberThatIsAwayIsDescribedWithItsEpoch(t *testing.T) {
	g := groups.Group{
		Kind: groups.Streams, Members: []groups.Member{{ID: "m", Epoch: 3, Away: true, Thread: new(groups.Thread)}},
		Application: &groups.Application{Topology: new(groups.Topology)},
	}
	c := newGroupClient(t, "", func(groups.Request) groups.Answer {
		return &groups.Described{Group: g, Application: groups.ApplicationStatus{Offsets: make([]groups.MemberOffsets, 1)}}
	})
	streams := c.do(&kmsg.StreamsGroupDescribeRequest{Groups: []string{"g"}}).(*kmsg.StreamsGroupDescribeResponse)
	g.Kind = groups.Heartbeat
	consumers := c.do(&kmsg.ConsumerGroupDescribeRequest{Groups: []string{"g"}}).(*kmsg.ConsumerGroupDescribeResponse)
	if s, c := streams.Groups[0].Members[0].MemberEpoch, consumers.Groups[0].Members[0].MemberEpoch; s != -2 || c != -2 {
		t.Errorf("a thread has epoch %d, and a consumer has epoch %d", s, c)
	}
}

func TestTaskOffsetIntervalIsListedAndSentOnceSet(t *testing.T) {
	c := newGroupClient(t, "", func(groups.Request) groups.Answer { return &groups.StreamsBeaten{Epoch: 1} })
	check := func(listed bool, millis int32) {
		t.Helper()
		if slices.ContainsFunc(groupConfigs(c.Catalog(), "g"), func(o config) bool { return o.Name == catalog.StreamsOffsetInterval }) != listed {
			t.Errorf("the setting is listed: %t", !listed)
		}
		if got := c.streams(streamsBeatOf(1)).TaskOffsetIntervalMillis; got != millis {
			t.Errorf("members get an interval of %d ms, want %d", got, millis)
		}
	}
	check(false, 60_000)
	c.change(t, catalog.AlterSettings{Scope: catalog.ScopeGroup, Name: "g", Set: map[string]string{catalog.StreamsOffsetInterval: "20000"}})
	check(true, 20_000)
}
