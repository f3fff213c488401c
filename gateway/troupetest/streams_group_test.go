package troupetest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

type subtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology

// countOrders keeps state about the topic orders. Its changelog does not have the usual name.
var countOrders = subtopology{
	SubtopologyID: "0", SourceTopics: []string{"orders"}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "counts"}},
}

// joinStreams adds a process with one member to the streams group "app".
func (a accident) joinStreams(process string, parts ...subtopology) (leave func()) {
	a.Helper()
	a.ok(a.c.ClusterSettings(a.ctx, map[string]string{
		"group.streams.initial.rebalance.delay.ms": "0", "group.streams.num.standby.replicas": "1",
	}, nil))
	conn, none := dialKafka(a.T, a.broker), []kmsg.TaskIDs{}
	send := func(r *kmsg.StreamsGroupHeartbeatRequest) {
		a.Helper()
		r.Group, r.MemberID = "app", process+"-thread"
		a.ok(kerr.ErrorForCode(conn.roundTrip(r).(*kmsg.StreamsGroupHeartbeatResponse).ErrorCode))
	}
	join := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	join.ProcessID, join.RebalanceTimeoutMillis = &process, 60_000
	join.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: parts}
	join.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: process, Port: 8080}
	join.ActiveTasks, join.StandbyTasks, join.WarmupTasks = none, none, none
	send(join)
	return func() { send(&kmsg.StreamsGroupHeartbeatRequest{MemberEpoch: groups.EpochLeaves}) }
}

func TestDescribeGroupListsTasks(t *testing.T) {
	a := newAccident(t, troupetest.WithTopic("counts", 1))
	a.joinStreams("a", countOrders)
	a.joinStreams("b", countOrders)
	g, err := a.c.DescribeGroup(a.ctx, "app")
	a.ok(err)
	task := []client.StreamsTasks{{Subtopology: "0", Partitions: []int32{0}}}
	want := []any{
		"streams", "stable", &client.StreamsGroup{Inputs: []string{"orders"}},
		&client.StreamsMember{Process: "a", Endpoint: "a:8080", Active: task}, "orders [0]",
		&client.StreamsMember{Process: "b", Endpoint: "b:8080", Standby: task},
	}
	got := []any{g.Kind, g.State, g.Streams}
	for _, m := range g.Members {
		got = append(got, m.Streams)
		for _, p := range m.Partitions {
			got = append(got, fmt.Sprint(p.Topic, " ", p.Partitions))
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestDescribeGroupHidesAnApplicationsTopics(t *testing.T) {
	a := newAccident(t, troupetest.WithTLS(), troupetest.WithTopic("secret", 1),
		troupetest.WithUser("ann", "password-of-ann", "describe group:app topic:orders"))
	a.ok(a.c.ClusterSettings(a.ctx, map[string]string{"group.streams.initial.rebalance.delay.ms": "0"}, nil))
	ann := a.broker.Client(t, client.WithLogin("ann", "password-of-ann"))
	joined := make(chan error, 1)
	a.broker.Inside().Coordinate(&groups.StreamsBeat{Group: "app", Member: "m", Topology: &groups.Topology{
		Subtopologies: []groups.Subtopology{{ID: "0", Sources: []id.Topic{"orders", "secret"}}},
	}}, func(answer groups.Answer) { joined <- answer.Refused() })
	a.ok(<-joined)
	check := func(c *client.Client, state string, secrets int) {
		t.Helper()
		g, err := c.DescribeGroup(a.ctx, "app")
		a.ok(err)
		text := fmt.Sprint(g.State, g.Streams, g.Members)
		if g.State != state || strings.Count(text, "secret") != secrets || !strings.Contains(text, "orders") {
			t.Errorf("got %s, want state %q and %d mentions of the hidden topic", text, state, secrets)
		}
		if state == "not ready" && !strings.Contains(text, "missing source topics") {
			t.Errorf("no status in %s", text)
		}
	}
	check(a.c, "stable", 2) // as an input, and in the assignment
	check(ann, "stable", 0)
	a.ok(a.c.DeleteTopic(a.ctx, "secret"))
	for state := ""; state != "not ready"; { // until the coordinator has the new catalog
		g, err := a.c.DescribeGroup(a.ctx, "app")
		a.ok(err)
		state = g.State
	}
	check(ann, "not ready", 0)
}

func TestUndeletionKnowsAStreamsGroupsTopics(t *testing.T) {
	a := newAccident(t, troupetest.WithTopic("counts", 1), troupetest.WithTopic("keyed", 1))
	first, second := countOrders, subtopology{
		SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "keyed"}},
	}
	first.RepartitionSinkTopics = []string{"keyed"}
	leave := a.joinStreams("a", first, second)
	topics := []string{"orders", "keyed", "counts"}
	for _, topic := range topics {
		a.ok(a.c.ProduceSync(a.ctx, &client.Record{Topic: topic}))
		a.ok(a.c.DeleteTopic(a.ctx, topic))
		a.ok(a.c.CreateTopic(a.ctx, topic, 1, nil))
		_, err := a.c.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: topic, Replace: true})
		a.rejected(err, client.CodeTopicHasConsumers)
	}
	leave()
	a.ok(a.c.SetGroupOffsets(a.ctx, "app", map[string]map[int32]id.Offset{"orders": {0: 0}, "keyed": {0: 0}}))
	for i, want := range []string{"[] [{app input [0]}]", "[app] [{app repartition [0]}]", "[app] [{app changelog []}]"} {
		lag, err := a.c.GroupLag(a.ctx, client.GroupLagRequest{Topic: topics[i]})
		a.ok(err)
		done, err := a.c.UndeleteTopic(a.ctx, client.UndeleteTopicRequest{Topic: topics[i], Replace: true})
		a.ok(err)
		if got := fmt.Sprint(lag.Applications, done.Advice.Streams); got != want {
			t.Errorf("%s: got %s, want %s", topics[i], got, want)
		}
	}
}
