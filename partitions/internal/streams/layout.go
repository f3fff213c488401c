package streams

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"troupe/partitions/id"
)

// Problem is what keeps a valid topology from running with the existing topics.
type Problem uint8

// The problems. Of several, a Layout has the first.
const (
	NoProblem Problem = iota
	MissingSources
	TooManyTasks
	WrongPartitions
	MissingInternal
)

// Layout is a topology applied to the existing topics.
type Layout struct {
	Problem Problem
	Detail  string // describes the problem
	// Tasks has the number of tasks of each subtopology, and Partitions the number of partitions that
	// each topic needs. They are nil if there is another problem than MissingInternal.
	Tasks      []int32
	Partitions map[id.Topic]int32
	Missing    []InternalTopic // with their partition counts
}

// Resolve computes the layout of a valid topology. existing returns the number of partitions of a
// topic, or 0 if it does not exist.
func (t *Topology) Resolve(existing func(id.Topic) int32) *Layout {
	var missing []id.Topic
	for i := range t.Subtopologies {
		for _, topic := range t.Subtopologies[i].Sources {
			if existing(topic) == 0 {
				missing = append(missing, topic)
			}
		}
	}
	if len(missing) > 0 {
		return &Layout{Problem: MissingSources, Detail: "source topics are missing: " + summarize(missing)}
	}
	l, total := &Layout{Partitions: t.repartitionCounts(existing, existing)}, int64(0)
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		if err := s.copartition(l.Partitions); err != nil {
			return &Layout{Problem: WrongPartitions, Detail: err.Error()}
		}
		l.Tasks = append(l.Tasks, s.widest(l.Partitions))
		total += int64(l.Tasks[i])
	}
	if total > MaxTasks {
		return &Layout{
			Problem: TooManyTasks,
			Detail:  fmt.Sprintf("the topology has %d tasks with these topics: must be at most %d", total, MaxTasks),
		}
	}
	for _, topic := range t.internalTopics(l) {
		topic.Partitions = l.Partitions[topic.Name]
		switch n := existing(topic.Name); n {
		case topic.Partitions:
		case 0:
			l.Missing, missing = append(l.Missing, topic), append(missing, topic.Name)
		default:
			return &Layout{Problem: WrongPartitions, Detail: t.describeMismatch(l, topic, n)}
		}
	}
	if len(missing) > 0 {
		l.Problem, l.Detail = MissingInternal, "internal topics are missing: "+summarize(missing)
	}
	return l
}

// repartitionCounts returns the partition counts of all inputs, before copartitioning. It leaves out
// repartition topics whose count does not follow from a source.
//
// A repartition topic that exists keeps its count: any is correct, and the classic protocol may have
// chosen another. A new one gets that of its reader's state, or else the largest that is known among its writer's inputs. Waiting
// for all of them would never end in a foreign-key join, whose two subtopologies feed each other.
func (t *Topology) repartitionCounts(sources, repartitions func(id.Topic) int32) map[id.Topic]int32 {
	counts, readers := map[id.Topic]int32{}, map[id.Topic]int{}
	due := make([]bool, len(t.Subtopologies)) // the subtopology has an input whose count has become known
	for i := range t.Subtopologies {
		for _, topic := range t.Subtopologies[i].Sources {
			counts[topic], due[i] = sources(topic), true
		}
		for _, topic := range t.Subtopologies[i].Repartitions {
			readers[topic.Name] = i
			if n := cmp.Or(topic.Partitions, repartitions(topic.Name), t.Subtopologies[i].stateCount(repartitions)); n > 0 {
				counts[topic.Name], due[i] = n, true
			}
		}
	}
	done := make([]bool, len(due))
	for slices.Contains(due, true) {
		for i := range due {
			if !due[i] {
				continue
			}
			due[i], done[i] = false, true
			n := t.Subtopologies[i].widest(counts)
			for _, topic := range t.Subtopologies[i].Sinks {
				if reader, read := readers[topic]; read && counts[topic] == 0 {
					counts[topic], due[reader] = n, !done[reader]
				}
			}
		}
	}
	return counts
}

// stateCount returns the partitions of a subtopology's existing changelog, if it has one input. Its state is of use
// only with that many. Otherwise it returns 0.
func (s *Subtopology) stateCount(existing func(id.Topic) int32) int32 {
	if len(s.Sources)+len(s.Repartitions) > 1 || len(s.Changelogs) == 0 {
		return 0
	}
	return existing(s.Changelogs[0].Name)
}

// widest returns the largest partition count among the subtopology's inputs.
func (s *Subtopology) widest(counts map[id.Topic]int32) (n int32) {
	for _, topic := range s.Inputs() {
		n = max(n, counts[topic])
	}
	return n
}

// copartition gives the topics of each copartitioned set the same count. Only repartition topics without
// a count of their own can change. If a set has no others, it gets the largest count.
func (s *Subtopology) copartition(counts map[id.Topic]int32) error {
	flexible := map[id.Topic]bool{}
	for _, topic := range s.Repartitions {
		flexible[topic.Name] = topic.Partitions == 0
	}
	for _, set := range s.Copartitions {
		var fixed id.Topic
		var n int32
		for _, topic := range set {
			switch {
			case flexible[topic]:
				n = max(n, counts[topic])
			case fixed == "":
				fixed = topic
			case counts[topic] != counts[fixed]:
				return fmt.Errorf("topics %q and %q must have the same number of partitions, but have %d and %d",
					fixed, topic, counts[fixed], counts[topic])
			}
		}
		if fixed != "" {
			n = counts[fixed]
		}
		for _, topic := range set {
			counts[topic], flexible[topic] = n, flexible[topic] && fixed == ""
		}
	}
	return nil
}

// internalTopics lists each internal topic once, and adds the counts of changelogs to l. An input that
// also serves as a changelog is not one of them.
func (t *Topology) internalTopics(l *Layout) (all []InternalTopic) {
	changelogs := map[id.Topic]bool{}
	for i := range t.Subtopologies {
		all = append(all, t.Subtopologies[i].Repartitions...)
		for _, topic := range t.Subtopologies[i].Changelogs {
			if l.Partitions[topic.Name] == 0 {
				all, changelogs[topic.Name] = append(all, topic), true
			}
			if changelogs[topic.Name] {
				l.Partitions[topic.Name] = max(l.Partitions[topic.Name], l.Tasks[i])
			}
		}
	}
	return all
}

// describeMismatch describes an internal topic that has n partitions instead of its own count. For a changelog
// it names the input too, which may be the one that was deleted and created again.
func (t *Topology) describeMismatch(l *Layout, topic InternalTopic, n int32) string {
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		if !slices.ContainsFunc(s.Changelogs, func(c InternalTopic) bool { return c.Name == topic.Name }) {
			continue
		}
		for _, input := range s.Inputs() {
			if l.Partitions[input] == topic.Partitions {
				return fmt.Sprintf("input %q and its changelog %q must have the same number of partitions, but have "+
					"%d and %d", input, topic.Name, topic.Partitions, n)
			}
		}
	}
	return fmt.Sprintf("internal topic %q has %d partitions, but the topology needs %d", topic.Name, n, topic.Partitions)
}

// summarize names the first few topics, in order.
func summarize(topics []id.Topic) string {
	const shown = 3
	slices.Sort(topics)
	var names []string
	for _, topic := range topics[:min(len(topics), shown)] {
		names = append(names, string(topic))
	}
	if more := len(topics) - shown; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}
