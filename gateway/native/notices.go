package native

import "troupe/partitions/catalog"

// noticeSources produce the notices of DescribeCluster: advice for the operator that does not make
// the cluster unhealthy. A notice is one line that names the next step, with commands in backquotes.
// Each source returns a bounded number of them.
var noticeSources = []func(*catalog.State) []string{
	restoreNotices,
	mirrorNotices,
	policyNotices,
	kafkaNotices,
}

func notices(state *catalog.State) (all []string) {
	for _, source := range noticeSources {
		all = append(all, source(state)...)
	}
	return all
}
