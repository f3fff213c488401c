package broker

import (
	"regexp"

	"troupe/actors"
	"troupe/gateway/access"
	"troupe/gateway/tools/display"
)

// partitionName matches what catalog.State.Name returns, as a whole word.
var partitionName = regexp.MustCompile(`(^| )[\w.-]+/\d+\b`)

// withoutPartitions returns the reasons why a broker is not ready, for a client without a login. They name
// no other resources than partitions.
func withoutPartitions(reasons []string) []string {
	public := make([]string, len(reasons))
	for i, reason := range reasons {
		public[i] = partitionName.ReplaceAllString(reason, "${1}"+access.HiddenName)
	}
	return public
}

// publicProblems returns a node's problems for a client without a login. Their text can name any resource,
// so only their number is public, unless the node has no catalog to take names from.
func publicProblems(node *actors.Node) []string {
	problems := node.Problems()
	if len(problems) == 0 || node.Router().Catalog().Cluster == 0 {
		return problems
	}
	return []string{"this broker has " + display.Plural(int64(len(problems)), "problem") +
		": see its log, or log in and run `troupe cluster status`"}
}
