package remote

import (
	"fmt"
	"sync"

	"troupe/partitions/id"
)

// mostKnownPeers bounds the nodes that are remembered: without TLS, whoever reaches the port invents nodes.
const mostKnownPeers = 4096

// knownPeers remembers in which life each node was met last, on either side of a link, also before this broker's own start.
//
// Invariant: the life of a node that is remembered never goes back, and has one nonce.
type knownPeers struct {
	self     Identity
	remember func(Identity) // makes a life durable

	mu  sync.Mutex
	met map[id.Node]Identity
}

// admit checks what a peer says of itself, and remembers it. It returns errCluster, errEpoch, errTwin or errMet.
func (k *knownPeers) admit(i Identity) error {
	if i.Cluster != k.self.Cluster {
		return fmt.Errorf("broker %v belongs to cluster %v, but this broker belongs to cluster %v: %w",
			i.Node, i.Cluster, k.self.Cluster, errCluster)
	}
	if i == k.self { // it still looks for an earlier broker at an address that is its own by now
		return fmt.Errorf("this broker connected to itself: %w", errMet)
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
	last, known := k.met[i.Node]
	switch {
	case !known && len(k.met) >= mostKnownPeers:
		return fmt.Errorf("cannot accept broker %v: the limit of %d known peers is reached: %w",
			i.Node, mostKnownPeers, errCrowd)
	case known && i.Incarnation < last.Incarnation:
		return fmt.Errorf("broker %v connected as incarnation %d, but incarnation %d is newer and was already seen: %w",
			i.Node, i.Incarnation, last.Incarnation, errTwin)
	case known && i.Incarnation == last.Incarnation && i.Nonce != last.Nonce:
		return fmt.Errorf("two brokers have the id %v and incarnation %d: %w", i.Node, i.Incarnation, errTwin)
	}
	if i != last {
		k.remember(i) // before anything of this life is believed
		k.met[i.Node] = i
	}
	return nil
}
