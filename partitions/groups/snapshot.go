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
// testdata/snapshot.txt pins the bytes. While a transaction is open, the version is 2 and the open
// transactions follow: see pending_codec.go. With a share group the version is 3, and a byte after the
// groups is 1 if open transactions follow, and otherwise 0. With copied offsets the version is 4, which
// is version 3 followed by the bytes of codeCopies. If a consumer has a rack, the version is 5, which is
// version 4 followed by the racks of each group: see rack_codec.go. With a streams group the version is
// 6, which is laid out as version 5: see streams_codec.go. With a subscription or a kept horizon the
// version is 7, which is version 6 followed by the bytes of codeSubscriptions. With a member that is away
// the version is 8, which is version 7 followed by the bytes of codeAway for each group. With what remains of a
// deleted group the version is 9, which is version 8 followed by the bytes of codeFormer.

const (
	plainSnapshotVersion   = 1
	pendingSnapshotVersion = 2
	shareSnapshotVersion   = 3
	copiesSnapshotVersion  = 4
	racksSnapshotVersion   = 5
	streamsSnapshotVersion = 6
	sinceSnapshotVersion   = 7
	awaySnapshotVersion    = 8
	snapshotVersion        = 9
)

// snapshotVersion returns the oldest version that can hold the groups.
func (f *StateMachine) snapshotVersion() byte {
	if len(f.former) > 0 {
		return snapshotVersion
	}
	for _, g := range f.groups { // any order: one is enough
		if hasAway(g.Members) {
			return awaySnapshotVersion
		}
	}
	if len(f.subscriptions) > 0 || len(f.horizons) > 0 {
		return sinceSnapshotVersion
	}
	for _, g := range f.groups { // any order: one is enough
		if g.Kind == Streams {
			return streamsSnapshotVersion
		}
	}
	for _, g := range f.groups { // any order: one is enough
		if hasRacks(g.Kind, g.Members) {
			return racksSnapshotVersion
		}
	}
	if len(f.copies) > 0 {
		return copiesSnapshotVersion
	}
	for _, g := range f.groups { // any order: one is enough
		if g.Kind == Share {
			return shareSnapshotVersion
		}
	}
	if len(f.pending.transactions) > 0 {
		return pendingSnapshotVersion
	}
	return plainSnapshotVersion
}

// Snapshot encodes all groups. Equal states give equal bytes.
func (f *StateMachine) Snapshot() []byte {
	all := make([]*Group, 0, len(f.groups))
	for _, name := range f.names() {
		all = append(all, f.groups[name])
	}
	version, open := f.snapshotVersion(), len(f.pending.transactions) > 0
	c := codec.Writer([]byte{version})
	codec.Int(c, &f.clock)
	codec.List(c, &all, func(g **Group) { (*g).code(c) })
	if version >= shareSnapshotVersion {
		c.Bool(&open)
	}
	if open {
		f.writePending(c)
	}
	if version >= copiesSnapshotVersion {
		f.codeCopies(c, all)
	}
	for i := 0; version >= racksSnapshotVersion && i < len(all); i++ {
		codeConsumerRacks(c, all[i].Kind, all[i].Members)
	}
	if version >= sinceSnapshotVersion {
		f.codeSubscriptions(c, all)
	}
	for i := 0; version >= awaySnapshotVersion && i < len(all); i++ {
		codeAway(c, all[i].Members)
	}
	if version >= snapshotVersion {
		f.codeFormer(c)
	}
	return c.Written()
}

// Restore replaces all groups with those of a snapshot. On an error it changes nothing. It returns
// partitions.ErrNewer for a later format, and partitions.ErrMalformed for invalid bytes.
func (f *StateMachine) Restore(snapshot []byte) error {
	if len(snapshot) > 0 && snapshot[0] > snapshotVersion {
		return fmt.Errorf("unsupported group snapshot format %d: this broker reads format %d: %w",
			snapshot[0], snapshotVersion, partitions.ErrNewer)
	}
	if len(snapshot) == 0 || snapshot[0] < plainSnapshotVersion {
		return fmt.Errorf("cannot decode group snapshot of %d bytes: %w", len(snapshot), partitions.ErrMalformed)
	}
	c := codec.Reader(snapshot[1:])
	restored, last := NewStateMachine(), ""
	var all []*Group
	codec.Int(c, &restored.clock)
	codec.List(c, &all, func(g **Group) {
		*g = new(Group)
		(*g).code(c)
		if (*g).Name <= last || (*g).validate() != nil {
			c.Refuse()
		}
		last, restored.groups[(*g).Name] = (*g).Name, *g
		for _, o := range (*g).Commits {
			restored.topics[o.Partition.Topic]++
		}
	})
	open := snapshot[0] == pendingSnapshotVersion
	if snapshot[0] >= shareSnapshotVersion {
		c.Bool(&open)
	}
	if open {
		restored.readPending(c)
	}
	if snapshot[0] >= copiesSnapshotVersion {
		restored.codeCopies(c, all)
	}
	for i := 0; snapshot[0] >= racksSnapshotVersion && i < len(all); i++ {
		codeConsumerRacks(c, all[i].Kind, all[i].Members)
	}
	if snapshot[0] >= sinceSnapshotVersion {
		restored.codeSubscriptions(c, all)
	}
	for i := 0; snapshot[0] >= awaySnapshotVersion && i < len(all); i++ {
		codeAway(c, all[i].Members)
	}
	if snapshot[0] >= snapshotVersion {
		restored.codeFormer(c)
	}
	if !c.Whole() || restored.snapshotVersion() != snapshot[0] {
		return fmt.Errorf("cannot decode group snapshot of %d bytes: %w", len(snapshot), partitions.ErrMalformed)
	}
	*f = *restored
	return nil
}
