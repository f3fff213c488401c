package kafka

import (
	"iter"
	"maps"
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// selection is the set of existing partitions that a request names. Visiting it costs what the
// request names, not what the catalog holds.
type selection struct {
	state *catalog.State
	all   bool                   // the request has a null list
	named map[id.TopicID][]int32 // may repeat a partition
}

func newSelection(state *catalog.State, all bool) selection {
	return selection{state: state, all: all, named: map[id.TopicID][]int32{}}
}

// add selects those partitions of a topic that exist.
func (s selection) add(topic string, numbers []int32) {
	t := s.state.Topic(id.Topic(topic))
	for _, n := range numbers {
		if t != nil && n >= 0 && int(n) < len(t.Partitions) {
			s.named[t.ID] = append(s.named[t.ID], n)
		}
	}
}

// size estimates the number of partitions.
func (s selection) size() (n int) {
	if s.all {
		_, n = s.state.Count()
	}
	for _, numbers := range s.named { // any order: it only counts
		n += len(numbers)
	}
	return n
}

// topics yields each selected topic with its partition numbers, both in ascending order.
func (s selection) topics() iter.Seq2[*catalog.Topic, []int32] {
	ids := maps.Keys(s.named)
	if s.all {
		ids = s.state.Topics.Keys()
	}
	return func(yield func(*catalog.Topic, []int32) bool) {
		for _, topic := range slices.Sorted(ids) {
			t := s.state.Topics.At(topic)
			if !yield(t, s.numbers(t)) {
				return
			}
		}
	}
}

func (s selection) numbers(t *catalog.Topic) []int32 {
	if !s.all {
		return slices.Compact(slices.Sorted(slices.Values(s.named[t.ID])))
	}
	numbers := make([]int32, len(t.Partitions))
	for i := range numbers {
		numbers[i] = int32(i)
	}
	return numbers
}
