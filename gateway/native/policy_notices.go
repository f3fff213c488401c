package native

import (
	"fmt"

	"troupe/partitions/catalog"
)

// maxPolicyNotices limits how many topics policyNotices names.
const maxPolicyNotices = 10

// policyNotices names the topics whose cleanup policy is still encoded in retention.bytes.
func policyNotices(state *catalog.State) (all []string) {
	more := 0
	for t := range state.Topics.Values() {
		switch {
		case !t.LegacyPolicy:
		case len(all) == maxPolicyNotices:
			more++
		default:
			policy := t.KafkaSettings()[catalog.CleanupPolicy]
			all = append(all, fmt.Sprintf("topic %s reports cleanup.policy=%s but is not compacted: older Troupe "+
				"versions stored that policy as the maximum retention.bytes, a value that can also mean \"keep "+
				"everything\"; turn compaction on with `troupe topic alter %[1]s --set cleanup.policy=%[2]s`, or set "+
				"cleanup.policy=delete to leave it off", t.Name, policy))
		}
	}
	if more > 0 {
		all = append(all, fmt.Sprintf("%d more topics report a compact cleanup.policy but are not compacted; set their "+
			"cleanup.policy again with `troupe topic alter`", more))
	}
	return all
}
