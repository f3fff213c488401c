package format

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// The identity file of a data directory, little endian:
//
//	 0       4        8         9       10         16     24        32            40      48
//	+-------+--------+---------+-------+----------+------+---------+-------------+-------+
//	| magic | crc32c | version | flags | zero × 6 | node | cluster | incarnation | epoch |
//	+-------+--------+---------+-------+----------+------+---------+-------------+-------+
//	        |        |<------------------- covered by the checksum --------------------|
//
// Version 1 has no flags and no epoch. It is used while the epoch is 0, so that programs that know
// only version 1 are locked out only after a catalog recovery. Version 2 has an epoch above 0. Flag
// 1 means that the recovery into that epoch is unfinished.
//
// Version 3 is written only while the commit journal may hold records, so that programs that would
// ignore the journal reject the directory. Its epoch may be 0, and is followed by the journal's id
// and generation, 8 bytes each.
const (
	identityVersionJournal = 3
	identityJournalBytes   = 64
	identityVersion        = 1
	identityVersionEpoch   = 2
	identityBytes          = 40
	identityEpochBytes     = 48
	identityRecovering     = 1
)

var identityMagic = [4]byte{0xF5, 'T', 'R', 'I'}

// Identity identifies the node and the cluster that a data directory belongs to.
type Identity struct {
	Node    id.Node
	Cluster id.Cluster // 0: none yet
	// Incarnation is 1 at the first opening, and higher at each later one (see Reserve).
	// It distinguishes a broker from a stale copy of its directory.
	Incarnation uint64
	// Epoch is the cluster's epoch, which determines the catalog that the broker follows. It never
	// decreases.
	Epoch id.Epoch
	// Recovering is set while the catalog's log for Epoch, which is above 0, is being built. No
	// broker may run on the directory until it is complete.
	Recovering bool
	// Journal names the commit journal that must be replayed. Directory.Identity leaves it zero.
	Journal JournalState
}

// AppendTo appends the bytes of an identity file to dst and returns the result.
func (i Identity) AppendTo(dst []byte) []byte {
	le := binary.LittleEndian
	at := len(dst)
	version, flags := byte(identityVersion), byte(0)
	if i.Epoch != 0 {
		version = identityVersionEpoch
	}
	if i.Journal.ID != 0 {
		version = identityVersionJournal
	}
	if i.Recovering {
		flags = identityRecovering
	}
	dst = append(dst, identityMagic[:]...)
	dst = append(dst, 0, 0, 0, 0, version, flags, 0, 0, 0, 0, 0, 0)
	dst = le.AppendUint64(dst, uint64(i.Node))
	dst = le.AppendUint64(dst, uint64(i.Cluster))
	dst = le.AppendUint64(dst, i.Incarnation)
	if version >= identityVersionEpoch {
		dst = le.AppendUint64(dst, uint64(i.Epoch))
	}
	if version == identityVersionJournal {
		dst = le.AppendUint64(le.AppendUint64(dst, i.Journal.ID), i.Journal.Generation)
	}
	le.PutUint32(dst[at+4:], Checksum(0, dst[at+8:]))
	return dst
}

// ParseIdentity reads an identity file. Its errors unwrap to partitions.ErrDamaged or partitions.ErrNewer.
func ParseIdentity(b []byte) (Identity, error) {
	le := binary.LittleEndian
	if len(b) < identityBytes || [4]byte(b) != identityMagic || le.Uint32(b[4:]) != Checksum(0, b[8:]) {
		return Identity{}, fmt.Errorf("checksum mismatch: %w", partitions.ErrDamaged)
	}
	i := Identity{
		Node:        id.Node(le.Uint64(b[16:])),
		Cluster:     id.Cluster(le.Uint64(b[24:])),
		Incarnation: le.Uint64(b[32:]),
	}
	journal := b[8] == identityVersionJournal && len(b) == identityJournalBytes
	if journal {
		i.Journal = JournalState{ID: le.Uint64(b[identityEpochBytes:]), Generation: le.Uint64(b[identityEpochBytes+8:])}
	}
	if journal || b[8] == identityVersionEpoch && len(b) == identityEpochBytes {
		i.Epoch, i.Recovering = id.Epoch(le.Uint64(b[identityBytes:])), b[9] == identityRecovering
	}
	if string(i.AppendTo(nil)) != string(b) { // each identity has exactly one encoding
		return Identity{}, fmt.Errorf("unsupported version %d or flags %#x: %w", b[8], b[9], partitions.ErrNewer)
	}
	return i, nil
}
