package streams

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/id"
)

type counts = map[id.Topic]int32

func names(all ...id.Topic) []id.Topic { return all }

func internal(all ...id.Topic) (topics []InternalTopic) {
	for _, name := range all {
		topics = append(topics, InternalTopic{Name: name})
	}
	return topics
}

func topologyOf(all ...Subtopology) *Topology {
	for i := range all {
		all[i].ID = fmt.Sprint(i)
	}
	return &Topology{Subtopologies: all}
}

func wordCount() *Topology {
	return topologyOf(
		Subtopology{Sources: names("lines"), Sinks: names("words")},
		Subtopology{Repartitions: internal("words"), Changelogs: internal("counts")})
}

// join repartitions topic a, and joins it with b.
func join(fixed int32) *Topology {
	return topologyOf(
		Subtopology{Sources: names("a"), Sinks: names("r")},
		Subtopology{
			Sources: names("b"), Repartitions: []InternalTopic{{Name: "r", Partitions: fixed}},
			Copartitions: [][]id.Topic{{"b", "r"}},
		})
}

func TestResolve(t *testing.T) {
	foreignKey := topologyOf(
		Subtopology{
			Sources: names("left"), Repartitions: internal("response"), Sinks: names("subscription"),
			Copartitions: [][]id.Topic{{"left", "response"}},
		},
		Subtopology{
			Sources: names("right"), Repartitions: internal("subscription"), Sinks: names("response"),
			Changelogs: internal("store"), Copartitions: [][]id.Topic{{"right", "subscription"}},
		})
	bothRepartitioned := topologyOf(
		Subtopology{Repartitions: internal("ra", "rb"), Copartitions: [][]id.Topic{{"ra", "rb"}}},
		Subtopology{Sources: names("a"), Sinks: names("ra")}, Subtopology{Sources: names("b"), Sinks: names("rb")})
	table := topologyOf(Subtopology{Sources: names("a", "b"), Changelogs: internal("a", "store")})
	for name, c := range map[string]struct {
		topology *Topology
		existing counts
		problem  Problem
		detail   string
		tasks    []int32
		missing  counts
	}{
		"ready":      {wordCount(), counts{"lines": 3, "words": 3, "counts": 3}, NoProblem, "", []int32{3, 3}, nil},
		"new":        {wordCount(), counts{"lines": 3}, MissingInternal, "counts, words", []int32{3, 3}, counts{"words": 3, "counts": 3}},
		"no source":  {wordCount(), nil, MissingSources, "lines", nil, nil},
		"grown":      {wordCount(), counts{"lines": 4, "words": 3, "counts": 3}, NoProblem, "", []int32{4, 3}, nil},
		"returns":    {wordCount(), counts{"lines": 4, "counts": 3}, MissingInternal, "words", []int32{4, 3}, counts{"words": 3}},
		"too narrow": {wordCount(), counts{"lines": 3, "words": 3, "counts": 1}, WrongPartitions, `input "words" and its changelog "counts" must have the same number of partitions, but have 3 and 1`, nil, nil},
		"grown join": {join(0), counts{"a": 8, "b": 3, "r": 2}, WrongPartitions, `"r" has 2 partitions, but the topology needs 3`, nil, nil},
		"too large":  {wordCount(), counts{"lines": MaxTasks/2 + 1}, TooManyTasks, "50002 tasks", nil, nil},
		"join":       {join(0), counts{"a": 8, "b": 2}, MissingInternal, "r", []int32{8, 2}, counts{"r": 2}},
		"fixed":      {join(3), counts{"a": 8, "b": 2}, WrongPartitions, `"b" and "r" must have the same`, nil, nil},
		"loop":       {foreignKey, counts{"left": 2, "right": 5}, MissingInternal, "store", []int32{2, 5}, counts{"response": 2, "subscription": 5, "store": 5}},
		"no sources": {bothRepartitioned, counts{"a": 2, "b": 4}, MissingInternal, "ra, rb", []int32{4, 2, 4}, counts{"ra": 4, "rb": 4}},
		"table":      {table, counts{"a": 2, "b": 4}, MissingInternal, "store", []int32{4}, counts{"store": 4}},
		"many":       {topologyOf(Subtopology{Sources: names("e", "d", "c", "b", "a")}), nil, MissingSources, "a, b, c and 2 more", nil, nil},
	} {
		if err := c.topology.Validate(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		l := c.topology.Resolve(func(topic id.Topic) int32 { return c.existing[topic] })
		var missing counts
		for _, topic := range l.Missing {
			if missing == nil {
				missing = counts{}
			}
			missing[topic.Name] = topic.Partitions
		}
		if l.Problem != c.problem || !strings.Contains(l.Detail, c.detail) || !slices.Equal(l.Tasks, c.tasks) || !cmp.Equal(missing, c.missing) {
			t.Errorf("%s: got %+v", name, l)
		}
	}
}

func TestValidate(t *testing.T) {
	one := Subtopology{Sources: names("a")}
	for want, topology := range map[string]*Topology{
		"reads no topic":        topologyOf(Subtopology{}),
		"more than once":        topologyOf(one, one),
		"listed twice":          {Subtopologies: []Subtopology{one, {Sources: names("b")}}},
		"not among its inputs":  topologyOf(one, Subtopology{Sources: names("b"), Copartitions: [][]id.Topic{{"a", "b"}}}),
		"has -1 partitions":     topologyOf(Subtopology{Repartitions: []InternalTopic{{Name: "r", Partitions: -1}}}),
		"must not have a":       topologyOf(Subtopology{Sources: names("a"), Changelogs: []InternalTopic{{Name: "c", Partitions: 1}}}),
		`topic "unwritten"`:     topologyOf(one, Subtopology{Repartitions: internal("unwritten")}),
		"in a loop":             topologyOf(Subtopology{Repartitions: internal("x"), Sinks: names("y")}, Subtopology{Repartitions: internal("y"), Sinks: names("x")}),
		"5001 subtopologies":    topologyOf(make([]Subtopology, MaxSubtopologies+1)...),
		"must be at most 10485": topologyOf(Subtopology{Sources: names(id.Topic(strings.Repeat("a", MaxBytes)))}),
	} {
		if err := topology.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestSubtopologiesAreOrderedByNumber(t *testing.T) {
	all := make([]Subtopology, 12)
	for i := range all {
		all[i].Sources = names(id.Topic(fmt.Sprint("t", i)))
	}
	topology := topologyOf(all...)
	if i, found := topology.Find("10"); topology.Validate() != nil || i != 10 || !found {
		t.Errorf("subtopology 10 is at %d (%t), and the topology is valid: %v", i, found, topology.Validate())
	}
}
