package keyed

import (
	"errors"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
)

// testBroker has a topic of two partitions, of which the first is in order.
type testBroker struct {
	now      time.Duration
	second   keyindex.Response
	requests int
}

func (b *testBroker) Catalog() *catalog.State { return new(catalog.State) }
func (b *testBroker) Now() partitions.Moment  { return partitions.Moment{Elapsed: b.now} }

func (b *testBroker) Keys(p id.Partition, _ keyindex.Request, done func(keyindex.Response)) {
	if p.Number == 0 {
		done(keyindex.Response{})
		return
	}
	b.requests++
	done(b.second)
}

func TestCount(t *testing.T) {
	var p Placements
	b := new(testBroker)
	topic := &catalog.Topic{ID: 16, Settings: map[string]string{catalog.KeyIndex: "java"}, Partitions: make([]catalog.Assignment, 2)}
	down := keyindex.Response{Err: partitions.ErrNotLeader}
	const unknown = -1
	for i, step := range []struct {
		wait    time.Duration
		changes uint64
		second  keyindex.Response
		want    int64
		asks    bool
	}{
		{0, 0, down, 0, false}, // it has always been indexed
		{0, 1, down, unknown, true},
		{0, 1, keyindex.Response{Missing: 1}, unknown, true},
		{0, 1, keyindex.Response{Misplaced: 3}, 3, true},
		{0, 1, keyindex.Response{}, 3, false},
		{countFor, 1, keyindex.Response{}, 0, true},
		{countFor, 1, down, 0, true},
		{0, 1, keyindex.Response{Misplaced: 1}, 0, true}, // from a broker that did not know the setting yet
		{0, 1, keyindex.Response{}, 1, false},
		{countFor, 1, keyindex.Response{}, 0, true},
		{idleAfter, 1, down, 0, true},
		{idleAfter, 1, keyindex.Response{Misplaced: 4}, 4, true},
		{settleAfter, 1, keyindex.Response{}, 0, true},
		{settleAfter, 1, keyindex.Response{}, 0, true},
		{settleAfter - 1, 1, down, 0, false},
		{1, 1, keyindex.Response{Misplaced: 5}, 0, true},
		{0, 1, down, 5, false},
		{0, 3, keyindex.Response{Misplaced: 2}, 2, true}, // it was turned off and on
	} {
		b.now, b.second, b.requests, topic.KeyIndexChanges = b.now+step.wait, step.second, 0, step.changes
		var got []int64
		p.Count(b, topic, func(n int64, err error) {
			if errors.Is(err, partitions.ErrNotReady) {
				n = unknown
			}
			got = append(got, n)
		})
		if len(got) != 1 || got[0] != step.want || (b.requests > 0) != step.asks {
			t.Errorf("step %d: got %v after %d requests, want %d", i, got, b.requests, step.want)
		}
	}
}
