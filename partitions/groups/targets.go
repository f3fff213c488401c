package groups

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// The targets of a heartbeat group's members follow from their subscriptions, the existing topics,
// and their previous targets.

// targets returns the target assignment of each member.
func targets(members []*Member, s *catalog.State) [][]id.Partition {
	// Static members come first, ordered by instance id, because their member ids change when they
	// restart.
	order := make([]int, len(members))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int {
		a, b := members[i], members[j]
		return cmp.Or(strings.Compare(b.Instance, a.Instance), strings.Compare(a.ID, b.ID))
	})
	d := &assignInput{members: make([]subscriber, len(members))}
	subscriptions := subscriptions(members, order, d)
	topics := make([][]id.TopicID, len(subscriptions))
	for n, m := range subscriptions {
		topics[n] = m.subscription(s)
	}
	all := slices.Concat(topics...)
	slices.Sort(all)
	for _, t := range slices.Compact(all) {
		d.topics = append(d.topics, topicInfo{id: t, partitions: int32(len(s.Topics.At(t).Partitions))})
	}
	for _, subscription := range topics {
		indices := make([]int32, len(subscription))
		for i, t := range subscription {
			n, _ := d.topic(t)
			indices[i] = int32(n)
		}
		d.subscriptions = append(d.subscriptions, indices)
	}
	result := make([][]id.Partition, len(members))
	for i, share := range d.assign(assignor(members)) {
		result[order[i]] = share
	}
	return result
}

// subscriptions fills in d.members in the given order, and returns one member for each distinct
// subscription.
func subscriptions(members []*Member, order []int, d *assignInput) (different []*Member) {
	known := map[string]int{}
	for i, m := range order {
		m, n := members[m], 0
		if i > 0 && members[order[i-1]].readsSame(m.Topics, m.Pattern) { // the common case
			n = d.members[i-1].subscription
		} else {
			key, found := fmt.Sprintf("%q%q", m.Pattern, m.Topics), false
			n, found = known[key]
			if !found {
				n = len(different)
				known[key] = n
				different = append(different, m)
			}
		}
		d.members[i] = subscriber{subscription: n, previous: m.Target}
	}
	return different
}

func (m *Member) readsSame(topics []id.Topic, pattern string) bool {
	return m.Pattern == pattern && slices.Equal(m.Topics, topics)
}

// subscription returns the ids of the topics that a member reads, sorted. It skips names of topics
// that do not exist.
func (m *Member) subscription(s *catalog.State) []id.TopicID {
	var topics []id.TopicID
	for _, name := range m.Topics {
		if t, found := s.ByName.Get(name); found {
			topics = append(topics, t)
		}
	}
	if m.Pattern != "" {
		if whole, err := wholeName(m.Pattern); err == nil { // validated when the member sent it
			for name, t := range s.ByName.All() {
				if t >= catalog.FirstUserTopic && whole.MatchString(string(name)) {
					topics = append(topics, t)
				}
			}
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// wholeName compiles a pattern so that it must match an entire name.
func wholeName(pattern string) (*regexp.Regexp, error) {
	return regexp.Compile("^(?:" + pattern + ")$")
}

// Assignor returns the assignor of a heartbeat group.
func (g *Group) Assignor() string { return assignor((&revision{current: g}).members()) }

// assignor returns the assignor that the most members prefer. Ties go to sticky, then to range.
func assignor(members []*Member) string {
	votes := map[string]int{}
	for _, m := range members {
		votes[m.Assignor]++
	}
	best := AssignSticky
	for _, name := range []string{AssignRange, AssignRoundRobin} {
		if votes[name] > votes[best] {
			best = name
		}
	}
	return best
}

// catalogIsStale reports whether members are assigned partitions that this broker does not know
// yet, because an earlier coordinator had a newer catalog state. Topic ids only increase, and
// partitions are only added.
func catalogIsStale(members []Member, s *catalog.State) bool {
	return slices.ContainsFunc(members, func(m Member) bool {
		return slices.ContainsFunc(m.Target, func(p id.Partition) bool {
			t := s.Topics.At(p.Topic)
			return t == nil && p.Topic >= s.NextTopic || t != nil && int(p.Number) >= len(t.Partitions)
		})
	})
}

// topicCount changes whenever topics are created, deleted, undeleted or extended, and at no other time.
type topicCount struct {
	next               id.TopicID
	topics, partitions int
	undeletions        uint64
}

func countTopics(s *catalog.State) topicCount {
	topics, partitions := s.Count()
	return topicCount{s.NextTopic, topics, partitions, s.Undeletions}
}
