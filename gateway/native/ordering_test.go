package native

import (
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// busyBroker rejects its first produces as throttled, and counts requests about groups.
type busyBroker struct {
	*fakeBroker
	rejections, coordinated int
}

func (b *busyBroker) Produce(p id.Partition, r partitions.Produce, done func(partitions.ProduceAnswer)) {
	b.rejections--
	if b.rejections >= 0 {
		b.complete(func() { done(partitions.ProduceAnswer{Err: partitions.ErrThrottled}) })
		return
	}
	b.fakeBroker.Produce(p, r, done)
}

func (b *busyBroker) Coordinate(q groups.Request, done func(groups.Answer)) func() {
	b.coordinated++
	return b.fakeBroker.Coordinate(q, done)
}

func TestProduceWaitsForBusyPartition(t *testing.T) {
	b := &busyBroker{fakeBroker: newFakeBroker(t, topic("a", 1)), rejections: 10}
	c := newSessionClient(t, b, exchange.Limits{})
	b.hold()
	var sent []uint64
	for range 3 {
		sent = append(sent, c.send(produceTo("a", 0, batchOf(t, "value", 1, testStart))))
	}
	b.release()
	for i, n := range sent {
		p := as[*protocol.ProduceResponse](t, c.must(n)).Partitions[0]
		if p.Err != nil || p.BaseOffset != id.Offset(i) {
			t.Errorf("batch %d: %+v", i, p)
		}
	}
}

func TestGroupOffsetsWaitForEarlierCommits(t *testing.T) {
	b := &busyBroker{fakeBroker: newFakeBroker(t, topic("a", 1))}
	c := newSessionClient(t, b, exchange.Limits{})
	b.hold()
	commit := &protocol.CommitOffsetsRequest{Group: "g", Offsets: []protocol.OffsetCommit{{Topic: "a"}}}
	c.send(commit)
	c.send(commit)
	read := c.send(&protocol.GroupOffsetsRequest{Group: "g"})
	if b.coordinated != 2 {
		t.Errorf("%d requests have reached the coordinator, want the two commits", b.coordinated)
	}
	b.release()
	c.must(read)
}

func TestProduceWaitsForEarlierTopicChanges(t *testing.T) {
	b := newFakeBroker(t, topic("a", 1), topic("b", 1))
	c := newSessionClient(t, b, exchange.Limits{})
	b.hold()
	c.send(&protocol.DeleteTopicRequest{Topic: "b"})
	produce := c.send(produceTo("a", 0, batchOf(t, "value", 1, testStart)))
	if len(b.calls) != 0 {
		t.Errorf("before the change has completed: %v", b.calls)
	}
	b.release()
	c.must(produce)
}
