package planner

import (
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestDeletedTopicIsDrainedButNotBalanced(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3)
	w.settle()
	w.create("orders", 8, nil)
	w.bringUp(4)
	w.must(catalog.KeepDeletedTopics{})
	w.must(catalog.HideTopic{Topic: catalog.FirstUserTopic})
	if w.settle(); len(w.input().State.DeletedOn(4)) > 0 {
		t.Error("the topic was copied to a new broker")
	}
	w.must(catalog.Drain{Node: 2, On: true})
	if w.settle(); len(w.input().State.DeletedOn(2)) > 0 || len(w.input().State.DeletedOn(4)) == 0 {
		t.Error("the topic has not left the draining broker")
	}
}

func TestStuckMovesOfADeletedTopicDoNotBlockADrain(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4)
	w.settle()
	w.must(catalog.KeepDeletedTopics{})
	w.create("damaged", 64, nil)
	w.create("orders", 16, nil)
	w.must(catalog.Drain{Node: 2, On: true})
	for round := range 50 {
		if round == 10 {
			w.must(catalog.HideTopic{Topic: catalog.FirstUserTopic})
		}
		for _, step := range w.planner.Next(w.input()) {
			w.must(step.Command)
		}
		for at, a := range w.input().assignments {
			if a.Moving() && at.Topic != catalog.FirstUserTopic {
				w.must(a.Moved(at))
			}
		}
	}
	w.must(catalog.Dismiss{Node: 2})
}

// withDeleted returns a cluster that keeps deleted topics.
func withDeleted(t *testing.T, brokers ...id.Node) *modelCluster {
	w := newModelCluster(t, brokers...)
	w.settle()
	w.must(catalog.KeepDeletedTopics{})
	return w
}

func TestDeletedTopicShrinksWithTheCluster(t *testing.T) {
	w := withDeleted(t, 1, 2, 3)
	w.create("orders", 4, map[string]string{"replicas": "3"})
	w.must(catalog.HideTopic{Topic: catalog.FirstUserTopic})
	w.must(catalog.Drain{Node: 2, On: true})
	w.settle()
	w.must(catalog.Dismiss{Node: 2})
	w.must(catalog.UndeleteTopic{Topic: catalog.FirstUserTopic})
}

func TestLostDeletedTopicDoesNotHoldUpAnother(t *testing.T) {
	const lost, kept = catalog.FirstUserTopic, catalog.FirstUserTopic + 1
	w := withDeleted(t, 1, 2, 3, 4)
	w.create("lost", 256, map[string]string{"replicas": "1"})
	w.create("kept", 8, nil)
	w.must(catalog.HideTopic{Topic: lost})
	w.must(catalog.HideTopic{Topic: kept})
	w.lose(2)
	progress := false
	for range 50 {
		for _, step := range w.planner.Next(w.input()) {
			w.must(step.Command)
		}
		for at, a := range w.input().assignments {
			if in := w.input(); a.Moving() && at.Topic == kept {
				in.Usage = &Usage{Copied: map[id.Replica]int64{a.Fresh: 7}}
				progress = w.planner.Preview(in).Copied == 7
			}
			if a.Moving() && at.Topic != lost {
				w.must(a.Moved(at))
			}
		}
	}
	w.must(catalog.Dismiss{Node: 2})
	w.must(catalog.UndeleteTopic{Topic: kept})
	if !progress {
		t.Error("the plan does not show the progress of a deleted topic")
	}
}

func TestDeletionCancelsAReassignment(t *testing.T) {
	w := withDeleted(t, 1, 2, 3)
	w.create("orders", 1, nil)
	w.bringUp(4)
	at := id.Partition{Topic: catalog.FirstUserTopic}
	w.must(catalog.Assign{Partition: at, Nodes: []id.Node{2, 3, 4}, If: catalog.AnyVersion, Pinned: true})
	w.must(catalog.HideTopic{Topic: at.Topic})
	for range 3 {
		for _, step := range w.planner.Next(w.input()) {
			w.must(step.Command)
		}
	}
	if w.settle(); len(w.input().State.DeletedOn(4)) > 0 {
		t.Error("the move went on")
	}
}

// withSizes returns three brokers with a live topic, a tiny deleted one and another deleted one. The
// first broker's disk holds 100 GiB.
func withSizes(t *testing.T, live, deleted int64) *modelCluster {
	w, sizes := withDeleted(t, 1, 2, 3), map[id.Partition]PartitionUsage{}
	for i, name := range []id.Topic{"orders", "tiny", "large"} {
		w.create(name, 1, nil)
		at := id.Partition{Topic: catalog.FirstUserTopic + id.TopicID(i)}
		if sizes[at] = (PartitionUsage{Bytes: []int64{live * gib, 10, deleted * gib}[i]}); i > 0 {
			w.must(catalog.HideTopic{Topic: at.Topic})
		}
	}
	w.measureWith(map[id.Node]int64{1: 100 * gib}, sizes)
	return w
}

func TestOnlyAPurgeThatLetsARepairStartIsPlanned(t *testing.T) {
	for _, c := range []struct {
		name          string
		live, deleted int64
		purges        int
	}{{"it fits", 5, 80, 0}, {"it would fit", 40, 20, 1}, {"it would not fit", 50, 40, 0}} {
		w := withSizes(t, c.live, c.deleted)
		w.lost[replaced(w.at(), []id.Node{1})[0]] = true
		n, got := w.planner.Obstacles(w.input())
		if len(got) != c.purges || len(got) > 0 && (n != 1 || got[0].Topic.Name != "large") {
			t.Errorf("%s: %d topics on broker %v are in the way, want %d", c.name, len(got), n, c.purges)
		}
	}
}

func TestDeletedTopicsCrowdNoLiveReplicaOut(t *testing.T) {
	w := withSizes(t, 30, 60)
	if crowded := w.planner.Preview(w.input()).Crowded; len(crowded) > 0 {
		t.Errorf("replicas should leave brokers %v", crowded)
	}
}
