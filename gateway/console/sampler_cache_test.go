package console

import (
	"sync/atomic"
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/troupetest"
	"troupe/partitions"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// countingBroker counts the requests that reach a partition.
type countingBroker struct {
	exchange.Broker
	requests atomic.Int64
	gaps     id.Gaps      // of every partition
	unlisted id.Partition // LeaderBounds lacks it
}

func (b *countingBroker) LeaderBounds(done func(map[id.Partition]partitions.Bounds)) {
	b.Broker.(boundsLister).LeaderBounds(func(all map[id.Partition]partitions.Bounds) {
		delete(all, b.unlisted)
		done(all)
	})
}

func (b *countingBroker) ListOffsets(p id.Partition, q partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	b.requests.Add(1)
	b.Broker.ListOffsets(p, q, done)
}

func (b *countingBroker) Describe(p id.Partition, done func(partitions.Status)) {
	b.requests.Add(1)
	b.Broker.Describe(p, func(s partitions.Status) {
		s.Gaps = b.gaps
		done(s)
	})
}

func (b *countingBroker) Coordinate(q groups.Request, done func(groups.Answer)) func() {
	b.requests.Add(1)
	return b.Broker.Coordinate(q, done)
}

func TestSamplesAskOnlyWhatHasChanged(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 20))
	c := b.Client(t)
	commit := func(offset id.Offset) {
		_, err := c.SetGroupOffsets(t.Context(), "vets", map[string]map[int32]id.Offset{"pets": {0: offset}})
		must(t, err)
	}
	produceTo(t, c, "pets", 0, 10)
	commit(0) // The first commit in a topic is followed by a record of the subscription.
	commit(1)
	counted := &countingBroker{Broker: b.Inside(), gaps: id.Gaps{{First: 7, Next: 9}}}
	s := &sampler{Console: New(Options{Broker: func() exchange.Broker { return counted }, Local: true})}
	sampleAt(t, s, 0)
	seconds := int64(0)
	expect := func(when string, requests, rate, lag int64) {
		t.Helper()
		counted.requests.Store(0)
		seconds += 10
		sampleAt(t, s, seconds)
		got := [3]int64{
			counted.requests.Load(), s.throughput.latest(seriesKey{topic: "pets"}), s.lag.latest(seriesKey{"vets", "pets"}),
		}
		if want := [3]int64{requests, rate, lag}; got != want {
			t.Errorf("%s: requests, rate and lag are %v, want %v", when, got, want)
		}
	}
	expect("idle", 0, 0, 7)
	produceTo(t, c, "pets", 0, 30)
	expect("after a write", 1, 3, 37)
	commit(20)
	expect("after a commit", 2, 0, 20)
	expect("idle again", 0, 0, 20)
	counted.unlisted = id.Partition{Topic: counted.Catalog().Topic("pets").ID}
	produceTo(t, c, "pets", 0, 50)
	expect("without the bounds of one partition", 2, 5, 70)
}
