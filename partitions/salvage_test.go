package partitions

import (
	"testing"

	"troupe/partitions/queues"
)

// A queue that the base lacked would start with its first replayed update, and skip older records.
func TestRestartQueuesFinishesNothing(t *testing.T) {
	newest := queues.Table{States: []*queues.State{{Queue: 3, Next: 90}, {Queue: 7, Next: 40}}}
	encoded, err := restartQueues(newest.Encode(), 10)
	if err != nil {
		t.Fatal(err)
	}
	got, err := queues.ParseTable(encoded)
	if err != nil || len(got.States) != 2 {
		t.Fatalf("got %d queues, %v", len(got.States), err)
	}
	for i, s := range got.States {
		if s.Queue != newest.States[i].Queue || s.Next != 10 {
			t.Errorf("queue %d starts at %d, want queue %d at 10", s.Queue, s.Next, newest.States[i].Queue)
		}
	}
}
