package replica

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

type countedBuffer struct {
	bytes      []byte
	references int
}

func (b *countedBuffer) Bytes() []byte { return b.bytes }
func (b *countedBuffer) Retain()       { b.references++ }
func (b *countedBuffer) Release()      { b.references-- }

func TestBatchInBufferAllocatesNothing(t *testing.T) {
	payload, buffer := make([]byte, 1<<16), &countedBuffer{bytes: make([]byte, 1<<17)}
	b := entryBuffers{get: func(int) partitions.Buffer { return buffer }}
	if n := testing.AllocsPerRun(10, func() { b.encode(1, payload) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestReadersKeepEvictedBuffers(t *testing.T) {
	var b entryBuffers
	all := make([]countedBuffer, 4)
	for i := range all {
		all[i].references = 1
		b.hold(&proposal{index: id.Index(i), base: id.Offset(10 * i), next: id.Offset(10*i + 10)}, &all[i])
	}
	expect := func(want [4]int) {
		t.Helper()
		for i := range all {
			if all[i].references != want[i] {
				t.Fatalf("got %v, want references %v", all, want)
			}
		}
	}
	fetch, send := b.leaseOffsets(10, 30), b.leaseEntries([]*pb.Entry{{Index: new(uint64(2))}})
	b.releaseBelow(3)
	expect([4]int{0, 1, 2, 1})
	fetch.Release()
	fetch.Release()
	send.Release()
	expect([4]int{0, 0, 0, 1})
}
