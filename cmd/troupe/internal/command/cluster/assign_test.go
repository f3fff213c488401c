package cluster

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// TestKeptReplicas checks that a partition returns to its topic's replication factor after it is
// assigned another number of brokers.
func TestKeptReplicas(t *testing.T) {
	active, draining := protocol.ClusterNode{State: "active"}, protocol.ClusterNode{State: "draining"}
	three := &protocol.DescribeClusterResponse{Nodes: []protocol.ClusterNode{active, active, active, draining}}
	for _, c := range []struct {
		topic       id.TopicID
		chosen      string
		cluster     *protocol.DescribeClusterResponse
		given, want int
	}{
		{16, "", three, 1, 3},
		{16, "", three, 3, 3},
		{16, "", three, 5, 5},
		{16, "1", three, 3, 1},
		{16, "3", three, 1, 3},
		{16, "", &protocol.DescribeClusterResponse{Nodes: []protocol.ClusterNode{active, active, draining}}, 1, 1},
		{1, "", three, 1, 1},
	} {
		topic := &protocol.DescribeTopicResponse{TopicID: c.topic, Settings: map[string]string{}}
		if c.chosen != "" {
			topic.Settings["replicas"] = c.chosen
		}
		if got := keptReplicas(topic, c.cluster, c.given); got != c.want {
			t.Errorf("%+v: it has %d", c, got)
		}
	}
}

// TestReplicasAreShown prints partitions whose replicas are moving or unreachable.
func TestReplicasAreShown(t *testing.T) {
	const a, b, c, d = id.Node(0xaaaa1 << 44), id.Node(0xaaaa2 << 44), id.Node(0xcccc << 48), id.Node(0xdddd << 48)
	member := func(n id.Node, role, state string) protocol.DescribedReplica {
		return protocol.DescribedReplica{Replica: 1, Node: n, Role: role, State: state, Lacks: -1}
	}
	lacking := func(m protocol.DescribedReplica, entries int64) protocol.DescribedReplica {
		m.Lacks = entries
		return m
	}
	topic := &protocol.DescribeTopicResponse{Topic: "pets", Partitions: []protocol.DescribedPartition{
		{Leader: a, Role: "leader", Settled: true, Replicas: []id.Node{a, b, c},
			Members: []protocol.DescribedReplica{member(a, "leader", ""), member(b, "voter", "replicate"), member(c, "voter", "replicate")}},
		{Partition: 1, Leader: a, Role: "leader", Settled: true, Replicas: []id.Node{a, b, c},
			Members: []protocol.DescribedReplica{member(a, "leader", ""), member(b, "voter", "away"), member(c, "voter", "replicate")}},
		{Partition: 2, Leader: b, Role: "leader", Assigned: 9, Replicas: []id.Node{b, c, d}, Members: []protocol.DescribedReplica{
			member(b, "leader", ""), member(c, "learner", "snapshot"), member(d, "joining", ""), member(a, "leaving", "replicate")}},
		{Partition: 3, Role: "follower", Settled: true, Replicas: []id.Node{a}},
		{Partition: 4, Role: "stopped", Problem: "stopped, a bug", Replicas: []id.Node{d}},
		{Partition: 5, Leader: a, Role: "leader", Settled: true, Replicas: []id.Node{a, b, c}, Members: []protocol.DescribedReplica{
			member(a, "leader", ""), lacking(member(b, "voter", "behind"), 12345), lacking(member(c, "voter", "replicate"), 2),
			lacking(member(d, "voter", "probe"), 7)}},
		{Partition: 6, Leader: a, Role: "leader", Settled: true, Replicas: []id.Node{a, b, c}, Members: []protocol.DescribedReplica{
			member(a, "leader", ""), lacking(member(b, "voter", "behind"), 1), lacking(member(c, "voter", "away"), 80)}},
		{Partition: 7, Role: "candidate", Settled: true, Replicas: []id.Node{a, c, d}, Members: []protocol.DescribedReplica{
			member(a, "voter", ""), member(c, "voter", ""), member(d, "voter", "")}},
		{Partition: 8, Replicas: []id.Node{d}, Members: []protocol.DescribedReplica{member(d, "", "")}, Problem: "no broker that holds it is known to live"},
		{Partition: 10, Role: "learner", Replicas: []id.Node{a}, Members: []protocol.DescribedReplica{member(a, "joining", ""), member(d, "leaving", "")}},
		{Partition: 9, Replicas: []id.Node{b}, Members: []protocol.DescribedReplica{member(b, "", "")}, Problem: "broker b cannot be reached"},
	}}
	var out bytes.Buffer
	s := &cli.Session{Session: terminal.Session{Output: "table", Out: &out, Problems: &out}}
	if err := clusterPartitions(s, &out, &out, []*protocol.DescribeTopicResponse{topic}, 0, view.DownBrokers{c: true, d: true}, true); err != nil {
		t.Fatal(err)
	}
	want := `TOPIC  PARTITION  LEADER            REPLICAS                                                    VERSION   STATE
pets   1          aaaa100000000000  aaaa1 aaaa2 (unreachable) cccc0                             0         leader, 1 of 3 unreachable
pets   2          aaaa200000000000  aaaa2 cccc0 (learner, snapshot) dddd0 (joining) aaaa1 (leaving)  9         leader, moving
pets   3          none              aaaa1                                                       0         follower, no leader
pets   4          none              dddd0                                                       0         stopped: a bug
pets   5          aaaa100000000000  aaaa1 aaaa2 (lag 12,345)    cccc0 dddd0 (lag 7)             0         leader, 1 of 4 lagging
pets   6          aaaa100000000000  aaaa1 aaaa2 (lag 1) cccc0 (unreachable, lag 80)              0         leader, 1 of 3 unreachable, 1 lagging
pets   7          none              aaaa1 cccc0 (down) dddd0 (down)                             0         no leader, 2 of 3 replicas down
pets   8          none              dddd0 (down)                                                0         no leader, 1 of 1 replicas down
pets   10         none              aaaa1 (joining) dddd0 (leaving, down)                       0         no leader, 1 of 2 replicas down
pets   9          none              aaaa2                                                       0         no leader: broker b cannot be reached
`
	squeeze := func(text string) []string {
		lines := strings.Split(text, "\n")
		for i := range lines {
			lines[i] = strings.Join(strings.Fields(lines[i]), " ")
		}
		return lines
	}
	if diff := cmp.Diff(squeeze(want), squeeze(out.String())); diff != "" {
		t.Error(diff)
	}
}

