package tier

import (
	"cmp"
	"fmt"
	"strings"

	"troupe/partitions/id"
)

// Name identifies the objects of one upload within a partition: a manifest, and usually a segment.
// A term has one leader, which counts its attempts, so no name is used twice. Committed names
// ascend.
type Name struct {
	Term    id.Term
	Attempt uint64 // from 1, within the range of its owner
}

// ownerAttempts is the size of each owner's range of attempts. A restored cluster repeats the terms of
// the original, so the ranges keep their keys apart.
const ownerAttempts = 1_000_000_000

// NewName returns the name of a leader's nth attempt. owner is Claim.Owner, or 0 below feature level 16.
func NewName(owner uint64, term id.Term, n uint64) Name {
	return Name{Term: term, Attempt: owner*ownerAttempts + n}
}

// Owner returns the owner of the bucket that has used the name.
func (n Name) Owner() uint64 { return n.Attempt / ownerAttempts }

// After reports whether n was used later than another name. Unlike Compare, it also orders the names of
// different copies of a cluster.
func (n Name) After(other Name) bool { return n.order(other) > 0 }

func (n Name) order(other Name) int {
	return cmp.Or(cmp.Compare(n.Owner(), other.Owner()), n.Compare(other))
}

// Compare orders names by term and then by attempt.
func (n Name) Compare(other Name) int {
	return cmp.Or(cmp.Compare(n.Term, other.Term), cmp.Compare(n.Attempt, other.Attempt))
}

// Keys are relative to the bucket's URL:
//
//	CLUSTER/TOPIC-ID/PARTITION/TERM-ATTEMPT.manifest
//	CLUSTER/TOPIC-ID/PARTITION/TERM-ATTEMPT.segment
const (
	nameFormat     = "%010d-%010d"
	manifestSuffix = ".manifest"
	segmentSuffix  = ".segment"
)

// TopicPrefix returns the prefix of the keys of a topic's objects.
func TopicPrefix(c id.Cluster, t id.TopicID) string { return fmt.Sprintf("%v/%v/", c, t) }

// Location is the place of one partition's objects.
type Location struct {
	Bucket    string // s3://BUCKET/PREFIX
	Cluster   id.Cluster
	Partition id.Partition
}

// Prefix returns the prefix of the partition's keys.
func (l Location) Prefix() string {
	return fmt.Sprintf("%s%d/", TopicPrefix(l.Cluster, l.Partition.Topic), l.Partition.Number)
}

// ManifestKey returns the key of an upload's manifest.
func (l Location) ManifestKey(n Name) string { return l.key(n, manifestSuffix) }

// SegmentKey returns the key of an upload's segment.
func (l Location) SegmentKey(n Name) string { return l.key(n, segmentSuffix) }

func (l Location) key(n Name, suffix string) string {
	return l.Prefix() + fmt.Sprintf(nameFormat, n.Term, n.Attempt) + suffix
}

// ParseKey returns the name in a key, and whether the object is a manifest. ok is false if the
// partition cannot have written that key.
func (l Location) ParseKey(key string) (n Name, manifest, ok bool) {
	if _, err := fmt.Sscanf(strings.TrimPrefix(key, l.Prefix()), "%d-%d", &n.Term, &n.Attempt); err != nil {
		return Name{}, false, false
	}
	manifest = key == l.ManifestKey(n)
	return n, manifest, manifest || key == l.SegmentKey(n)
}

// URL returns the address of an object, for messages.
func (l Location) URL(key string) string { return strings.TrimSuffix(l.Bucket, "/") + "/" + key }
