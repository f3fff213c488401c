package health

import (
	"strings"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// A broker that knows why another one stays away lists that among its own problems, so that the cause
// reaches whichever broker is queried. Assess puts it in place of the usual advice for a broker that is
// down, which would be to restart or decommission it.

// NewestRecords begins the cause of a RefusalProblem if the missing broker has newer data than the one
// that reports it.
const NewestRecords = "it may hold the newest records"

// OtherVersion begins the cause of a RefusalProblem if two brokers have no peer protocol in common.
const OtherVersion = "it runs a version that cannot connect"

// RefusalProblem returns the problem that gives the cause of a broker's absence, with the next step.
func RefusalProblem(node id.Node, cause string) string {
	return "no link to broker " + node.String() + ": " + cause
}

// refusalOf returns the most important cause that a live broker reports for a broker's absence, or "".
func refusalOf(cluster *protocol.DescribeClusterResponse, node id.Node) (found string) {
	prefix := RefusalProblem(node, "")
	for _, n := range cluster.Nodes {
		for _, p := range n.Problems {
			cause, ok := strings.CutPrefix(p, prefix)
			if ok && n.Alive && (found == "" || strings.HasPrefix(cause, NewestRecords)) {
				found = cause
			}
		}
	}
	return found
}

// splitVersionProblems separates the problems that name a broker of another version from the rest.
func splitVersionProblems(problems []string) (versions, rest []string) {
	for _, p := range problems {
		if strings.Contains(p, ": "+OtherVersion) {
			versions = append(versions, p)
		} else {
			rest = append(rest, p)
		}
	}
	return versions, rest
}

// MayHoldNewestRecords reports whether a broker refuses others because their data is older than its own.
func MayHoldNewestRecords(cluster *protocol.DescribeClusterResponse, node id.Node) bool {
	return strings.HasPrefix(refusalOf(cluster, node), NewestRecords)
}
