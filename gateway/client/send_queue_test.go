package client

import (
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/protocol"
)

// Queued batches reach the broker grouped by partition, and in order within each.
func TestWaitingBatchesOfAPartitionLeaveTogether(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 3)
		var arrived []int32
		b.fault = func(_ int, r *protocol.ProduceRequest) fault {
			arrived = append(arrived, r.Partitions[0].Partition)
			return fault{}
		}
		c := b.client(t, WithLinger(0))
		send := func(value string, partitions ...int32) {
			for _, p := range partitions {
				if err := c.Produce(t.Context(), (&Record{Topic: "t", Value: []byte(value)}).ToPartition(p), func(*Record, error) {}); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
			}
		}
		send("a", 0, 1, 2)
		gate := make(chan struct{})
		b.mu.Lock()
		b.gate, arrived = gate, nil
		b.mu.Unlock()
		send("in the way", 2, 2)
		send("b", 0, 1)
		send("c", 0, 1)
		send("d", 1, 0)
		close(gate)
		if err := c.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff([]int32{2, 2, 0, 0, 0, 1, 1, 1}, arrived); d != "" {
			t.Errorf("partitions in the order of their arrival (-want +got):\n%s", d)
		}
		for p := range 2 {
			if d := cmp.Diff([]string{"a", "b", "c", "d"}, b.values(t, "t", p)); d != "" {
				t.Errorf("partition %d (-want +got):\n%s", p, d)
			}
		}
	})
}

// On a slow link, a busy partition always has a queued batch. It must not starve the others.
func TestBusyPartitionLetsOthersLeave(t *testing.T) {
	var q sendQueue
	busy, other := new(call), new(call)
	q.push(busy, nil)
	q.push(other, nil)
	for range maxInflight + 1 {
		next := new(call)
		q.push(next, busy)
		busy = next
		if q.pop() == other {
			return
		}
	}
	t.Errorf("more than %d batches of one partition went first", maxInflight)
}
