package kafka

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// trio presents nodes 1, 2 and 3 as brokers 0, 1 and 2. Node 1 is this broker.
type trio struct{ down id.Node }

func (n trio) Look(exchange.Broker) View {
	v := View{ClusterView: partitions.ClusterView{Cluster: 1, Self: 1}, numbers: map[id.Node]int32{1: 0, 2: 1, 3: 2}}
	for node := id.Node(1); node <= 3; node++ {
		v.Nodes = append(v.Nodes, partitions.NodeView{Node: node, Alive: node != n.down})
		if node != n.down {
			v.Brokers = append(v.Brokers, Broker{Number: int32(node - 1), Host: fmt.Sprint("host", int(node)), Port: 9})
		}
	}
	return v
}

// newTrio returns a broker whose catalog has three nodes, and the topic "spread" with one
// partition on each of them.
func newTrio(t *testing.T) *scripted {
	b := newScripted(t, nil)
	b.change(t, catalog.Enlist{Node: 2, Level: catalog.NewestLevel})
	b.change(t, catalog.Enlist{Node: 3, Level: catalog.NewestLevel})
	b.change(t, catalog.Raise{Level: catalog.NewestLevel})
	b.change(t, catalog.CreateTopic{Name: "spread", Partitions: 3, Placements: [][]id.Node{{1}, {2}, {3}}, At: 1})
	return b
}

// roundTrip sends one request to a new session.
func roundTrip[A kmsg.Response](t *testing.T, b exchange.Broker, numbers Numbers, r kmsg.Request) A {
	t.Helper()
	s, shared, frames := newTestSession(b)
	s.numbers = numbers
	submit(t, s, shared, r)
	return read[A](t, r, (*frames)[0])
}

func TestDescribeTopicPartitionsPages(t *testing.T) {
	b := newTrio(t)
	want := []string{"ab/0", "ab/1", "spread/0", "spread/1", "spread/2"}
	for limit := int32(1); limit <= 6; limit++ {
		for _, topics := range [][]kmsg.DescribeTopicPartitionsRequestTopic{nil, {{Topic: "spread"}, {Topic: "ab"}, {Topic: "ab"}}} {
			r := &kmsg.DescribeTopicPartitionsRequest{Topics: topics, ResponsePartitionLimit: limit}
			var got []string
			for page := 1; ; page++ {
				resp := roundTrip[*kmsg.DescribeTopicPartitionsResponse](t, b, trio{}, r)
				for _, topic := range resp.Topics {
					for _, p := range topic.Partitions {
						got = append(got, fmt.Sprintf("%s/%d", *topic.Topic, p.Partition))
					}
				}
				if len(got) != min(page*int(limit), len(want)) {
					t.Fatalf("limit %d: %v after page %d", limit, got, page)
				}
				if resp.NextCursor == nil {
					break
				}
				r.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: resp.NextCursor.Topic, Partition: resp.NextCursor.Partition}
			}
			if !slices.Equal(got, want) {
				t.Errorf("limit %d, topics %v: %v", limit, topics, got)
			}
		}
	}
	for name, c := range map[string]struct {
		cursor *kmsg.DescribeTopicPartitionsRequestCursor
		code   int16
	}{
		"missing":    {nil, codeUnknownTopic},
		"not a name": {nil, codeInvalidTopic},
		"ab":         {&kmsg.DescribeTopicPartitionsRequestCursor{Topic: "spread"}, codeInvalidRequest},
		"spread":     {&kmsg.DescribeTopicPartitionsRequestCursor{Topic: "spread", Partition: -1}, codeInvalidRequest},
	} {
		r := &kmsg.DescribeTopicPartitionsRequest{Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: name}}, Cursor: c.cursor}
		if got := roundTrip[*kmsg.DescribeTopicPartitionsResponse](t, b, trio{}, r).Topics[0].ErrorCode; got != c.code {
			t.Errorf("%s: code %d, want %d", name, got, c.code)
		}
	}
}

func TestMovingPartitionListsOldAndNewReplicas(t *testing.T) {
	b := newTrio(t)
	b.change(t, catalog.Assign{Partition: id.Partition{Topic: b.state.Topic("spread").ID}, Nodes: []id.Node{2}, If: catalog.AnyVersion})
	r := &kmsg.DescribeTopicPartitionsRequest{Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "spread"}}}
	p := roundTrip[*kmsg.DescribeTopicPartitionsResponse](t, b, trio{}, r).Topics[0].Partitions[0]
	if got := fmt.Sprint(p.LeaderID, p.Replicas, p.ISR, p.OfflineReplicas); got != "0 [1 0] [0] []" {
		t.Errorf("leader, replicas, ISR and offline replicas are %s", got)
	}
}

