package actors

import (
	"errors"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

func TestBatchFromABrokerThatMissedAnUndeletion(t *testing.T) {
	s := &catalog.State{Undeletions: 1}
	s.Topics = s.Topics.With(16, &catalog.Topic{Reused: 5}).With(17, &catalog.Topic{Renamed: 5, Reused: 5})
	q := &produceRequest{Produce: partitions.Produce{AnySequence: true}}
	if err := checkForwardedName(s, 17, q); !errors.Is(err, partitions.ErrNotReady) {
		t.Errorf("for the replaced topic: %v", err)
	}
	if err := checkForwardedName(s, 16, q); err != nil || q.Reused != 5 {
		t.Errorf("for the undeleted topic: reused %d, %v", q.Reused, err)
	}
}
