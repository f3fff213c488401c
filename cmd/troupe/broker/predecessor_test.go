package broker

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

// Broker 4 is new in a cluster whose catalog is on brokers 1, 2 and 3.
func TestNewMember(t *testing.T) {
	state := new(catalog.State)
	state.Topics = state.Topics.With(catalog.TopicID, &catalog.Topic{ID: catalog.TopicID, Partitions: []catalog.Assignment{
		{Replicas: []partitions.Placed{{Node: 1}, {Node: 2}, {Node: 3}}},
	}})
	up := func(n id.Node) partitions.NodeView { return partitions.NodeView{Node: n, Alive: true} }
	for name, c := range map[string]struct {
		view    []partitions.NodeView
		why     string
		decided bool
	}{
		"scale-up":                         {[]partitions.NodeView{up(1), up(2), up(3)}, "", true},
		"a broker stopped after reporting": {[]partitions.NodeView{up(1), up(2), {Node: 3}}, "", true},
		"a predecessor":                    {[]partitions.NodeView{up(1), up(2)}, "decommission 0000000000000003", false},
		"a predecessor that gossip lists":  {[]partitions.NodeView{up(1), up(2), {Node: 3, Alive: true, AgeMillis: -1}}, "connecting", false},
		"an outage":                        {[]partitions.NodeView{up(1)}, "", false},
		"a predecessor, then an outage":    {[]partitions.NodeView{up(1), {Node: 2}}, "", false},
	} {
		why, decided := (&newMember{saved: true}).waits(state, c.view)
		if !strings.Contains(why, c.why) || (why == "") != (c.why == "") || decided != c.decided {
			t.Errorf("%s: %q, decided %v", name, why, decided)
		}
	}
}

type fixedCluster struct {
	state *catalog.State
	view  []partitions.NodeView
}

func (c *fixedCluster) Catalog() *catalog.State         { return c.state }
func (c *fixedCluster) Cluster() partitions.ClusterView { return partitions.ClusterView{Nodes: c.view} }

// The marker must not outlive the predecessor, even if the broker never becomes ready.
func TestNewMemberFinishesBeforeReady(t *testing.T) {
	directory, err := directory.OpenDirectory(t.TempDir(), directory.Options{Random: rand.New(rand.NewPCG(1, 2))})
	if err != nil {
		t.Fatal(err)
	}
	defer directory.Close()
	catalogOn := func(third id.Node) *catalog.State {
		s := &catalog.State{Level: catalog.MinLevel}
		s.Topics = s.Topics.With(catalog.TopicID, &catalog.Topic{ID: catalog.TopicID, Partitions: []catalog.Assignment{
			{Replicas: []partitions.Placed{{Node: 1}, {Node: 2}, {Node: third}}},
		}})
		return s
	}
	c := &fixedCluster{view: []partitions.NodeView{{Node: 1, Alive: true}, {Node: 2, Alive: true}, {Node: 4, Alive: true}}}
	m := loadNewMember(directory, true, nil)
	for _, step := range []struct {
		name    string
		refresh func() error
		marked  bool
	}{
		{"the refresh fails", func() error { return errors.New("no leader") }, true},
		{"the refresh shows a predecessor", func() error { c.state = catalogOn(3); return nil }, true},
		{"the predecessor is replaced", func() error { return nil }, false},
	} {
		c.state = catalogOn(4)
		m.check(c, step.refresh)
		if marked := loadNewMember(directory, false, nil) != nil; marked != step.marked {
			t.Errorf("%s: marked = %v", step.name, marked)
		}
	}
}
