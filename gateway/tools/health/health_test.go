package health

import (
	"strings"
	"testing"

	"troupe/gateway/protocol"
)

// TestOneDownIsToldOnce checks that a broker that is down is reported first and only once, and that
// the report for a drained broker says how to remove it.
func TestOneDownIsToldOnce(t *testing.T) {
	cluster := &protocol.DescribeClusterResponse{Cluster: 1, Self: 1, CatalogLeader: 1, Nodes: []protocol.ClusterNode{
		{Node: 1, Alive: true, Problems: []string{"broker 0000000000000002 does not answer in 3 partitions led here: it hangs", "slow"}},
		{Node: 2, State: "draining", Problems: []string{"it was stopped, and said so"}}, {Node: 3, Alive: true},
	}}
	got := Assess(cluster).Problems
	if len(got) != 2 || !strings.HasPrefix(got[0], "broker 0000000000000002 is down (it was stopped, and said so) and has been drained; ") || !strings.HasSuffix(got[1], ": slow") {
		t.Errorf("%q", got)
	}
}

// TestRackThatIsNoText checks that a rack name that is not valid UTF-8 keeps its bytes.
func TestRackThatIsNoText(t *testing.T) {
	if one := nodeOf(protocol.ClusterNode{Rack: "z\xfc"}, false); one.RackBase64 != "evw=" {
		t.Errorf("%+v", one)
	}
}
