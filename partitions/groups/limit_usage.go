package groups

import "troupe/partitions"

// AppendLimitUsage appends the usage of the coordinator's limits, without their Partition. Sizes and
// the largest groups are those of the last measurement, which is at most a minute old.
func (c *Coordinator) AppendLimitUsage(all []partitions.LimitUsage) []partitions.LimitUsage {
	if c.term == 0 {
		return all
	}
	l, p := &c.limits, &c.machine.pending
	all = append(all,
		usage(partitions.LimitGroups, "", len(c.machine.groups), l.Groups),
		usage(partitions.LimitAllGroupMembers, "", c.numSessions, l.AllMembers),
		usage(partitions.LimitPendingTransactions, "", len(p.transactions), l.Transactions),
		usage(partitions.LimitPendingOffsetBytes, "", p.bytes, l.PendingBytes))
	if len(c.machine.groups) == 0 { // an idle coordinator does not measure again
		return all
	}
	all = append(all, usage(partitions.LimitAllGroupBytes, "", c.measured.bytes, l.Bytes))
	return append(append(all, c.measured.largest...), c.sweep.idle.usage...)
}

func usage(l partitions.Limit, group string, used, limit int) partitions.LimitUsage {
	return partitions.LimitUsage{Limit: l, Group: group, Used: int64(used), Max: int64(limit)}
}
