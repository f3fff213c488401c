package groups

// Counts are a coordinator's totals since it was created.
type Counts struct {
	Rebalances int64 // epochs that have begun
	Commits    int64 // requests whose offsets were stored
}

// countsOf returns what a command adds to the counts when it is applied.
func countsOf(k command) Counts {
	switch k := k.(type) {
	case *commit, *commitAny, *pend:
		return Counts{Commits: 1}
	case *change:
		if k.Epoch > k.From {
			return Counts{Rebalances: 1}
		}
	}
	return Counts{}
}

// Counts returns the running totals.
func (c *Coordinator) Counts() Counts { return c.counts }

// Since returns the increase of the totals over earlier.
func (c Counts) Since(earlier Counts) Counts {
	return Counts{Rebalances: c.Rebalances - earlier.Rebalances, Commits: c.Commits - earlier.Commits}
}

// Size returns the number of groups coordinated here, and their total number of members, including
// those that are still joining. Both are 0 unless the replica leads.
func (c *Coordinator) Size() (groups, members int) {
	if c.term == 0 {
		return 0, 0
	}
	return len(c.machine.groups), c.numSessions
}
