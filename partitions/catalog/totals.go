package catalog

import "troupe/partitions/id"

// totals sum up the topics of a State, so that nobody has to look at all of them. They follow from the topics: no snapshot holds them.
type totals struct {
	topics, partitions int // that are not the broker's own
	held               map[id.Node]Held
}

// Held is what a node has of the partitions of all topics, the broker's own included.
type Held struct {
	Replicas int // that are assigned to it; those that leave do not count
	Leaders  int // partitions of which it is the preferred leader
}

// Count returns how many topics there are that are not the broker's own, and how many partitions these have together.
func (s *State) Count() (topics, partitions int) { return s.totals.topics, s.totals.partitions }

// Held tells what a node has.
func (s *State) Held(n id.Node) Held { return s.totals.held[n] }

// count adds a topic's numbers, or with sign -1 takes them away.
func (t *totals) count(topic *Topic, sign int) {
	if topic.ID >= FirstUserTopic {
		t.topics += sign
		t.partitions += sign * len(topic.Partitions)
	}
	for _, a := range topic.Partitions {
		for i, r := range a.Replicas {
			h := t.held[r.Node]
			h.Replicas += sign
			if i == 0 {
				h.Leaders += sign
			}
			t.held[r.Node] = h
			if h == (Held{}) {
				delete(t.held, r.Node)
			}
		}
	}
}
