package actors

import (
	"fmt"
	"strings"
)

// stallReason returns why the replica's compaction cannot proceed, or "".
func (c *compactionRunner) stallReason() string {
	if c.status.Waiting != "" && (c.host.active().replica.Compaction().NeedsPass() || c.dropRetry.failures > 0) {
		return strings.TrimPrefix(c.status.Waiting, "partitions: ")
	}
	if c.planErrors.reported != "" && c.leads.Load() != 0 && c.host.topicSettings().Compaction.Enabled {
		return c.planErrors.reported
	}
	return ""
}

// setCompactionWaiting publishes the result of stallReason. It allocates only on a change.
func (a *address) setCompactionWaiting(reason string) {
	switch old := a.compactionStall.Load(); {
	case reason == "" && old != nil:
		a.compactionStall.Store(nil)
	case reason != "" && (old == nil || *old != reason):
		a.compactionStall.Store(new(reason))
	}
}

// compactionProblem describes the replicas whose compaction cannot proceed, or returns "". They
// share one message, because a lack of disk space affects all of them.
func (v *routingView) compactionProblem() string {
	var first, reason string
	count := 0
	for _, a := range v.liveAddresses() {
		if waiting := a.compactionStall.Load(); waiting != nil {
			count++
			if count == 1 {
				first, reason = v.title(a), *waiting
			}
		}
	}
	if count == 0 {
		return ""
	}
	if count > 1 {
		first += fmt.Sprintf(" (and %d more)", count-1)
	}
	return fmt.Sprintf("%s: compaction cannot proceed and will be retried: %s", first, reason)
}