// transferring lets each transfer of leadership finish on its third attempt, or fail with err.
type transferring struct {
	*scripted
	attempts map[id.Partition]int
	err      error
}

func (b transferring) TransferLeader(p id.Partition, to id.Replica, done func(bool, error)) {
	a, _ := b.state.Assignment(p)
	b.attempts[p]++
	done(b.err == nil && to == a.Replicas[0].Replica && (a.Replicas[0].Node == 1 || b.attempts[p] == 3), b.err)
}

func TestElectLeaders(t *testing.T) {
	spread := []kmsg.ElectLeadersRequestTopic{{Topic: "spread", Partitions: []int32{0, 1, 2, 3}}}
	for name, c := range map[string]struct {
		kind   int8
		topics []kmsg.ElectLeadersRequestTopic
		err    error
		want   []int16
	}{
		"preferred":    {0, spread, nil, []int16{84, 0, 80, 3}},
		"all":          {0, nil, nil, []int16{0, 80}},
		"lagging":      {0, spread, partitions.ErrUnavailable, []int16{80, 80, 80, 3}},
		"no quorum":    {0, spread, partitions.ErrNotReady, []int16{80, 80, 80, 3}},
		"unclean":      {1, spread, nil, []int16{83, 83, 83, 3}},
		"unknown type": {2, spread, nil, []int16{42, 42, 42, 42}},
	} {
		b := transferring{newTrio(t), map[id.Partition]int{}, c.err}
		r := &kmsg.ElectLeadersRequest{Version: 2, ElectionType: c.kind, Topics: c.topics, TimeoutMillis: 60_000}
		var got []int16
		for _, topic := range roundTrip[*kmsg.ElectLeadersResponse](t, b, trio{down: 3}, r).Topics {
			for _, p := range topic.Partitions {
				got = append(got, p.ErrorCode)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: codes %v, want %v", name, got, c.want)
		}
	}
}

// catalogLeader describes a catalog that node 2 leads. Node 1 lags and node 3 is a silent learner.
type catalogLeader struct{ *scripted }

func (catalogLeader) Describe(p id.Partition, done func(partitions.Status)) {
	done(partitions.Status{Ready: p == catalog.Partition(), Node: 2, Term: 7, HighWatermark: 50, Last: 60, Peers: []partitions.PeerStatus{
		{Placed: partitions.Placed{Node: 1}, Active: true, Match: 55, Next: 45},
		{Placed: partitions.Placed{Node: 3}, Learner: true, Next: -1},
	}})
}

func TestDescribeQuorum(t *testing.T) {
	b := catalogLeader{newTrio(t)}
	r := &kmsg.DescribeQuorumRequest{Version: 2, Topics: []kmsg.DescribeQuorumRequestTopic{
		{Topic: metadataTopic, Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)},
	}}
	resp, now := roundTrip[*kmsg.DescribeQuorumResponse](t, b, trio{}, r), int64(b.Now().Time)
	want := kmsg.DescribeQuorumResponseTopicPartition{
		LeaderID: 1, LeaderEpoch: 7, HighWatermark: 50,
		CurrentVoters: []replicaState{
			{ReplicaID: 1, LogEndOffset: 50, LastFetchTimestamp: now, LastCaughtUpTimestamp: now},
			{ReplicaID: 0, LogEndOffset: 45, LastFetchTimestamp: now, LastCaughtUpTimestamp: -1},
		},
		Observers: []replicaState{{ReplicaID: 2, LogEndOffset: -1, LastFetchTimestamp: -1, LastCaughtUpTimestamp: -1}},
	}
	if got := resp.Topics[0].Partitions[0]; fmt.Sprint(got) != fmt.Sprint(want) || len(resp.Nodes) != 2 {
		t.Errorf("got %+v with nodes %+v, want %+v", got, resp.Nodes, want)
	}
	single := roundTrip[*kmsg.DescribeQuorumResponse](t, b, OneAddress{}, r).Topics[0].Partitions[0]
	if single.LeaderID != 0 || len(single.CurrentVoters) != 1 || len(single.Observers) != 0 {
		t.Errorf("in single-address mode: %+v", single)
	}
	r.Topics[0].Topic = "ab"
	if got := roundTrip[*kmsg.DescribeQuorumResponse](t, b, trio{}, r).Topics[0].Partitions[0]; got.ErrorCode != codeUnknownTopic {
		t.Errorf("another topic: %+v", got)
	}
}

