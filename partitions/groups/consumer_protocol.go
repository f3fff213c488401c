package groups

import (
	"encoding/binary"
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Classic members of type "consumer" exchange these two structures, which Kafka defines. Integers
// are big-endian. A string has an i16 length, bytes have an i32 length (-1: null), and a list has
// an i32 count. Later versions only append fields.
//
//	subscription  version i16 | topics [string] | user data bytes
//	              | from version 1: owned partitions | from version 2: generation i32
//	assignment    version i16 | partitions | user data bytes
//	partitions    [ topic string | numbers [i32] ]

// maxAssignmentVersion is the newest version of an assignment. All versions have the same fields.
const maxAssignmentVersion = 3

// consumerSubscription is the metadata with which a classic consumer joins.
type consumerSubscription struct {
	version int16
	// topics is sorted, and has no duplicates and no names that a topic cannot have.
	topics []id.Topic
	// owned is what a cooperative consumer keeps reading while it joins. It got these partitions in
	// generation, which is -1 if unknown.
	owned      []id.Partition
	generation int32
}

// decodeSubscription decodes a subscription, and reports whether it is valid. Partitions of topics
// that s does not have are left out.
func decodeSubscription(b []byte, s *catalog.State) (consumerSubscription, bool) {
	r := &consumerReader{rest: b}
	sub := consumerSubscription{version: r.int16(), generation: -1}
	for n := r.int32(); n > 0 && !r.bad; n-- {
		if name := r.topic(); name != "" && len(name) <= catalog.MaxNameBytes {
			sub.topics = append(sub.topics, name)
		}
	}
	slices.Sort(sub.topics)
	sub.topics = slices.Compact(sub.topics)
	r.userData()
	// Some clients announce a version and omit its fields.
	if sub.version >= 1 && len(r.rest) > 0 {
		sub.owned = r.partitions(s)
	}
	if sub.version >= 2 && len(r.rest) > 0 {
		sub.generation = r.int32()
	}
	return sub, !r.bad && sub.version >= 0
}

// decodeAssignment decodes an assignment like decodeSubscription. An empty one has no partitions.
func decodeAssignment(b []byte, s *catalog.State) (partitions []id.Partition, userData []byte, ok bool) {
	if len(b) == 0 {
		return nil, nil, true
	}
	r := &consumerReader{rest: b}
	version := r.int16()
	partitions = r.partitions(s)
	userData = r.userData()
	return partitions, userData, !r.bad && version >= 0
}

// encodeAssignment encodes sorted partitions, without those of topics that s does not have.
func encodeAssignment(version int16, partitions []id.Partition, s *catalog.State) []byte {
	b := binary.BigEndian.AppendUint16(nil, uint16(min(version, maxAssignmentVersion)))
	return binary.BigEndian.AppendUint32(appendPartitions(b, partitions, s), 1<<32-1) // no user data
}

func appendPartitions(b []byte, partitions []id.Partition, s *catalog.State) []byte {
	countAt, count := len(b), uint32(0)
	b = append(b, 0, 0, 0, 0)
	for len(partitions) > 0 {
		n := 1
		for n < len(partitions) && partitions[n].Topic == partitions[0].Topic {
			n++
		}
		if t := s.Topics.At(partitions[0].Topic); t != nil {
			count++
			b = append(binary.BigEndian.AppendUint16(b, uint16(len(t.Name))), t.Name...)
			b = binary.BigEndian.AppendUint32(b, uint32(n))
			for _, p := range partitions[:n] {
				b = binary.BigEndian.AppendUint32(b, uint32(p.Number))
			}
		}
		partitions = partitions[n:]
	}
	binary.BigEndian.PutUint32(b[countAt:], count)
	return b
}

// consumerReader reads the fields above. After the first error it is bad and returns zero values.
type consumerReader struct {
	rest []byte
	bad  bool
}

func (r *consumerReader) take(n int) []byte {
	if n < 0 || n > len(r.rest) {
		r.rest, r.bad = nil, true
		return nil
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

func (r *consumerReader) int16() int16 {
	if b := r.take(2); !r.bad {
		return int16(binary.BigEndian.Uint16(b))
	}
	return 0
}

func (r *consumerReader) int32() int32 {
	if b := r.take(4); !r.bad {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

func (r *consumerReader) topic() id.Topic { return id.Topic(r.take(int(r.int16()))) }

func (r *consumerReader) userData() []byte { return r.take(max(0, int(r.int32()))) }

// partitions returns a sorted list without duplicates.
func (r *consumerReader) partitions(s *catalog.State) []id.Partition {
	var all []id.Partition
	for topics := r.int32(); topics > 0 && !r.bad; topics-- {
		topic, known := s.ByName.Get(r.topic())
		for n := r.int32(); n > 0 && !r.bad; n-- {
			if number := r.int32(); known && number >= 0 {
				all = append(all, id.Partition{Topic: topic, Number: number})
			}
		}
	}
	slices.SortFunc(all, id.Partition.Compare)
	return slices.Compact(all)
}