// TestBrokersAreFoundByTheirFirstDigits selects brokers by ID prefix.
func TestBrokersAreFoundByTheirFirstDigits(t *testing.T) {
	nodes := []protocol.ClusterNode{{Node: 0xabc1 << 48}, {Node: 0xabc2 << 48}, {Node: 0xd << 60}}
	for digits, want := range map[string]id.Node{"abc1": 0xabc1 << 48, "ABC2": 0xabc2 << 48, "d": 0xd << 60, "abc": 0, "e": 0, "": 0} {
		if got, err := findNode(digits, nodes); got != want || (err == nil) != (want != 0) {
			t.Errorf("%q: %v, %v", digits, got, err)
		}
	}
}

// TestPartitionsAsksAboutWhatIsShown checks that topics beyond the row limit are only counted.
func TestPartitionsAsksAboutWhatIsShown(t *testing.T) {
	var listed []protocol.MetadataTopic
	for _, name := range []string{"a", "b", "c", "d"} {
		listed = append(listed, protocol.MetadataTopic{Topic: name, Partitions: make([]protocol.MetadataPartition, 3)})
	}
	for rows, want := range map[int]struct{ names, left int }{1: {1, 12}, 2: {2, 9}, 4: {2, 9}, 5: {3, 6}, 100: {5, 0}} {
		if names, left := shownTopics(rows, listed); len(names) != want.names || left != want.left {
			t.Errorf("%d rows: %q and %d left, want %d and %d", rows, names, left, want.names, want.left)
		}
	}
}
