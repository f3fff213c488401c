package health

import (
	"strings"

	"troupe/gateway/protocol"
)

// ExcuseObjectStore turns the problems of tiered storage into notices. They do not make it less safe
// to stop a broker, and new credentials for the store may need a rolling restart. A cluster that
// needs a takeover stays unhealthy.
func ExcuseObjectStore(cluster *protocol.DescribeClusterResponse) {
	Excuse(cluster, isAboutObjectStore)
}

// Excuse turns the brokers' problems that match into notices.
func Excuse(cluster *protocol.DescribeClusterResponse, matches func(problem string) bool) {
	for i := range cluster.Nodes {
		n := &cluster.Nodes[i]
		var others []string
		for _, p := range n.Problems {
			if matches(p) {
				cluster.Notices = append(cluster.Notices, "broker "+n.Node.String()+": "+p)
			} else {
				others = append(others, p)
			}
		}
		n.Problems = others
	}
}

// isAboutObjectStore recognizes the problems of partitions, and of the removal of a deleted topic.
func isAboutObjectStore(problem string) bool {
	subject, rest, _ := strings.Cut(problem, ": ")
	return subject == "tiered storage" || strings.HasPrefix(rest, "tiered storage failed")
}
