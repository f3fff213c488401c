package native

import (
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// lagBroker is a broker with the given groups and offsets. A partition without offsets never
// responds, and the fake broker's timers fire at once.
type lagBroker struct {
	*fakeBroker
	groups  []groups.Group
	offsets map[id.Partition][2]id.Offset // log start and high watermark
	failing map[int32]bool                // partitions of __groups
	leader  id.Node
	// onDescribe runs when the offsets of a partition are requested.
	onDescribe func()
}

func (b *lagBroker) Leader(id.Partition) (id.Node, id.Term) { return b.leader, 1 }

func (b *lagBroker) Describe(p id.Partition, done func(partitions.Status)) {
	if b.onDescribe != nil {
		b.onDescribe()
	}
	if o, ok := b.offsets[p]; ok {
		done(partitions.Status{Ready: o[1] >= 0, LogStart: o[0], HighWatermark: max(0, o[1])})
	}
}

func (b *lagBroker) Coordinate(q groups.Request, done func(groups.Answer)) (giveUp func()) {
	a := q.Refuse(groups.ErrUnknownGroup)
	switch q := q.(type) {
	case *groups.List:
		listed := &groups.Listed{}
		for _, g := range b.groups {
			if groups.PartitionOf(g.Name).Number == q.Number {
				listed.Groups = append(listed.Groups, groups.Summary{Name: g.Name})
			}
		}
		a = listed
	case *groups.Describe:
		for _, g := range b.groups {
			if g.Name == q.Group {
				a = &groups.Described{Group: g}
			}
		}
	}
	if b.failing[q.At().Number] {
		a = q.Refuse(partitions.ErrNotReady)
	}
	done(a)
	return func() {}
}

func (b *lagBroker) partition(topic id.Topic, number int32) id.Partition {
	return id.Partition{Topic: b.Catalog().Topic(topic).ID, Number: number}
}

func (b *lagBroker) measure(q LagQuery) (resp *protocol.GroupLagResponse) {
	MeasureLag(b, q, func(r *LagReport) { resp = r.Response() })
	return resp
}

// newLagBroker has the group "team", with a partition of each kind in "orders", and the group
// "fresh", which subscribes to "secret" and has never committed.
func newLagBroker(t *testing.T) *lagBroker {
	b := &lagBroker{fakeBroker: newFakeBroker(t, topic("orders", 7), topic("secret", 1)), leader: testNode}
	orders := func(number int32) id.Partition { return b.partition("orders", number) }
	secret := b.partition("secret", 0)
	b.offsets = map[id.Partition][2]id.Offset{
		orders(0): {0, 100}, orders(1): {90, 100}, orders(2): {20, 100}, orders(3): {0, 7}, orders(4): {0, 100},
		orders(5): {0, -1}, secret: {0, 1000},
	}
	b.groups = []groups.Group{
		{Name: "team", Commits: []groups.Commit{
			{Partition: orders(0), Offset: 60},  // 40 behind
			{Partition: orders(1), Offset: 10},  // below the log start: 10
			{Partition: orders(3), Offset: -2},  // cleared: 7. Partition 2 has no commit: 80.
			{Partition: orders(4), Offset: 500}, // beyond the end: 0
			{Partition: orders(5), Offset: 1},   // no leader
			{Partition: orders(6), Offset: 1},   // the leader hangs
			{Partition: secret, Offset: 999},
			{Partition: id.Partition{Topic: secret.Topic + 100}}, // a deleted topic
		}},
		{Name: "fresh", Kind: groups.Heartbeat, Members: []groups.Member{{Topics: []id.Topic{"secret", "absent"}}}},
	}
	return b
}

var teamInOrders = protocol.TopicLag{Topic: "orders", LagSum: protocol.LagSum{Lag: 137, Uncommitted: 2, Unknown: 2}}

func TestMeasureLag(t *testing.T) {
	b := newLagBroker(t)
	unread := protocol.LagSum{Lag: 1000, Uncommitted: 1}
	fresh := protocol.GroupLag{Group: "fresh", State: "empty", Members: 1, LagSum: unread,
		Topics: []protocol.TopicLag{{Topic: "secret", LagSum: unread}}}
	team := protocol.GroupLag{Group: "team", State: "empty", LagSum: protocol.LagSum{Lag: 138, Uncommitted: 2, Unknown: 2},
		Topics: []protocol.TopicLag{teamInOrders, {Topic: "secret", LagSum: protocol.LagSum{Lag: 1}}}}
	for name, c := range map[string]struct {
		query LagQuery
		want  []protocol.GroupLag
	}{
		"all": {LagQuery{}, []protocol.GroupLag{fresh, team}},
		"named": {
			LagQuery{GroupLagRequest: protocol.GroupLagRequest{Groups: []string{"team", "absent", "team"}}},
			[]protocol.GroupLag{team},
		},
		"one topic": {
			LagQuery{GroupLagRequest: protocol.GroupLagRequest{Topic: "orders"}},
			[]protocol.GroupLag{{Group: "team", State: "empty", LagSum: teamInOrders.LagSum, Topics: team.Topics[:1]}},
		},
		"coordinated here":      {LagQuery{Coordinator: testNode}, []protocol.GroupLag{fresh, team}},
		"coordinated elsewhere": {LagQuery{Coordinator: testNode + 1}, nil},
	} {
		if diff := cmp.Diff(&protocol.GroupLagResponse{Groups: c.want}, b.measure(c.query)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}

	b.failing = map[int32]bool{groups.PartitionOf("team").Number: true}
	if got := b.measure(LagQuery{}); got.Err == nil || !cmp.Equal(got.Groups, []protocol.GroupLag{fresh}) {
		t.Errorf("with a coordinator down: %+v", got)
	}
	b.failing, b.onDescribe = nil, func() { b.leader++ }
	if got := b.measure(LagQuery{Coordinator: testNode}); len(got.Groups) > 0 {
		t.Errorf("a broker that was replaced as coordinator still reports %+v", got.Groups)
	}
}

// The sums are computed from the commits alone, and must equal those of the listed partitions.
func TestLagSumsMatchPartitions(t *testing.T) {
	b := &lagBroker{fakeBroker: newFakeBroker(t, topic("a", 5), topic("b", 5))}
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		g := groups.Group{Name: "team", Members: []groups.Member{{Topics: []id.Topic{"a", "b"}}}}
		b.offsets = map[id.Partition][2]id.Offset{}
		for i := range int32(10) {
			p := b.partition([]id.Topic{"a", "b"}[i/5], i%5)
			if start := random.Int64N(10); start > 0 {
				b.offsets[p] = [2]id.Offset{id.Offset(start), id.Offset(start + random.Int64N(10))}
			}
			if random.IntN(3) > 0 {
				g.Commits = append(g.Commits, groups.Commit{Partition: p, Offset: id.Offset(random.IntN(25) - 2)})
			}
		}
		b.groups = []groups.Group{g}
		got := b.measure(LagQuery{GroupLagRequest: protocol.GroupLagRequest{Partitions: true}}).Groups[0]
		var want protocol.LagSum
		for _, p := range append(got.Topics[0].Partitions, got.Topics[1].Partitions...) {
			want.Add(p.Sum())
		}
		if got.LagSum != want {
			t.Fatalf("the partitions add up to %+v: %+v", want, got)
		}
	}
}

func TestGroupLagHidesTopicsAndGroups(t *testing.T) {
	b := newLagBroker(t)
	b.apply(catalog.Raise{Level: catalog.NewestLevel})
	c := newClientWith(t, b.fakeBroker,
		permission{catalog.OperationDescribe, catalog.ResourceGroup}, permission{catalog.OperationDescribe, catalog.ResourceTopic})
	c.session.broker = b
	want := []protocol.GroupLag{{
		Group: "team", State: "empty", LagSum: teamInOrders.LagSum, HiddenTopics: 1, Topics: []protocol.TopicLag{teamInOrders},
	}}
	for _, req := range []*protocol.GroupLagRequest{{}, {Groups: []string{"team", "fresh"}}} {
		if diff := cmp.Diff(want, as[*protocol.GroupLagResponse](t, c.roundTrip(req)).Groups); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", req, diff)
		}
	}
	if e := c.roundTrip(&protocol.GroupLagRequest{Topic: "secret"}).err; codeOf(e) != protocol.CodeNotAuthorized {
		t.Errorf("the groups of a forbidden topic: %v", e)
	}
}

func TestGroupLagLimit(t *testing.T) {
	b := &lagBroker{fakeBroker: newFakeBroker(t, topic("orders", 1000))}
	for i := range protocol.MaxLagRows / 1000 {
		b.groups = append(b.groups,
			groups.Group{Name: string(rune('A' + i)), Commits: []groups.Commit{{Partition: b.partition("orders", 0)}}})
	}
	c := newClientWithoutHello(t, b, exchange.Limits{})
	c.roundTrip(&protocol.HelloRequest{})
	if e := c.roundTrip(&protocol.GroupLagRequest{Partitions: true}).err; codeOf(e) != protocol.CodeInvalidRequest {
		t.Errorf("above the limit: %v", e)
	}
	b.groups = b.groups[1:]
	got := as[*protocol.GroupLagResponse](t, c.roundTrip(&protocol.GroupLagRequest{Partitions: true}))
	if len(got.Groups) != len(b.groups) {
		t.Errorf("below the limit: %d groups, want %d", len(got.Groups), len(b.groups))
	}
}