func TestFeaturesFollowTheLevel(t *testing.T) {
	b := newScripted(t, nil)
	for _, level := range []id.Level{catalog.MinLevel, catalog.NewestLevel} {
		want := map[string]int16{
			"metadata.version": metadataVersion, "troupe.feature.level": int16(level),
			"group.version": 1, "share.version": 2, "transaction.version": 2, "streams.version": 1,
		}
		if level > catalog.MinLevel {
			b.change(t, catalog.Raise{Level: level})
		}
		resp, got := sendOnce[*kmsg.ApiVersionsResponse](t, b, &kmsg.ApiVersionsRequest{Version: 3}), map[string]int16{}
		for _, f := range resp.FinalizedFeatures {
			got[f.Name] = f.MaxVersionLevel
		}
		if d := cmp.Diff(want, got); d != "" || resp.FinalizedFeaturesEpoch != int64(level) {
			t.Errorf("level %d, epoch %d (-want +got):\n%s", level, resp.FinalizedFeaturesEpoch, d)
		}
		if slices.ContainsFunc(resp.SupportedFeatures, func(f kmsg.ApiVersionsResponseSupportedFeature) bool { return f.MinVersion == 0 }) {
			t.Errorf("version 3 has a minimum of 0: %+v", resp.SupportedFeatures)
		}
		for _, name := range []string{"metadata.version", "troupe.feature.level", "group.version", "transaction.version"} {
			for _, to := range []int16{want[name] - 1, want[name], want[name] + 1} {
				r := &kmsg.UpdateFeaturesRequest{Version: 1, FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: name, MaxVersionLevel: to}}}
				if code := sendOnce[*kmsg.UpdateFeaturesResponse](t, b, r).ErrorCode; (code == codeNone) != (to == want[name]) {
					t.Errorf("level %d: setting %s to %d: code %d", level, name, to, code)
				}
			}
		}
	}
}

func TestApiVersionsChecksWhomTheClientMeant(t *testing.T) {
	ours, other := id.Cluster(1).String(), id.Cluster(2).String()
	for _, c := range []struct {
		cluster *string
		node    int32
		code    int16
	}{{nil, -1, 0}, {&ours, 0, 0}, {&ours, 1, 129}, {&other, 0, 129}, {nil, 0, 42}, {&ours, -1, 42}} {
		r := &kmsg.ApiVersionsRequest{Version: 5, ClusterID: c.cluster, NodeID: c.node}
		if got := roundTrip[*kmsg.ApiVersionsResponse](t, newTrio(t), trio{}, r).ErrorCode; got != c.code {
			t.Errorf("%+v: code %d", c, got)
		}
	}
}

func TestAlterReplicaLogDirs(t *testing.T) {
	r := &kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
		{Dir: dataDirectory + "/", Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "spread", Partitions: []int32{0, 1, 3}}}},
		{Dir: "/elsewhere", Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "spread", Partitions: []int32{2}}}},
	}}
	var got []int16
	for _, p := range roundTrip[*kmsg.AlterReplicaLogDirsResponse](t, newTrio(t), trio{}, r).Topics[0].Partitions {
		got = append(got, p.ErrorCode)
	}
	if want := []int16{0, codeReplicaNotAvailable, codeUnknownTopic, codeLogDirNotFound}; !slices.Equal(got, want) {
		t.Errorf("codes %v, want %v", got, want)
	}
}

func TestListConfigResources(t *testing.T) {
	b := newTrio(t)
	b.change(t, catalog.AlterSettings{Scope: catalog.ScopeGroup, Name: "g", Set: map[string]string{catalog.GroupSessionTimeout: "50000"}})
	for want, types := range map[string][]int8{
		"0 [32:g 4:0 4:1 4:2 2:ab 2:spread]": nil, "0 [2:ab 2:spread]": {topicResource}, "0 []": {clientMetricsResource}, "35 []": {3},
	} {
		resp := roundTrip[*kmsg.ListConfigResourcesResponse](t, b, trio{}, &kmsg.ListConfigResourcesRequest{Version: 1, ResourceTypes: types})
		var names []string
		for _, r := range resp.ConfigResources {
			names = append(names, fmt.Sprintf("%d:%s", r.Type, r.Name))
		}
		if got := fmt.Sprint(resp.ErrorCode, names); got != want {
			t.Errorf("types %v: %s, want %s", types, got, want)
		}
	}
}
