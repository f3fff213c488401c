package remote

import (
	"encoding/binary"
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

// A hello is the first thing that each side of a link sends, as stream metadata. Big endian:
//
//	 0       4         5          8         16     24            32      40      48
//	+-------+---------+----------+---------+------+-------------+-------+-------+
//	| magic | version | zero × 3 | cluster | node | incarnation | nonce | epoch |
//	+-------+---------+----------+---------+------+-------------+-------+-------+
//
// magic is F5 'T' 'R' 'L'. The magic and the version keep their positions in all future versions,
// so that a newer broker is not mistaken for another program. Version 1 has no epoch. It is used
// while the epoch is 0, so that brokers that know only version 1 are locked out only after a
// catalog recovery.
const (
	helloVersion      = 1
	helloVersionEpoch = 2
	helloBytes        = 40
	helloEpochBytes   = 48
)

var helloMagic = [4]byte{0xF5, 'T', 'R', 'L'}

// appendHello appends the hello of a broker to dst.
func appendHello(dst []byte, i Identity) []byte {
	be := binary.BigEndian
	dst = append(dst, helloMagic[:]...)
	version := byte(helloVersion)
	if i.Epoch != 0 {
		version = helloVersionEpoch
	}
	dst = append(dst, version, 0, 0, 0)
	dst = be.AppendUint64(dst, uint64(i.Cluster))
	dst = be.AppendUint64(dst, uint64(i.Node))
	dst = be.AppendUint64(dst, i.Incarnation)
	dst = be.AppendUint64(dst, i.Nonce)
	if i.Epoch != 0 {
		dst = be.AppendUint64(dst, uint64(i.Epoch))
	}
	return dst
}

// parseHello decodes a hello. It returns errHandshake if b is malformed, and errVersion for an
// unknown version.
func parseHello(b []byte) (Identity, error) {
	be := binary.BigEndian
	if len(b) <= 4 || [4]byte(b) != helloMagic {
		return Identity{}, fmt.Errorf("the remote process is not a Troupe broker: %w", errHandshake)
	}
	length := helloBytes
	switch b[4] {
	case helloVersion:
	case helloVersionEpoch:
		length = helloEpochBytes
	default:
		return Identity{}, fmt.Errorf("the peer uses peer protocol version %d, but this broker only supports up to "+
			"version %d: %w", b[4], helloVersionEpoch, errVersion)
	}
	if len(b) != length || [3]byte(b[5:]) != [3]byte{} {
		return Identity{}, fmt.Errorf("the peer's handshake is malformed: %w", errHandshake)
	}
	i := Identity{
		Cluster: id.Cluster(be.Uint64(b[8:])), Node: id.Node(be.Uint64(b[16:])),
		Incarnation: be.Uint64(b[24:]), Nonce: be.Uint64(b[32:]),
	}
	if length == helloEpochBytes {
		i.Epoch = id.Epoch(be.Uint64(b[helloBytes:]))
		if i.Epoch == 0 {
			return Identity{}, fmt.Errorf("the peer's handshake has no catalog epoch: %w", errHandshake)
		}
	}
	if !i.complete() {
		return Identity{}, fmt.Errorf("the peer's handshake lacks its cluster id, broker id or incarnation: %w",
			errHandshake)
	}
	return i, nil
}

// complete reports whether all required fields are set. Any nonce is valid.
func (i Identity) complete() bool { return i.Cluster != 0 && i.Node != 0 && i.Incarnation != 0 }
