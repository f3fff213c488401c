package replica_test

import (
	"bytes"
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// poisonedBuffer is overwritten by its last Release.
type poisonedBuffer struct {
	bytes      []byte
	references int
}

const poison = 0xdb

func (b *poisonedBuffer) Bytes() []byte { return b.bytes }
func (b *poisonedBuffer) Retain()       { b.references++ }

func (b *poisonedBuffer) Release() {
	if b.references--; b.references < 0 {
		panic("released too often")
	}
	if b.references == 0 {
		copy(b.bytes, bytes.Repeat([]byte{poison}, len(b.bytes)))
	}
}

// newPooledGroup returns a group whose messages arrive in Buffers, and the list of those that hold an append of entries.
func newPooledGroup(t *testing.T, seed uint64, n int) (*group, *[]*poisonedBuffer) {
	g, appends := newGroup(t, seed, n), new([]*poisonedBuffer)
	g.plain, g.limits.TailBytes = true, 1
	g.configure = func(o *replica.Options) {
		o.Log.(*memoryLog).copies = true
		o.Buffers = func(size int) partitions.Buffer { return &poisonedBuffer{make([]byte, size), 1} }
	}
	g.parse = func(wire []byte) (replica.Message, error) {
		b := &poisonedBuffer{slices.Clone(wire), 1}
		m, err := replica.ParseMessage(b.bytes)
		if m.FirstEntry() != 0 {
			*appends = append(*appends, b)
		}
		return m.In(b), err
	}
	g.observe = func(r id.Replica, o *replica.Outbox) {
		for _, w := range g.members[r].unsaved {
			if slices.ContainsFunc(w.Entries, func(e partitions.Entry) bool {
				return bytes.HasPrefix(e.Payload, []byte{poison, poison})
			}) {
				t.Fatalf("seed %d: a pending write of replica %d has lost its buffer", seed, r)
			}
		}
	}
	for _, r := range g.order {
		g.crash(r)
		g.start(r)
	}
	return g, appends
}

func TestFollowersReleaseEvictedBatches(t *testing.T) {
	g, appends := newPooledGroup(t, 1, 3)
	leader := g.lead()
	g.tick(partitions.HeartbeatTicks)
	*appends = nil
	for range 10 {
		g.produce(leader)
		g.settle()
	}
	g.tick(partitions.HeartbeatTicks)
	held := slices.DeleteFunc(*appends, func(b *poisonedBuffer) bool { return b.references == 0 })
	if len(held) != 2 {
		t.Errorf("%d buffers are held, want each follower's last", len(held))
	}
	g.compare()
}

func TestBuffersOfReplacedEntriesAreNotReused(t *testing.T) {
	g, appends := newPooledGroup(t, 1, 5)
	old := g.lead()
	follower := old%5 + 1
	g.tick(partitions.HeartbeatTicks)
	inMinority := func(r id.Replica) bool { return r == old || r == follower }
	g.cut, *appends = func(from, to id.Replica) bool { return inMinority(from) != inMinority(to) }, nil
	for range 3 {
		g.produce(old)
		g.settle()
	}
	replaced := *appends
	g.crash(old)
	leader := g.lead()
	g.cut = func(id.Replica, id.Replica) bool { return false }
	for range 10 {
		g.produce(leader)
		g.tick(1)
	}
	g.compare()
	if len(replaced) != 3 || slices.ContainsFunc(replaced, func(b *poisonedBuffer) bool { return b.references == 0 }) {
		t.Errorf("one of %d buffers was released", len(replaced))
	}
}

func TestReceivedBuffersSurviveFaults(t *testing.T) {
	for seed := range uint64(40) {
		g, _ := newPooledGroup(t, seed, 3)
		for _, r := range []id.Replica{4, 5} {
			g.add(r, empty(r))
		}
		g.lead()
		g.injectFaults(3000)
		g.network, g.cut = nil, func(id.Replica, id.Replica) bool { return false }
		for _, r := range g.order {
			if g.members[r].replica == nil {
				g.start(r)
			}
		}
		g.tick(300)
		g.compare()
	}
}
