package groups

import (
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// TopicsRead returns the topics of s that the group reads, ordered by ID: those in which it has a
// commit, and those that a member subscribes to or is assigned.
func (g *Group) TopicsRead(s *catalog.State) []id.TopicID {
	read := map[id.TopicID]bool{}
	add := func(topic id.TopicID) {
		if !read[topic] && s.Topics.At(topic) != nil {
			read[topic] = true
		}
	}
	for _, c := range g.Commits {
		add(c.Partition.Topic)
	}
	if g.Kind == Streams && len(g.Members) > 0 {
		for _, name := range g.Application.Topology.Inputs() {
			if t := s.Topic(name); t != nil {
				add(t.ID)
			}
		}
	}
	for i := range g.Members {
		m := &g.Members[i]
		// A subscription by pattern has no names, so assignments count too.
		names, assigned := m.Topics, slices.Concat(m.Owned, m.Target)
		if g.Kind == Classic && g.Type == consumerType {
			if subscribed := g.classicTopics(m); subscribed != nil {
				names = subscribed
			}
			assigned, _, _ = decodeAssignment(m.Assignment, s)
		}
		for _, name := range names {
			if t := s.Topic(name); t != nil {
				add(t.ID)
			}
		}
		for _, p := range assigned {
			add(p.Topic)
		}
	}
	return sorted(read)
}

// Consumers returns the members that subscribe to a topic name, whether or not a topic has it.
func (g *Group) Consumers(name id.Topic) []Member {
	if g.Kind == Streams && g.Application.Topology.Reads(name) {
		return slices.Clone(g.Members)
	}
	if g.Kind != Heartbeat && g.Type != consumerType {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(g.Members), func(m Member) bool {
		if m.Pattern == "" || slices.Contains(m.Topics, name) {
			return !m.subscribes(g, name)
		}
		whole, err := wholeName(m.Pattern)
		return err == nil && !whole.MatchString(string(name))
	})
}
