package groups

// Counts are what a coordinator has done since it was made.
type Counts struct {
	Rebalances int64 // epochs that have begun
	Commits    int64 // requests whose offsets are remembered
}

// countsOf is what a command adds when it is applied.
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

// Since returns what was added to the totals since they were earlier.
func (c Counts) Since(earlier Counts) Counts {
	return Counts{Rebalances: c.Rebalances - earlier.Rebalances, Commits: c.Commits - earlier.Commits}
}

// Size tells how many groups are coordinated here, and how many members they have together, those that wait to be one included: none where
// the replica does not lead.
func (c *Coordinator) Size() (groups, members int) {
	if c.term == 0 {
		return 0, 0
	}
	return len(c.fold.groups), c.attendees
}
