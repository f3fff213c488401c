package groups

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/codec"
)

// A snapshot is all groups, ordered by name:
//
//	+---------+---------+-------------------+--------------------------------------+
//	| version | clock   | number of groups  | groups, as Group.code has them       |
//	| u8 = 1  | varint  | uvarint           |                                      |
//	+---------+---------+-------------------+--------------------------------------+
//
// testdata/snapshot.txt pins the bytes.

const snapshotVersion = 1

// Snapshot encodes all groups. Equal ones have equal bytes.
func (f *Fold) Snapshot() []byte {
	all := make([]*Group, 0, len(f.groups))
	for _, name := range f.names() {
		all = append(all, f.groups[name])
	}
	c := codec.Writer([]byte{snapshotVersion})
	codec.Int(c, &f.clock)
	codec.List(c, &all, func(g **Group) { (*g).code(c) })
	return c.Written()
}

// Restore replaces all groups by a snapshot's. Otherwise it changes nothing, and returns partitions.ErrNewer for a later format,
// partitions.ErrMalformed for what is no snapshot.
func (f *Fold) Restore(snapshot []byte) error {
	if len(snapshot) > 0 && snapshot[0] > snapshotVersion {
		return fmt.Errorf("unsupported group snapshot format %d: this broker reads format %d: %w",
			snapshot[0], snapshotVersion, partitions.ErrNewer)
	}
	if len(snapshot) == 0 || snapshot[0] != snapshotVersion {
		return fmt.Errorf("cannot decode group snapshot of %d bytes: %w", len(snapshot), partitions.ErrMalformed)
	}
	c := codec.Reader(snapshot[1:])
	restored, last := NewFold(), ""
	var all []*Group
	codec.Int(c, &restored.clock)
	codec.List(c, &all, func(g **Group) {
		*g = new(Group)
		(*g).code(c)
		if (*g).Name <= last || (*g).fault() != nil {
			c.Refuse()
		}
		last, restored.groups[(*g).Name] = (*g).Name, *g
		for _, o := range (*g).Commits {
			restored.topics[o.Partition.Topic]++
		}
	})
	if !c.Whole() {
		return fmt.Errorf("cannot decode group snapshot of %d bytes: %w", len(snapshot), partitions.ErrMalformed)
	}
	*f = *restored
	return nil
}
