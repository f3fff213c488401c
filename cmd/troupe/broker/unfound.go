package broker

import (
	"slices"
	"strings"

	"troupe/partitions/catalog"
)

// unfound counts the rounds of housekeeping in which gossip has none of the cluster's other brokers alive.
type unfound int

// unfoundEvery is the number of rounds between two lines of the log about that: a minute.
const unfoundEvery = 60

// next counts a round, and tells whether it is time to log that nobody is found: first when the others have had findTime.
func (u *unfound) next(brokers int, alone bool) bool {
	if brokers < 2 || !alone {
		*u = 0
		return false
	}
	*u++
	return int(*u)%unfoundEvery == int(findTime/housekeepingInterval)
}

// tellUnfound logs where this broker looks for the others, if none is found. After a move of all brokers nobody is at the addresses that they knew.
func (b *service) tellUnfound(u *unfound) {
	brokers := 0
	for _, n := range b.node.Router().Catalog().Nodes {
		if n.State != catalog.Gone {
			brokers++
		}
	}
	if !u.next(brokers, b.alone()) {
		return
	}
	looked := append(b.config.Cluster.Seeds(), b.remembered()...)
	slices.Sort(looked)
	b.log.Warn("cannot find any other broker of the cluster",
		"brokers", brokers, "looked_at", strings.Join(slices.Compact(looked), ","), "gossip", b.cluster.Gossip(),
		"next", "start the other brokers with the same secret; if their addresses changed, "+
			"restart this broker with "+b.named("join")+" and the gossip address of one of them")
}
