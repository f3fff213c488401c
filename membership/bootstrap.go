package membership

import (
	"fmt"
	"slices"
	"strings"

	"troupe/partitions/id"
)

// bootstrap is the state of a broker with --bootstrap-expect that has no cluster yet.
type bootstrap struct {
	self   id.Node
	listed []seed
	seen   []Member // alive, this broker included
}

// seed is one address to join.
type seed struct {
	name      string   // as the operator wrote it
	addresses []string // ip:port; none if it cannot be resolved
}

// decide reports whether this broker should create the cluster. It should if it sees exactly the
// listed brokers, none of them has a cluster, and it has the lowest node id. All have the same
// list, so at most one creates the cluster, and the others adopt it. Otherwise waiting describes
// what is missing.
func (b bootstrap) decide() (create bool, waiting string) {
	at := map[string]Member{}
	for _, m := range b.seen {
		if m.Cluster != 0 {
			return false, fmt.Sprintf("%s belongs to cluster %v; joining that cluster", m.Gossip, m.Cluster)
		}
		at[m.Gossip] = m
	}
	var missing []string
	found := map[id.Node]string{}
	for _, s := range b.listed {
		i := slices.IndexFunc(s.addresses, func(address string) bool { return at[address].Node != 0 })
		if i < 0 {
			missing = append(missing, s.name)
			continue
		}
		node := at[s.addresses[i]].Node
		if other, twice := found[node]; twice {
			return false, fmt.Sprintf("%s and %s are the same broker; --join must list each broker once", other, s.name)
		}
		found[node] = s.name
	}
	switch {
	case found[b.self] == "" && len(missing) == 0:
		return false, fmt.Sprintf("--join lists %d brokers, but must also list this broker", len(b.listed))
	case len(missing) > 0:
		return false, fmt.Sprintf("found %d of %d brokers; waiting for %s",
			len(found), len(b.listed), strings.Join(missing, ", "))
	}
	lowest := b.self
	for _, m := range b.seen {
		if found[m.Node] == "" {
			return false, fmt.Sprintf("%s is also waiting to bootstrap a cluster, but --join does not list it",
				m.Gossip)
		}
		lowest = min(lowest, m.Node)
	}
	if lowest != b.self {
		return false, fmt.Sprintf("waiting for %s to create the cluster", found[lowest])
	}
	return true, ""
}
