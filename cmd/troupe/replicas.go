package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// nodesIn lists the brokers that have to do with a topic.
func nodesIn(topic *protocol.DescribeTopicResponse) []id.Node {
	var nodes []id.Node
	for i := range topic.Partitions {
		nodes = append(nodes, topic.Partitions[i].Replicas...)
		for _, m := range topic.Partitions[i].Members {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// down tells which brokers gossip has not alive. Where a partition has a leader, that one knows better.
type down map[id.Node]bool

func downIn(cluster *protocol.DescribeClusterResponse) down {
	d := down{}
	for _, n := range cluster.Nodes {
		d[n.Node] = !n.Alive
	}
	return d
}

// in counts those that a partition's replicas are on, and all of these: also those that it has not let go of yet.
func (d down) in(p *protocol.DescribedPartition) (n, of int) {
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

// replicasText lists a partition's replicas, the preferred leader first, with what is not as it should be.
func replicasText(p *protocol.DescribedPartition, short map[id.Node]string, d down) string {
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

// stateText says how a replica that is not level is, and how much it lacks where that is known.
func stateText(m *protocol.DescribedReplica) string {
	state, lacks := cmp.Or(stateLabels[m.State], m.State), ""
	if m.Lacks > 0 {
		lacks = "lag " + humanize.Comma(m.Lacks)
	}
	switch {
	case (m.State == "behind" || m.State == "probe") && lacks != "": // how it is sent entries is of no interest then
		return lacks
	case lacks != "":
		return state + ", " + lacks
	}
	return state
}

// stateLabels are the words that tables use for the replica states of the protocol.
var stateLabels = map[string]string{"away": "unreachable", "behind": "lagging"}

// partitionState says in words how a partition is.
func partitionState(p *protocol.DescribedPartition, d down) string {
	state := p.Role
	lost, of := d.in(p)
	switch away, behind := membersIn(p, "away"), membersIn(p, "behind"); {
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

// membersIn counts the replicas that are in a state.
func membersIn(p *protocol.DescribedPartition, state string) (n int) {
	for _, m := range p.Members {
		if m.State == state {
			n++
		}
	}
	return n
}

// atRest tells that a partition is as it should be.
func atRest(p *protocol.DescribedPartition) bool {
	return p.Problem == "" && p.Leader != 0 && (p.Settled || len(p.Members) == 0) && membersIn(p, "away")+membersIn(p, "behind") == 0
}

// level tells that each replica has what its leader has, but for what is on its way.
func level(p *protocol.DescribedPartition) bool {
	return !slices.ContainsFunc(p.Members, func(m protocol.DescribedReplica) bool { return m.Role != "leader" && m.State != "replicate" })
}
