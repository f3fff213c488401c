package broker

import (
	"slices"
	"strings"

	"troupe/partitions/catalog"
)

// isolatedRounds counts consecutive housekeeping rounds in which gossip sees no other broker of the
// cluster alive.
type isolatedRounds int

// isolationLogRounds is the number of rounds between warnings: one minute.
const isolationLogRounds = 60

// next counts a round and reports whether to log a warning. The first is due after findTime.
func (u *isolatedRounds) next(brokers int, alone bool) bool {
	if brokers < 2 || !alone {
		*u = 0
		return false
	}
	*u++
	return int(*u)%isolationLogRounds == int(findTime/housekeepingInterval)
}

// logIfIsolated logs the addresses that this broker has tried, if it finds no other broker. That
// happens when all brokers move to new addresses.
func (b *service) logIfIsolated(u *isolatedRounds) {
	brokers := 0
	for _, n := range b.node.Router().Catalog().Nodes {
		if n.State != catalog.Gone {
			brokers++
		}
	}
	if !u.next(brokers, b.alone()) {
		return
	}
	tried := append(b.config.Cluster.Seeds(), b.loadMembers()...)
	slices.Sort(tried)
	b.log.Warn("cannot find any other broker of the cluster",
		"brokers", brokers, "looked_at", strings.Join(slices.Compact(tried), ","), "gossip", b.cluster.Gossip(),
		"next", "start the other brokers with the same secret; if their addresses changed, "+
			"restart this broker with "+b.named("join")+" and the gossip address of one of them")
}
