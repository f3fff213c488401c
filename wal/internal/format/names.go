package format

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"troupe/partitions/id"
)

// The names in a data directory. [troupe/wal/directory.Directory] draws the whole tree.
const (
	LockName     = "lock"
	IdentityName = "identity"
	RegisterName = "register"
	ReplicasName = "replicas"
	AsideName    = "aside"
	SpareName    = "spare"
)

// The names in a replica's directory. A prefix is followed by an index in 20 digits.
const (
	HardStateName    = "hardstate"
	ManifestName     = "manifest"
	CheckpointPrefix = "checkpoint-"
	BasePrefix       = "base-"
	SnapshotPrefix   = "snapshot-"
	AbortedPrefix    = "aborted-"
)

// DefaultSegmentBytes is the largest size at which a log starts a new segment by default.
const DefaultSegmentBytes = 2 << 20

// CatalogTopic is the catalog's topic id in every cluster. Its log holds the credentials derived
// from passwords, so only the owner may read its files.
const CatalogTopic id.TopicID = 1

// ReplicaName returns the name of a replica's directory.
func ReplicaName(p id.Partition, r id.Replica) string {
	return fmt.Sprintf("t%d-p%d-r%d", uint64(p.Topic), p.Number, uint64(r))
}

// ParseReplicaName is the inverse of ReplicaName.
func ParseReplicaName(name string) (p id.Partition, r id.Replica, ok bool) {
	var topic, replica uint64
	if _, err := fmt.Sscanf(name, "t%d-p%d-r%d", &topic, &p.Number, &replica); err != nil {
		return id.Partition{}, 0, false
	}
	p.Topic, r = id.TopicID(topic), id.Replica(replica)
	return p, r, name == ReplicaName(p, r)
}

// SegmentName returns tidwall's name for the segment that starts at first.
func SegmentName(first id.Index) string { return fmt.Sprintf("%020d", uint64(first)) }

// SegmentNames returns the first indices of the segment files among names, ascending.
func SegmentNames(names []string) []id.Index {
	var firsts []id.Index
	for _, name := range names {
		if len(name) != 20 {
			continue
		}
		if first, err := strconv.ParseUint(name, 10, 64); err == nil && first > 0 {
			firsts = append(firsts, id.Index(first))
		}
	}
	slices.Sort(firsts)
	return firsts
}

// CheckpointName returns the name of the checkpoint file at an index.
func CheckpointName(index id.Index) string { return CheckpointPrefix + SegmentName(index) }

// BaseName returns the name of the base checkpoint file at an index.
func BaseName(index id.Index) string { return BasePrefix + SegmentName(index) }

// SnapshotName returns the name of the file of a snapshot that is being installed.
func SnapshotName(index id.Index) string { return SnapshotPrefix + SegmentName(index) }

// AbortedName returns the name of a file of aborted ranges.
func AbortedName(index id.Index) string { return AbortedPrefix + SegmentName(index) }

// IndicesOf returns the indices in the file names that have the given prefix, ascending.
func IndicesOf(names []string, prefix string) []id.Index {
	var all []id.Index
	for _, name := range names {
		digits, ok := strings.CutPrefix(name, prefix)
		if index, err := strconv.ParseUint(digits, 10, 64); ok && err == nil && len(digits) == 20 {
			all = append(all, id.Index(index))
		}
	}
	slices.Sort(all)
	return all
}
