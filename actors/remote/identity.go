package remote

import (
	"errors"
	"fmt"

	"troupe/partitions/id"
)

// Identity identifies one start of a broker.
type Identity struct {
	Cluster id.Cluster
	Node    id.Node
	// Incarnation counts the node's starts, from 1. It is durable before the first message.
	Incarnation uint64
	// Nonce is random for each start. It distinguishes two instances that claim the same
	// incarnation.
	Nonce uint64
	// Epoch is the cluster's epoch. A catalog that lost its majority continues in a later epoch,
	// and brokers of different epochs never communicate.
	Epoch id.Epoch
}

// Reasons for rejecting a handshake.
var (
	errHandshake = errors.New("invalid peer handshake")
	errVersion   = errors.New("incompatible version")
	errCluster   = errors.New("different cluster")
	errEpoch     = errors.New("different catalog epoch")
	errTwin      = errors.New("stale or duplicate broker incarnation")
)

// complete reports whether all required fields are set. Any nonce is valid.
func (i Identity) complete() bool { return i.Cluster != 0 && i.Node != 0 && i.Incarnation != 0 }

// authenticate checks the identity in a peer's hello, on either side of a link, against the peer's
// certificate and what is known about the node.
func (l *Link) authenticate(i Identity, c *secureConn) error {
	if err := c.checkIdentity(i); err != nil {
		return err
	}
	if err := l.options.CheckStart(i.Node, i.Incarnation, i.Nonce); err != nil {
		return fmt.Errorf("%w: %w", err, errTwin)
	}
	if err := l.options.Admit(i); err != nil {
		return fmt.Errorf("%w: %w", errContested, err)
	}
	return l.known.admit(i)
}
