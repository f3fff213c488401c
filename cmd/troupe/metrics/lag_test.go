package metrics

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/actors"
	"troupe/gateway/protocol"
	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

func commit(t *testing.T, node *actors.Node, group string, p id.Partition, offset id.Offset) {
	t.Helper()
	done := make(chan error, 1)
	req := &groups.CommitOffsets{Group: group, Epoch: -1, Offsets: []groups.Commit{{Partition: p, Offset: offset}}}
	node.Router().Coordinate(req, func(a groups.Answer) { done <- a.Refused() })
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

// joinStreams starts a streams group that reads one topic.
func joinStreams(t *testing.T, node *actors.Node, group string, source id.Topic) {
	t.Helper()
	topology := &groups.Topology{Subtopologies: []groups.Subtopology{{ID: "0", Sources: []id.Topic{source}}}}
	joined := make(chan error, 1)
	node.Router().Coordinate(&groups.StreamsBeat{Group: group, Member: "m", Topology: topology},
		func(a groups.Answer) { joined <- a.Refused() })
	if err := <-joined; err != nil {
		t.Fatal(err)
	}
}

func TestGroupsThatAreNotReady(t *testing.T) {
	t.Parallel()
	m := New("test", 3)
	m.ExportLag(1)
	node := running(t, m)
	m.Watch(node, membership.Single(membership.Member{Node: 1}))
	create(t, node, "orders", 2)
	for group, source := range map[string]id.Topic{"app": "orders", "b": "late", "c": "late", "d": "late"} {
		joinStreams(t, node, group, source)
	}
	samples, _ := scrape(t, m)
	for name, want := range map[string]string{
		`troupe_partitions_group_lag_records{group="app",topic="orders"}`: "0",
		`troupe_partitions_group_not_ready{group="app"}`:                  "",
		`troupe_partitions_group_not_ready{group="b"}`:                    "1",
		`troupe_partitions_group_not_ready{group="(other)"}`:              "2",
	} {
		if samples[name] != want {
			t.Errorf("%s is %q, want %q", name, samples[name], want)
		}
	}
}

// Groups beyond the limit are summed and counted, so the total stays right.
func TestLagSeriesLimit(t *testing.T) {
	t.Parallel()
	m := New("test", 3)
	m.ExportLag(1)
	node := running(t, m)
	m.Watch(node, membership.Single(membership.Member{Node: 1}))
	p := id.Partition{Topic: create(t, node, "orders", 2).ID}
	builder := batch.NewBuilder(batch.None)
	for range 10 {
		builder.Append(1, nil, []byte("value"), nil)
	}
	records, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	produced := make(chan error, 1)
	node.Router().Produce(p, partitions.Produce{Batch: records, Acks: partitions.AcksQuorum},
		func(a partitions.ProduceAnswer) { produced <- a.Err })
	if err := <-produced; err != nil {
		t.Fatal(err)
	}
	for i, group := range []string{`a"ä\`, "b", "c"} {
		commit(t, node, group, p, id.Offset(i+1))
	}
	samples, _ := scrape(t, m)
	got := map[string]string{}
	for name, value := range samples {
		if strings.Contains(name, "group=") || strings.HasSuffix(name, "omitted_groups") {
			got[name] = value
		}
	}
	const first, other = `{group="a\"ä\\",topic="orders"}`, `{group="(other)",topic="(other)"}`
	want := map[string]string{
		"troupe_partitions_group_lag_records" + first:            "9",
		"troupe_partitions_group_lag_records" + other:            "15",
		"troupe_partitions_group_uncommitted_partitions" + first: "1",
		"troupe_partitions_group_uncommitted_partitions" + other: "2",
		"troupe_partitions_group_unknown_partitions" + first:     "0",
		"troupe_partitions_group_unknown_partitions" + other:     "0",
		"troupe_cmd_omitted_groups":                              "2",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestDormantGroupsHaveNoLag(t *testing.T) {
	now := id.Timestamp(dormantAfter.Milliseconds())
	all := []protocol.GroupLag{{Group: "dormant"}, {Group: "idle"}, {Group: "running"}}
	got := withoutDormant(all, map[string]id.Timestamp{"dormant": 0, "idle": 1}, now)
	if len(got) != 2 || got[0].Group != "idle" {
		t.Errorf("exported %+v", got)
	}
}

func TestSelectGroups(t *testing.T) {
	reading := func(name string, topics int) protocol.GroupLag {
		return protocol.GroupLag{Group: name, Topics: make([]protocol.TopicLag, topics)}
	}
	all := []protocol.GroupLag{reading("abandoned", 1), reading("crashed", 1), reading("large", 3), reading("small", 2)}
	now := id.Timestamp(10 * abandonedAfter.Milliseconds())
	idleSince := map[string]id.Timestamp{"abandoned": now / 2, "crashed": now - 1000}
	for limit, want := range map[int][]string{
		0: nil, 3: {"crashed", "small"}, 5: {"crashed", "large", "abandoned"}, 7: {"crashed", "large", "small", "abandoned"},
	} {
		shown, omitted := selectGroups(all, idleSince, now, limit)
		var got []string
		for _, g := range shown {
			got = append(got, g.Group)
		}
		if !slices.Equal(got, want) || len(shown)+len(omitted) != len(all) {
			t.Errorf("limit %d: shown %q and %d omitted, want %q and the rest", limit, got, len(omitted), want)
		}
	}
}
