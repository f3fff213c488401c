package actors

import (
	"testing"

	"troupe/actors/admin"

	"troupe/partitions"
	"troupe/partitions/id"
)

type testObserver struct {
	calls   int
	changed func()
}

func (o *testObserver) Changed() {
	o.calls++
	if o.changed != nil {
		o.changed()
	}
}

func (o *testObserver) Waiting() bool { return true }

func TestWatchPrecedesTheAcknowledgement(t *testing.T) {
	w := newWorld(t)
	p, router := at(w.create("orders", 2), 0), w.node.Router()
	var first, canceled, last, other testObserver
	bounds, local, _ := router.Watch(p, &first)
	if !local || bounds.HighWatermark != 0 || bounds.Term == 0 {
		t.Fatalf("an empty partition has bounds %+v, local %v", bounds, local)
	}
	_, _, cancel := router.Watch(p, &canceled)
	router.Watch(p, &last)
	router.Watch(id.Partition{Topic: p.Topic, Number: 1}, &other)
	cancel()
	cancel()
	if parked := w.status(p).Parked; parked != 2 {
		t.Errorf("the status counts %d waiting fetches, want 2", parked)
	}
	ack := w.send(p, "a")
	first.changed = func() {
		if bounds, _, _ := router.Watch(p, new(testObserver)); len(ack.all) > 0 || bounds.HighWatermark != 1 {
			t.Errorf("woken with bounds %+v after %d acknowledgements", bounds, len(ack.all))
		}
	}
	w.run()
	w.produce(p, "b")
	if calls := [4]int{first.calls, canceled.calls, last.calls, other.calls}; calls != [4]int{1, 0, 1, 0} {
		t.Errorf("the observers were called %v times", calls)
	}
}

func TestWatchEndsWithTheLeadership(t *testing.T) {
	for name, end := range map[string]func(*testWorld, id.Partition){
		"deleted":    func(w *testWorld, p id.Partition) { admin.New(w.node.Router()).DeleteTopic(p.Topic, func(error) {}) },
		"superseded": func(w *testWorld, p id.Partition) { w.node.shared.leaders.learn(p, 99, 0) },
		"failed": func(w *testWorld, p id.Partition) {
			w.node.shared.send(w.node.Router().find(p).pid, failed{instance: 1, err: partitions.ErrClosed})
		},
	} {
		w := newWorld(t)
		p := at(w.create("orders", 1), 0)
		var o testObserver
		w.node.Router().Watch(p, &o)
		end(w, p)
		w.run()
		if _, local, _ := w.node.Router().Watch(p, &o); local || o.calls != 1 {
			t.Errorf("%s: the observer was called %d times, and the partition is led here: %v", name, o.calls, local)
		}
	}
}
