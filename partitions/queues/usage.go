package queues

// Usage returns what all queues count toward MaxStateBytes, and the largest number of records that
// one queue counts toward MaxUnfinished.
func (t Table) Usage() (stateBytes, unfinished int64) {
	for _, s := range t.States {
		stateBytes, unfinished = stateBytes+int64(s.size()), max(unfinished, s.unfinished())
	}
	return stateBytes, unfinished
}
