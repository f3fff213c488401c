package broker

import (
	"context"
	"math/rand/v2"
	"time"

	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	// missingInterval is the time between two notices to the address of a missing broker.
	missingInterval = 50 * time.Millisecond
	// maxMissingNotices limits the notices per interval. More addresses than that take turns.
	maxMissingNotices = 8
)

// missingBroker is the last gossip address of a member that is down. node is 0 if it is unknown.
type missingBroker struct {
	node   id.Node
	gossip string
}

// findMissing returns the addresses at which the cluster is missing a broker. unmatched are
// remembered addresses of members that gossip does not know.
//
// It returns none if fewer than half of the brokers are connected: a leftover broker of a cluster that
// was rebuilt must not fence the new one.
func findMissing(nodes map[id.Node]*catalog.Node, view *membership.View, connected func(id.Node) bool,
	unmatched []string) (missing []missingBroker) {
	brokers, up := 0, 0
	for node, n := range nodes { // any order
		if n.State == catalog.Gone {
			continue
		}
		brokers++
		if m, found := view.Member(node); found && m.Alive && connected(node) {
			up++
		} else if found {
			missing = append(missing, missingBroker{node: node, gossip: m.Gossip})
		}
	}
	if 2*up < brokers {
		return nil
	}
	if up+len(missing) < brokers {
		for _, address := range unmatched {
			missing = append(missing, missingBroker{gossip: address})
		}
	}
	return missing
}

// announceMissing sends notices to the addresses of missing brokers, so that a broker that starts a
// new cluster at one of them finds out before it serves a client (second_cluster.go).
func (b *service) announceMissing(ctx context.Context) {
	self := b.directory.Identity().Node
	connected := func(node id.Node) bool { return node == self || b.links.connected(node) }
	for {
		missing := findMissing(b.node.Router().Catalog().Nodes, b.cluster.View(), connected, b.members.unmatchedAddresses())
		pause := housekeepingInterval
		for _, m := range sample(missing, maxMissingNotices) {
			b.cluster.AnnounceMissing(m.node, m.gossip)
			pause = missingInterval
		}
		changed := b.links.changed
		if len(missing) > 0 {
			changed = nil
		}
		select {
		case <-time.After(pause):
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// sample returns up to n random elements of all, which it reorders.
func sample[T any](all []T, n int) []T {
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(len(all), n)]
}
