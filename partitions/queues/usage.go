package queues

// UsageBy returns what all queues count toward MaxStateBytes, and the most that one queue counts
// toward MaxUnfinished.
func (t Table) UsageBy(lookup Lookup) (stateBytes, unfinished int64) {
	for _, s := range t.States {
		var config *Config
		if s.LastLock == 0 && len(s.Ranges) > 0 { // a queue with workers is not internal
			config, _ = lookup(s.Queue)
		}
		stateBytes, unfinished = stateBytes+int64(s.size()), max(unfinished, s.load(config))
	}
	return stateBytes, unfinished
}

// load returns what the state counts toward MaxUnfinished. config may be nil.
func (s *State) load(config *Config) int64 {
	if config != nil && config.Internal {
		return int64(len(s.Ranges))
	}
	return s.unfinished()
}
