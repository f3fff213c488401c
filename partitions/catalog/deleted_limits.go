package catalog

import (
	"cmp"
	"slices"

	"troupe/partitions/id"
)

// From feature level SafeDeletion on, a deletion purges nothing when it is applied, because a topic
// costs no more deleted than live. Two rules bound the deleted topics:
//
//   - A command that adds topics or partitions purges what exceeds the cluster's limits.
//   - The catalog's leader, which knows the empty topics, proposes to purge SurplusDeleted.

// keptGenerations is how many generations do not count toward the limits of deleted topics. A
// generation is a set of topics that were all live at one moment. The second one is for the topics
// that took the names after an accident.
const keptGenerations = 2

// SurplusDeleted returns those of the given topics that exceed MaxDeletedTopics or
// MaxDeletedPartitions. The last one and the largest generations do not count. all must be in the
// order of deletion.
func SurplusDeleted(all []*DeletedTopic) []*DeletedTopic {
	counted := slices.Clone(all[:max(len(all)-1, 0)])
	for range keptGenerations {
		at := largestGeneration(counted)
		counted = slices.DeleteFunc(counted, func(d *DeletedTopic) bool { return d.Topic.ID <= at && at <= d.lastPeer() })
	}
	return beyond(counted, MaxDeletedTopics, MaxDeletedPartitions)
}

// lastPeer returns the highest ID that was allocated while the topic was live.
func (d *DeletedTopic) lastPeer() id.TopicID { return max(d.Topic.ID, d.newestTopic) }

// largestGeneration returns the ID at whose allocation the most of these topics were live, weighted
// by their share of the limits. Among equals it returns the latest.
func largestGeneration(all []*DeletedTopic) (best id.TopicID) {
	type change struct {
		at     id.TopicID
		weight int
	}
	changes := make([]change, 0, 2*len(all))
	for _, d := range all {
		weight := max(len(d.Topic.Partitions), MaxDeletedPartitions/MaxDeletedTopics)
		changes = append(changes, change{d.Topic.ID, weight}, change{d.lastPeer() + 1, -weight})
	}
	slices.SortFunc(changes, func(a, b change) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.weight, b.weight))
	})
	live, peak := 0, 0
	for _, c := range changes {
		if live += c.weight; live >= peak {
			best, peak = c.at, live
		}
	}
	return best
}

// fitDeleted purges the deleted topics for which the live ones leave no room in the cluster's limits.
func (s *State) fitDeleted() {
	topics, partitions, kept := MaxTopics-s.totals.topics, MaxPartitionsInAll-s.totals.partitions, 0
	for d := range s.Deleted.Values() {
		kept += len(d.Topic.Partitions)
	}
	if s.Deleted.Len() <= topics && kept <= partitions {
		return
	}
	for _, d := range beyond(s.DeletedTopics(), topics, partitions) {
		s.purgeDeleted(d, "live and deleted topics together exceed the cluster's limits")
	}
}

// beyond returns the topics to purge, so that the others are within two limits.
func beyond(all []*DeletedTopic, topics, partitions int) []*DeletedTopic {
	size := func(d *DeletedTopic) int64 { return int64(len(d.Topic.Partitions)) }
	excess := -int64(partitions)
	for _, d := range all {
		excess += size(d)
	}
	chosen, gone := ChoosePurges(all, size, excess), map[*DeletedTopic]bool{}
	for _, d := range chosen {
		gone[d] = true
	}
	rest := slices.DeleteFunc(slices.Clone(all), func(d *DeletedTopic) bool { return gone[d] })
	return append(chosen, ChoosePurges(rest, func(*DeletedTopic) int64 { return 1 }, int64(len(rest)-topics))...)
}

// ChoosePurges returns topics whose sizes add up to at least need, or none if all of them together
// fall short. It repeatedly takes the oldest topic of the user with the most left, and then
// spares those that the others have made unnecessary. all must be in the order of deletion.
func ChoosePurges(all []*DeletedTopic, size func(*DeletedTopic) int64, need int64) []*DeletedTopic {
	type candidate struct {
		topic *DeletedTopic
		size  int64
		held  int64 // by its user, in this topic and the later ones
	}
	candidates, held := make([]candidate, len(all)), map[string]int64{}
	for i, d := range slices.Backward(all) {
		held[d.By] += size(d)
		candidates[i] = candidate{d, size(d), held[d.By]}
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(b.held, a.held) })
	taken := 0
	for ; need > 0; taken++ {
		if taken == len(candidates) {
			return nil
		}
		need -= candidates[taken].size
	}
	candidates = candidates[:taken]
	slices.Reverse(candidates) // of equal ones, spare the last
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.size, b.size) })
	var chosen []*DeletedTopic
	for _, c := range candidates {
		if need+c.size <= 0 {
			need += c.size
		} else {
			chosen = append(chosen, c.topic)
		}
	}
	return chosen
}
