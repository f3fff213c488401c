package queues

import (
	"strings"
	"testing"
	"time"
)

func TestMinBytes(t *testing.T) {
	r := newRig(t, nil)
	r.produceN(1)
	size := int32(len(r.batches[0]))
	send := func(op Op, maxRecords int32) uint64 {
		n := r.send(Request{Op: op, MaxRecords: maxRecords, MinBytes: 3 * size, Until: r.view.Now + time.Second})
		r.settle()
		return n
	}
	want := func(n uint64, want string) {
		t.Helper()
		r.settle()
		got := "waiting"
		if a, ok := r.responses[n]; ok {
			got = spans(a)
		}
		if got != want {
			t.Fatalf("request %d: got %q, want %q", n, got, want)
		}
	}
	n := send(OpAcquire, 10)
	r.produceN(1)
	want(n, "waiting")
	r.produceN(1)
	want(n, "0-2")

	// At its deadline the request gets the available records. Other requests do not wait behind it.
	r.produceN(2)
	n = send(OpAcquire, 10)
	r.take(1, "3")
	want(n, "waiting")
	r.pass(time.Second)
	want(n, "4")

	r.produceN(2)
	want(send(OpAcquire, 2), "5-6")

	// Waits that end early do not withhold a record forever.
	r.produceN(1)
	for range 2 {
		n = send(OpAwait, 10)
		r.pass(500 * time.Millisecond)
		r.leader.EndWait(n)
		r.settle()
	}
	if a := r.responses[send(OpAwait, 10)]; a.Ready == 0 && r.responses[n].Ready == 0 {
		t.Error("the record is still withheld after the length of one wait")
	}
}

func TestMinBytesNeedsOnlyOneRead(t *testing.T) {
	r := newRig(t, nil)
	key := strings.Repeat("k", 100<<10)
	for range 40 {
		r.produce(key)
	}
	n := r.send(Request{Op: OpAcquire, MaxRecords: 500, MinBytes: 1 << 10, Until: r.view.Now + time.Second})
	r.read()
	for len(r.uncommitted) > 0 {
		r.commit()
	}
	if a := r.responses[n]; len(a.Acquired) == 0 {
		t.Errorf("no records after a read of more than MinBytes: %+v", a)
	}
}
