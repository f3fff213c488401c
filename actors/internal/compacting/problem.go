package compacting

import "strings"

// stallReason returns why the replica's compaction cannot proceed, or "".
func (c *Runner) stallReason() string {
	if c.status.Waiting != "" && (c.host.Replica().Compaction().NeedsPass() || c.dropRetry.failures > 0) {
		return strings.TrimPrefix(c.status.Waiting, "partitions: ")
	}
	if c.planErrors.reported != "" && c.host.LeadTerm() != 0 && c.host.Settings().Compaction.Enabled {
		return c.planErrors.reported
	}
	return ""
}

// publishStall publishes the result of stallReason. It allocates only on a change.
func (c *Runner) publishStall(reason string) {
	switch old := c.stall.Load(); {
	case reason == "" && old != nil:
		c.stall.Store(nil)
	case reason != "" && (old == nil || *old != reason):
		c.stall.Store(new(reason))
	}
}
