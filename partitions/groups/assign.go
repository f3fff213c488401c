package groups

import (
	"cmp"
	"encoding/binary"
	"slices"

	"troupe/partitions/id"
)

// assignInput is the input of an assignor for a heartbeat group. Equal inputs give equal
// assignments.
type assignInput struct {
	topics []topicInfo // ordered by id
	// subscriptions are the members' distinct subscriptions. Each is a sorted list of indices in
	// topics.
	subscriptions [][]int32
	members       []subscriber
}

// topicInfo is a topic whose partitions are to be assigned.
type topicInfo struct {
	id         id.TopicID
	partitions int32
}

// subscriber is one member.
type subscriber struct {
	subscription int            // index in assignInput.subscriptions
	previous     []id.Partition // its previous target
}

// assign returns each member's partitions, sorted. Every assignor gives each partition that has
// subscribers to exactly one of them.
//   - AssignSticky: no member has two partitions more than another that could take one from it,
//     directly or through a chain of members. If all members have the same subscription, no
//     balanced assignment moves fewer partitions.
//   - AssignRange: each topic is split into contiguous ranges, one per subscriber, whose lengths
//     differ by at most one. Topics with the same partition count and subscribers are split alike.
//     The longer ranges go to the first members, which are therefore overloaded if there are many
//     small topics.
//   - AssignRoundRobin: the partitions are assigned in turn. Members with different subscriptions
//     may get uneven shares.
func (d *assignInput) assign(assignor string) [][]id.Partition {
	s := d.newState()
	switch assignor {
	case AssignRange:
		s.assignRange()
	case AssignRoundRobin:
		s.assignRoundRobin()
	default:
		s.assignSticky()
	}
	return s.lists()
}

// topic returns a topic's index in topics.
func (d *assignInput) topic(topic id.TopicID) (int, bool) {
	return slices.BinarySearchFunc(d.topics, topic, func(t topicInfo, topic id.TopicID) int { return cmp.Compare(t.id, topic) })
}

// noMember is the holder of an unassigned partition.
const noMember = -1

// assignState is an assignment in progress. It numbers the partitions of all topics consecutively,
// and members as in the input.
type assignState struct {
	*assignInput
	first  []int32 // of each topic: the number of its partition 0
	holder []int32 // of each partition: its member, or noMember
	// audiences are the distinct sets of subscribers that topics have, each sorted. audience has
	// the index of each topic's set.
	audiences [][]int32
	audience  []int32

	// Only for the sticky assignor: each partition's audience, its previous member, and the
	// partitions that each member holds now, in the order in which it got them.
	audienceOf, before []int32
	held               [][]int32
}

func (d *assignInput) newState() *assignState {
	s := &assignState{assignInput: d, first: make([]int32, len(d.topics))}
	total := int32(0)
	for t, topic := range d.topics {
		s.first[t] = total
		total += topic.partitions
	}
	s.holder = slices.Repeat([]int32{noMember}, int(total))
	s.findAudiences()
	return s
}

// findAudiences computes the audiences. Topics that are in the same subscriptions share one.
func (s *assignState) findAudiences() {
	in := make([][]byte, len(s.topics)) // the numbers of the subscriptions that have a topic
	for n, subscription := range s.subscriptions {
		for _, t := range subscription {
			in[t] = binary.BigEndian.AppendUint32(in[t], uint32(n))
		}
	}
	s.audience = make([]int32, len(s.topics))
	known := map[string]int32{}
	for t, subscriptions := range in {
		a, found := known[string(subscriptions)]
		if !found {
			a = int32(len(s.audiences))
			known[string(subscriptions)] = a
			s.audiences = append(s.audiences, s.subscribers(subscriptions))
		}
		s.audience[t] = a
	}
}

func (s *assignState) subscribers(subscriptions []byte) (members []int32) {
	in := make([]bool, len(s.subscriptions))
	for ; len(subscriptions) > 0; subscriptions = subscriptions[4:] {
		in[binary.BigEndian.Uint32(subscriptions)] = true
	}
	for m, member := range s.members {
		if in[member.subscription] {
			members = append(members, int32(m))
		}
	}
	return members
}

// assignRange is the range assignor.
func (s *assignState) assignRange() {
	for t, topic := range s.topics {
		readers := s.audiences[s.audience[t]]
		if len(readers) == 0 {
			continue
		}
		each, odd := topic.partitions/int32(len(readers)), topic.partitions%int32(len(readers))
		next := s.first[t]
		for i, m := range readers {
			run := each
			if int32(i) < odd {
				run++
			}
			for range run {
				s.holder[next] = m
				next++
			}
		}
	}
}

// assignRoundRobin is the round-robin assignor: each partition goes to the next member that is subscribed to its topic.
func (s *assignState) assignRoundRobin() {
	next := int32(0)
	for t, topic := range s.topics {
		readers := s.audiences[s.audience[t]]
		if len(readers) == 0 {
			continue
		}
		for n := range topic.partitions {
			i, _ := slices.BinarySearch(readers, next)
			m := readers[i%len(readers)]
			s.holder[s.first[t]+n] = m
			next = m + 1
		}
	}
}

// lists returns the partitions of each member.
func (s *assignState) lists() [][]id.Partition {
	count := make([]int, len(s.members))
	for _, m := range s.holder {
		if m != noMember {
			count[m]++
		}
	}
	all := make([][]id.Partition, len(s.members))
	for m, n := range count {
		if n > 0 {
			all[m] = make([]id.Partition, 0, n)
		}
	}
	for t, topic := range s.topics {
		for n := range topic.partitions {
			if m := s.holder[s.first[t]+n]; m != noMember {
				all[m] = append(all[m], id.Partition{Topic: topic.id, Number: n})
			}
		}
	}
	return all
}
