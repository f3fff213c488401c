package groups

import (
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A classic consumer knows its topics by name. If one is deleted and created again, it keeps its positions, skips the new
// records before them, and commits them. So the group rebalances, which makes eager consumers look up their offsets
// again, and the commits that are made until then do not count for the new topic.

// lostTopics has the topics that were deleted while a classic group had them assigned. A new coordinator starts without.
type lostTopics struct {
	epoch int32 // of that assignment; the rest is void in any other
	// next has, for each name, the first topic ID that was unused at the deletion. An undeleted topic's is lower.
	next map[id.Topic]id.TopicID
}

// replaces reports whether a topic, which may be nil, was created in place of one that the group was assigned.
func (l *lostTopics) replaces(g *Group, t *catalog.Topic) bool {
	return t != nil && g != nil && g.Kind == Classic && g.Epoch == l.epoch && l.next[t.Name] != 0 && t.ID >= l.next[t.Name]
}

// followRecreations notes the topics that have gone since an earlier catalog, and rebalances the groups of those that are back.
func (c *Coordinator) followRecreations(before *catalog.State) {
	if before == nil || c.term == 0 || !c.atLevel(catalog.SafeDefaults) {
		return
	}
	created := int(c.topics.NextTopic - before.NextTopic)
	deleted := before.Topics.Len()+created != c.topics.Topics.Len()
	if !deleted && created == 0 {
		return
	}
	for _, name := range sorted(c.groups) {
		g, stored := c.groups[name], c.machine.Group(name)
		if stored == nil || stored.Kind != Classic || stored.Type != consumerType {
			continue
		}
		if deleted {
			c.noteLostTopics(&g.classic.lost, stored, before)
		}
		for topic := range g.classic.lost.next { // any order: the effect is the same
			if len(stored.Members) > 0 && g.classic.lost.replaces(stored, c.topics.Topic(topic)) {
				c.startJoining(g)
			}
		}
	}
}

func (c *Coordinator) noteLostTopics(lost *lostTopics, g *Group, before *catalog.State) {
	for i := range g.Members {
		assigned, _, _ := decodeAssignment(g.Members[i].Assignment, before)
		for _, p := range assigned {
			if c.topics.Topics.At(p.Topic) != nil {
				continue
			}
			if lost.next == nil || lost.epoch != g.Epoch {
				*lost = lostTopics{g.Epoch, map[id.Topic]id.TopicID{}}
			}
			if name := before.Topics.At(p.Topic).Name; lost.next[name] == 0 {
				lost.next[name] = before.NextTopic
			}
		}
	}
}

// dropLostOffsets removes from a member's commit the offsets that are meant for a deleted topic. They succeed even if the new
// topic lacks their partition, because a consumer would retry them instead of rejoining. errs is that of validOffsets.
func (c *Coordinator) dropLostOffsets(g *Group, q *CommitOffsets, k *commit, errs []error) {
	active := c.groups[g.Name]
	if active == nil || active.classic.lost.next == nil {
		return
	}
	lost := func(o Commit) bool { return active.classic.lost.replaces(g, c.topics.Topics.At(o.Partition.Topic)) }
	k.Offsets = slices.DeleteFunc(k.Offsets, lost)
	for i := range errs {
		if lost(q.Offsets[i]) {
			errs[i] = nil
		}
	}
}
