package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// NodesIn lists the brokers that hold or are assigned a replica of a topic.
func NodesIn(topic *protocol.DescribeTopicResponse) []id.Node {
	var nodes []id.Node
	for i := range topic.Partitions {
		nodes = append(nodes, topic.Partitions[i].Replicas...)
		for _, m := range topic.Partitions[i].Members {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// DownBrokers records which brokers are down according to gossip. A partition's leader, if there is
// one, has better information.
type DownBrokers map[id.Node]bool

// DownIn returns the brokers of a cluster that are down.
func DownIn(cluster *protocol.DescribeClusterResponse) DownBrokers {
	d := DownBrokers{}
	for _, n := range cluster.Nodes {
		d[n.Node] = !n.Alive
	}
	return d
}

// count returns how many of a partition's replicas are on brokers that are down, and the total.
// Both include replicas that are still being removed.
func (d DownBrokers) count(p *protocol.DescribedPartition) (n, of int) {
	nodes := p.Replicas
	if len(p.Members) > 0 {
		nodes = nil
		for _, m := range p.Members {
			nodes = append(nodes, m.Node)
		}
	}
	for _, node := range nodes {
		if d[node] {
			n++
		}
	}
	return n, len(nodes)
}

// ReplicasText lists a partition's replicas, the preferred leader first, with notes on any that are
// not in-sync voters.
func ReplicasText(p *protocol.DescribedPartition, short map[id.Node]string, d DownBrokers) string {
	if len(p.Members) == 0 { // a broker of an older version
		var words []string
		for _, n := range p.Replicas {
			words = append(words, short[n])
		}
		return strings.Join(words, " ")
	}
	var words []string
	for _, m := range p.Members {
		var notes []string
		if m.Role != "leader" && m.Role != "voter" && m.Role != "" {
			notes = append(notes, m.Role)
		}
		if m.State != "" && m.State != "replicate" {
			notes = append(notes, stateText(&m))
		}
		if p.Leader == 0 && d[m.Node] {
			notes = append(notes, "down")
		}
		word := short[m.Node]
		if len(notes) > 0 {
			word += " (" + strings.Join(notes, ", ") + ")"
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

// stateText describes a replica that is not in sync, with its lag if that is known.
func stateText(m *protocol.DescribedReplica) string {
	state, lag := cmp.Or(stateLabels[m.State], m.State), ""
	if m.Lacks > 0 {
		lag = "lag " + humanize.Comma(m.Lacks)
	}
	switch {
	case (m.State == "behind" || m.State == "probe") && lag != "": // the lag says enough
		return lag
	case lag != "":
		return state + ", " + lag
	}
	return state
}

// stateLabels are the words that tables use for the replica states of the protocol.
var stateLabels = map[string]string{"away": "unreachable", "behind": "lagging"}

// PartitionState describes a partition's state.
func PartitionState(p *protocol.DescribedPartition, d DownBrokers) string {
	state := p.Role
	lost, of := d.count(p)
	switch away, behind := MembersIn(p, "away"), MembersIn(p, "behind"); {
	case p.CutOff:
		return "cut off: " + p.Problem
	case p.Problem != "" && p.Role != "":
		return state + ": " + strings.TrimPrefix(p.Problem, p.Role+", ")
	case p.Leader == 0 && lost > 0:
		return fmt.Sprintf("no leader, %d of %d replicas down", lost, of)
	case p.Role == "":
		return "no leader: " + p.Problem
	case p.Leader == 0:
		return state + ", no leader"
	case len(p.Members) > 0 && !p.Settled:
		return state + ", moving"
	case away > 0 && behind > 0:
		return fmt.Sprintf("%s, %d of %d unreachable, %d lagging", state, away, len(p.Members), behind)
	case away > 0:
		return fmt.Sprintf("%s, %d of %d unreachable", state, away, len(p.Members))
	case behind > 0:
		return fmt.Sprintf("%s, %d of %d lagging", state, behind, len(p.Members))
	}
	return state
}

// MembersIn counts the replicas that are in a state.
func MembersIn(p *protocol.DescribedPartition, state string) (n int) {
	for _, m := range p.Members {
		if m.State == state {
			n++
		}
	}
	return n
}

// IsSettled reports whether a partition has a leader, no problem, no reassignment, and no lagging
// or unreachable replica.
func IsSettled(p *protocol.DescribedPartition) bool {
	return p.Problem == "" && p.Leader != 0 && (p.Settled || len(p.Members) == 0) && MembersIn(p, "away")+MembersIn(p, "behind") == 0
}

// AllInSync reports whether every follower is in sync, apart from entries in flight.
func AllInSync(p *protocol.DescribedPartition) bool {
	return !slices.ContainsFunc(p.Members, func(m protocol.DescribedReplica) bool { return m.Role != "leader" && m.State != "replicate" })
}

// PrintNode prints the result of an operation on a broker.
func PrintNode(s *cli.Session, pattern string, node id.Node) error {
	if s.Output == "json" {
		return s.JSON(map[string]string{"node": node.String()})
	}
	return s.Printf(pattern+"\n", node)
}
