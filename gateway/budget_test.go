package gateway

import (
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// queued fails the test unless n frames are waiting once all goroutines are blocked.
func queued(t *testing.T, b *exchange.Budget, n int) {
	t.Helper()
	synctest.Wait()
	if got := b.Waiting(); got != n {
		t.Fatalf("%d frames wait for room, want %d", got, n)
	}
}

// A connection is not read while its frame waits for memory, and that wait does not count toward
// FrameTime.
func TestFramesWaitForTheBudgetOfAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker(t, topic("a", 2))
		large := produceTo("a", 0, batchOf(t, "v", 20_000, testStart))
		s, dial := serve(t, b, Limits{InflightBytesInAll: 400_000, FrameTime: 50 * time.Millisecond})
		l, other := dial().hello(), dial().hello()
		taken := s.shared.Bytes.Hold()
		if !taken.Try(390_000) {
			t.Fatal("the budget is not empty")
		}
		taken.Wait(20_000, nil) // as the frame that may exceed the budget
		go l.send(large)
		queued(t, s.shared.Bytes, 1)
		<-time.After(60 * time.Millisecond) // more than FrameTime
		if n := len(b.seen()); n != 0 {
			t.Errorf("the broker has %d requests", n)
		}
		taken.Release()
		if _, a := l.receive(); a.err != nil {
			t.Errorf("got %v", a.err)
		}
		other.send(&protocol.PingRequest{})
		if _, a := other.receive(); a.err != nil {
			t.Error(a.err)
		}
	})
}

// A large frame that has filled the budget gets its small response. Its client would otherwise send it again and
// again.
func TestFrameThatFillsTheBudgetIsNotThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, dial := serve(t, newFakeBroker(t, topic("a", 1)), Limits{InflightBytesInAll: 400_000})
		largest := 0
		s.shared.Bytes.AwaitHeap = func(n int) { largest = max(largest, n) }
		l, large := dial().hello(), batchOf(t, "v", 100_000, testStart)
		go l.send(produceTo("a", 0, slices.Repeat(large, 4)))
		if _, a := l.receive(); a.err != nil {
			t.Errorf("got %v", a.err)
		}
		if largest <= exchange.LargeAllocation {
			t.Error("a large buffer was allocated without a look at the heap")
		}
	})
}

// A client that pipelines thousands of requests has only a bounded number in the broker, and
// another client's request follows right behind those.
func TestPipeliningStarvesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pipelined, inflight = 5000, 64
		b := newFakeBroker(t, topic("a", 1))
		_, dial := serve(t, b, Limits{InflightRequests: inflight})
		greedy, modest := dial().hello(), dial().hello()
		b.hold()
		r := produceTo("a", 0, batchOf(t, "v", 1, testStart))
		go func() {
			for range pipelined {
				greedy.send(r)
			}
		}()
		synctest.Wait()
		modest.send(produceTo("a", 0, batchOf(t, "v", 1, testStart)))
		synctest.Wait()
		if n := len(b.seen()); n != inflight+1 {
			t.Errorf("the broker has %d requests before any is answered", n)
		}
		b.release()
		_, a := modest.receive()
		base := as[*protocol.ProduceResponse](t, a).Partitions[0].BaseOffset
		if base != id.Offset(inflight) {
			t.Errorf("the modest client's record comes at offset %d, behind %d of the other's", base, inflight)
		}
		for range pipelined {
			if _, a := greedy.receive(); a.err != nil {
				t.Fatal(a.err)
			}
		}
	})
}

// A client that has taken the whole budget, over any number of connections, delays no client that
// needs little. Throttled clients do not retry together.
func TestOneClientTakesNothingFromTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker(t, topic("a", 1))
		s, dial := serve(t, b, Limits{})
		other := dial().hello()
		synctest.Wait() // the response to Hello is written
		taken := s.shared.Bytes.Account("user greedy").Hold()
		if !taken.Try(s.limits.InflightBytesInAll) {
			t.Fatal("the budget is not empty")
		}
		for _, m := range []protocol.Message{&protocol.PingRequest{}, &protocol.MetadataRequest{}, produceTo("a", 0, batchOf(t, "v", 100, testStart)), fetchOf("a", 0, 0)} {
			other.send(m)
			if _, a := other.receive(); a.err != nil {
				t.Errorf("%v: %v", m.API(), a.err)
			}
		}
		waits := map[int]bool{}
		for range 50 {
			waits[s.shared.ThrottleMillis()] = true
		}
		if len(waits) < 40 {
			t.Errorf("50 clients are told %d different times to wait", len(waits))
		}
	})
}

// A large frame that finds no memory gets all of it at once, and so needs no more steps.
func TestWaitingFrameReservesItsWholeSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, dial := serve(t, newFakeBroker(t, topic("a", 1)), Limits{InflightBytesInAll: 2 << 20})
		l, budget, held := dial().hello(), s.shared.Bytes, make(chan int, 8)
		synctest.Wait()
		budget.Hold().Try(budget.Limit())
		budget.AwaitHeap = func(int) { held <- budget.Used() - budget.Limit() }
		large := slices.Repeat(batchOf(t, "v", 100_000, testStart), 4)
		go l.send(produceTo("a", 0, large))
		if l.receive(); len(held) != 2 || <-held < len(large) { // once before it is read, and once for its copies
			t.Error("the frame was read in steps")
		}
	})
}

func TestLargeFrameReservesItsCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, dial := serve(t, newFakeBroker(t, topic("a", 1)), Limits{})
		l, budget, held := dial().hello(), s.shared.Bytes, 0
		budget.AwaitHeap = func(int) { held = budget.Used() }
		large := slices.Repeat(batchOf(t, "v", 100_000, testStart), 6)
		go l.send(produceTo("a", 0, large))
		if l.receive(); len(large) <= 4<<20 || held < 3*len(large) {
			t.Errorf("a frame of %d bytes holds %d", len(large), held)
		}
	})
}

func TestCrowdOnASmallBrokerGetsSmallBuffers(t *testing.T) {
	for budget, want := range map[int]int{64 << 20: smallReadBuffer, 256 << 20: readBuffer} {
		s, _ := serve(t, newFakeBroker(t), Limits{InflightBytesInAll: budget})
		conn, _ := net.Pipe()
		next := func() int { return newConnection(s, conn, s.portOf(s.listen(nil))).readBuffer }
		first := next()
		for range manyConnections {
			s.connections[new(connection)] = struct{}{}
		}
		if last := next(); first != readBuffer || last != want {
			t.Errorf("with a budget of %d: %d bytes, and then %d", budget, first, last)
		}
		clear(s.connections)
	}
}
