package exchange

import "slices"

// A request that lists all its partitions has no FetchSet of its own. The connection keeps the sets
// of its last such requests, because a consumer asks for the same partitions again.

const (
	// maxIdleSets is how many sets a connection keeps between fetches.
	maxIdleSets = 8
	// maxIdleEntries bounds the entries of all connections' idle sets to about 64 MiB. Beyond it a
	// fetch registers with its partitions again, which is slower but still needs no actor.
	maxIdleEntries = 1 << 18
)

// takeSet returns the idle set that has the request's first partition, or a new one. An idle set is
// read without its lock: only the fetch that has taken it adds or removes entries.
func (p *Parking) takeSet(broker Broker, parts []FetchPart) *FetchSet {
	first := slices.IndexFunc(parts, func(part FetchPart) bool { return part.Err == nil })
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := len(p.sets) - 1; i >= 0 && first >= 0; i-- {
		if s := p.sets[i]; s.byPartition[parts[first].Partition] != nil {
			p.sets = slices.Delete(p.sets, i, i+1)
			p.shared.idleEntries.Add(-int64(len(s.entries)))
			return s
		}
	}
	return NewFetchSet(broker)
}

// keepSet takes back a set after its fetch has ended.
func (p *Parking) keepSet(s *FetchSet) {
	if len(s.entries) == 0 {
		return
	}
	p.mu.Lock()
	p.sets = append(p.sets, s)
	full := p.shared.idleEntries.Add(int64(len(s.entries))) > maxIdleEntries
	var dropped []*FetchSet
	switch {
	case p.closed || full:
		dropped, p.sets = p.sets, nil
	case len(p.sets) > maxIdleSets:
		dropped = []*FetchSet{p.sets[0]}
		p.sets = slices.Delete(p.sets, 0, 1)
	}
	p.mu.Unlock()
	p.closeSets(dropped)
}

// closeSets closes sets that were idle.
func (p *Parking) closeSets(sets []*FetchSet) {
	for _, s := range sets {
		p.shared.idleEntries.Add(-int64(len(s.entries)))
		s.Close()
	}
}
