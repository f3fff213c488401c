package replica_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// newPlainGroup returns an idle group of three replicas without a state machine, and its leader.
func newPlainGroup(t *testing.T, seed uint64) (*group, id.Replica) {
	g := newGroup(t, seed, 3)
	g.plain = true
	for _, r := range g.order {
		g.crash(r)
		g.start(r)
	}
	leader := g.lead()
	g.tick(2 * partitions.ElectionTicks)
	return g, leader
}

// countMessages counts the messages that replicas send from now on.
func (g *group) countMessages() map[replica.Kind]int {
	counts := map[replica.Kind]int{}
	g.observe = func(_ id.Replica, o *replica.Outbox) {
		for _, m := range o.Messages {
			counts[m.Kind()]++
		}
	}
	return counts
}

// produceTogether proposes n batches with values of the given size, and takes one Outbox.
func (g *group) produceTogether(leader id.Replica, n, size int) {
	for range n {
		g.requests++
		value := make([]byte, size)
		value[0] = byte(g.requests)
		b := batch.NewBuilder(batch.None)
		b.Append(g.now, nil, value, nil)
		data, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
		if err != nil {
			g.t.Fatal(err)
		}
		g.pending[g.requests] = string(value)
		g.members[leader].replica.Produce(partitions.Produce{
			Request: g.requests, Batch: data, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation,
		}, moment(g.now))
	}
	g.collect(leader)
}

func (g *group) wantWatermarks(want id.Offset) {
	g.t.Helper()
	for _, r := range g.order {
		if got := g.members[r].replica.Status().HighWatermark; got != want {
			g.t.Fatalf("replica %d has high watermark %d, want %d: %s", r, got, want, g.describe())
		}
	}
}

func TestMessagesPerCommit(t *testing.T) {
	for _, c := range []struct{ batches, size, appends int }{{1, 10, 1}, {20, 10, 1}, {5, 400 << 10, 3}} {
		g, leader := newPlainGroup(t, 1)
		counts := g.countMessages()
		g.produceTogether(leader, c.batches, c.size)
		g.settle()
		want := map[replica.Kind]int{replica.KindAppend: 2 * c.appends, replica.KindAppendReply: 2}
		if diff := cmp.Diff(want, counts); diff != "" || len(g.acknowledged) != c.batches {
			t.Errorf("%+v: %d acknowledged, messages (-want +got):\n%s", c, len(g.acknowledged), diff)
		}
		g.tick(partitions.HeartbeatTicks)
		g.wantWatermarks(id.Offset(c.batches))
		g.compare()
	}
}

func TestFoldsLearnCommitsAtOnce(t *testing.T) {
	g := newGroup(t, 1, 3)
	g.produce(g.lead())
	g.settle()
	g.wantWatermarks(1)
}

// An empty append is how a leader finds out that its last append was lost.
func TestLostAppendIsRepeated(t *testing.T) {
	g, leader := newPlainGroup(t, 1)
	g.produce(leader)
	g.network = nil
	g.tick(2 * partitions.HeartbeatTicks)
	g.wantWatermarks(1)
}

func TestCommitIndexWaitsForNextWrite(t *testing.T) {
	g, leader := newPlainGroup(t, 1)
	writes := 0
	g.observe = func(_ id.Replica, o *replica.Outbox) { writes += len(o.Writes) }
	for range 5 {
		g.produce(leader)
		g.tick(10)
	}
	if writes != 5*3 {
		t.Errorf("5 batches took %d writes on 3 replicas", writes)
	}
	g.tick(20)
	if writes != 6*3 {
		t.Errorf("%d writes, want one more per replica for the last commit index", writes)
	}
}
