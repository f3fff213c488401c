package client

import (
	"fmt"
	"math"

	"troupe/partitions/id"
)

// A Version is the state of a key in an indexed topic: the offset of the key's last record, or the fact
// that it has none. It also identifies the topic and its cluster, so it matches nothing in a topic that
// was recreated or restored. Versions are comparable, and can be stored as text or JSON.
//
// The zero Version is unknown. It differs from VersionAt(0).
type Version struct {
	known  bool
	offset Offset
	origin keyOrigin
}

// keyOrigin is the partition to which offsets refer. The zero value is any topic.
type keyOrigin struct {
	cluster   id.Cluster
	topic     id.TopicID
	partition int32
	era       uint64
}

// VersionAt returns the version of a key whose last record has the given offset, or that has no record
// if offset is negative. Such a version identifies no topic, so prefer one that the client has returned.
func VersionAt(offset Offset) Version { return keyOrigin{}.at(offset) }

func (o keyOrigin) at(offset Offset) Version { return Version{true, max(offset, NoOffset), o} }

// IsZero reports whether the version is unknown.
func (v Version) IsZero() bool { return !v.known }

// Offset returns the offset of the key's last record, or [NoOffset] if it has none or v is unknown.
func (v Version) Offset() Offset {
	if !v.known {
		return NoOffset
	}
	return v.offset
}

// String returns the offset, "none" or "unknown". To store a version, use [Version.MarshalText].
func (v Version) String() string {
	switch {
	case !v.known:
		return "unknown"
	case v.offset == NoOffset:
		return "none"
	}
	return fmt.Sprintf("%d", int64(v.offset))
}

// MarshalText encodes the version with the identity of its topic. The zero Version is empty.
func (v Version) MarshalText() ([]byte, error) {
	if !v.known {
		return []byte{}, nil
	}
	return fmt.Appendf(nil, "%d@%x.%x.%x.%x", int64(v.offset), uint64(v.origin.cluster), uint64(v.origin.topic),
		v.origin.partition, v.origin.era), nil
}

// UnmarshalText decodes the result of [Version.MarshalText].
func (v *Version) UnmarshalText(text []byte) error {
	var parsed Version
	if len(text) > 0 {
		var offset int64
		var cluster, topic, era uint64
		var partition uint32
		_, _ = fmt.Sscanf(string(text), "%d@%x.%x.%x.%x", &offset, &cluster, &topic, &partition, &era) // the comparison finds any error
		parsed = keyOrigin{id.Cluster(cluster), id.TopicID(topic), int32(partition & math.MaxInt32), era}.at(Offset(offset))
	}
	if canonical, _ := parsed.MarshalText(); string(canonical) != string(text) {
		return fmt.Errorf("client: invalid version %.64q", text)
	}
	*v = parsed
	return nil
}
