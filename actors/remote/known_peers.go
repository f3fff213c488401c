package remote

import (
	"fmt"
	"sync"

	"troupe/partitions/id"
)

// maxKnownPeers limits the remembered nodes. Without TLS, any process that reaches the port can
// invent nodes.
const maxKnownPeers = 4096

// knownPeers remembers the last seen instance of each node, on either side of a link, including
// those from before this broker started.
//
// Invariant: a node's remembered incarnation never decreases, and has one nonce.
type knownPeers struct {
	self     Identity
	remember func(Identity) // makes an instance durable

	mu       sync.Mutex
	lastSeen map[id.Node]Identity
}

// admit checks a peer's identity and remembers it. It returns errCluster, errEpoch, errTwin,
// errWrongBroker or errLimit.
func (k *knownPeers) admit(i Identity) error {
	if i.Cluster != k.self.Cluster {
		return fmt.Errorf("broker %v belongs to cluster %v, but this broker belongs to cluster %v: %w",
			i.Node, i.Cluster, k.self.Cluster, errCluster)
	}
	if i == k.self { // it dialed an earlier broker's address that is now its own
		return fmt.Errorf("this broker connected to itself: %w", errWrongBroker)
	}
	if i.Node == k.self.Node {
		return fmt.Errorf("the peer has the same id as this broker, %v: %w", i.Node, errTwin)
	}
	if i.Epoch != k.self.Epoch {
		return fmt.Errorf("broker %v has catalog epoch %v, but this broker has catalog epoch %v: %w",
			i.Node, i.Epoch, k.self.Epoch, errEpoch)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	last, known := k.lastSeen[i.Node]
	switch {
	case !known && len(k.lastSeen) >= maxKnownPeers:
		return fmt.Errorf("cannot accept broker %v: the limit of %d known peers is reached: %w",
			i.Node, maxKnownPeers, errLimit)
	case known && i.Incarnation < last.Incarnation:
		return fmt.Errorf("broker %v connected as incarnation %d, but incarnation %d is newer and was already seen: %w",
			i.Node, i.Incarnation, last.Incarnation, errTwin)
	case known && i.Incarnation == last.Incarnation && i.Nonce != last.Nonce:
		return fmt.Errorf("two brokers have the id %v and incarnation %d: %w", i.Node, i.Incarnation, errTwin)
	}
	if i != last {
		k.remember(i) // before anything from this instance is accepted
		k.lastSeen[i.Node] = i
	}
	return nil
}
