package planner

import (
	"testing"

	"troupe/partitions/catalog"
)

func TestDeletedTopicIsDrainedButNotBalanced(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3)
	w.settle()
	w.create("orders", 8, nil)
	w.bringUp(4)
	w.apply(catalog.Raise{Level: catalog.Undo})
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
	w.apply(catalog.Raise{Level: catalog.Undo})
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
