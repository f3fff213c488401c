package health

import (
	"slices"
	"strconv"
)

// UnderReplicatedText returns the number of under-replicated partitions, with "at least" if a live
// leader has not reported its count. Brokers report theirs from feature level 5 on.
func (h Cluster) UnderReplicatedText() string {
	count := strconv.FormatInt(h.UnderReplicated, 10)
	if slices.ContainsFunc(h.Nodes, func(n Node) bool { return n.Alive && n.Leaders > 0 && n.UnderReplicated == nil }) {
		return "at least " + count
	}
	return count
}

// UnderReplicatedText returns the number of under-replicated partitions that the broker leads, or
// "-" if it is unknown.
func (n Node) UnderReplicatedText() string {
	if n.UnderReplicated == nil {
		return "-"
	}
	return strconv.FormatInt(*n.UnderReplicated, 10)
}
