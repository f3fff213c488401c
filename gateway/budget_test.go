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

// near reports whether a client is asked to wait for about the given time.
func near(wait int64, throttleMillis int64) bool {
	return wait >= throttleMillis/2 && wait <= throttleMillis+throttleMillis/2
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

// Without memory for its response, a request is throttled before anything is read for it. The
// session stays usable.
func TestResponsesAreThrottled(t *testing.T) {
	c := newSessionClient(t, newFakeBroker(t, topic("a", 1)), Limits{})
	taken := c.session.shared.Bytes.Hold()
	if !taken.Try(c.session.limits.InflightBytesInAll) {
		t.Fatal("the budget is not empty")
	}
	for _, m := range []protocol.Message{
		fetchOf("a", 0, 0), &protocol.MetadataRequest{}, &protocol.DescribeTopicRequest{Topic: "a"},
		produceTo("a", 0, batchOf(t, "v", 1, testStart)), &protocol.ListOffsetsRequest{Partitions: []protocol.OffsetPartition{{Topic: "a"}}},
		&protocol.DeleteRecordsRequest{Partitions: []protocol.DeletePartition{{Topic: "a"}}},
	} {
		a := c.roundTrip(m)
		if codeOf(a.err) != protocol.CodeThrottled || a.err.Details.Limit != "inflight_bytes_in_all" || !near(a.err.Details.WaitMillis, 100) {
			t.Errorf("%v: got %v", m.API(), a.err)
		}
	}
	taken.Release()
	as[*protocol.FetchResponse](t, c.roundTrip(fetchOf("a", 0, 0)))
	if n := c.session.shared.Bytes.Used(); n != 0 {
		t.Errorf("%d bytes are held by nobody", n)
	}
}

// With ReserveLate, a fetch needs memory only for what it has read.
func TestLateReservation(t *testing.T) {
	c := newSessionClient(t, newFakeBroker(t, topic("a", 1)), Limits{})
	c.produced("a", 0, batchOf(t, "x", 1000, testStart))
	all := c.session.shared.Bytes
	fetchWith := func(free int) decodedReply {
		taken := all.Hold()
		defer taken.Release()
		taken.Try(c.session.limits.InflightBytesInAll - free)
		return c.roundTrip(fetchOf("a", 0, 0))
	}
	if a := fetchWith(1 << 20); codeOf(a.err) != protocol.CodeThrottled {
		t.Errorf("with an early reservation: got %v", a.err)
	}
	c.session.reserveLate = true
	if got := fetched(t, fetchWith(1<<20))[0].Batches; len(got) != 1 || len(got[0]) < 2*lateReserveBytes {
		t.Errorf("got %d batches, want one that exceeds the reservation", len(got))
	}
	if a := fetchWith(2 * lateReserveBytes); codeOf(a.err) != protocol.CodeThrottled {
		t.Errorf("without memory for the batch: got %v", a.err)
	}
	if all.Used() != 0 {
		t.Errorf("%d bytes are held by nobody", all.Used())
	}
}

// A parked fetch holds no memory for batches. If it wakes while there is none, it is throttled and
// loses no records.
func TestParkedFetchesHoldNothing(t *testing.T) {
	b := newFakeBroker(t, topic("a", 1))
	c, p := newSessionClient(t, b, Limits{}), newSessionClient(t, b, Limits{})
	waits := c.send(fetchOf("a", 60_000, 0))
	c.pending(waits)
	all := c.session.shared.Bytes
	if held := all.Used(); held > 2*partBytes {
		t.Errorf("a parked fetch holds %d bytes", held)
	}
	taken := all.Hold()
	taken.Try(c.session.limits.InflightBytesInAll - all.Used())
	p.produced("a", 0, batchOf(t, "x", 1, testStart))
	if a := c.must(waits); codeOf(a.err) != protocol.CodeThrottled {
		t.Errorf("got %v %v", a.err, a.message)
	}
	taken.Release()
	if got := fetched(t, c.roundTrip(fetchOf("a", 0, 0)))[0].Batches; len(got) != 1 {
		t.Errorf("%d batches", len(got))
	}
	if all.Used() != 0 {
		t.Errorf("%d bytes are held by nobody", all.Used())
	}
}

func TestParkedFetchesAreBounded(t *testing.T) {
	for limit, limits := range map[string]Limits{"parked_fetches": {ParkedFetches: 2}, "parked_fetches_in_all": {ParkedFetchesInAll: 2}} {
		b := newFakeBroker(t, topic("a", 2))
		c := newSessionClient(t, b, limits)
		c.pending(c.send(fetchOf("a", 60_000, 0)))
		second := c.send(fetchOf("a", 60_000, 0, 1))
		c.pending(second)
		if a := c.roundTrip(fetchOf("a", 60_000, 0)); codeOf(a.err) != protocol.CodeThrottled || a.err.Details.Limit != limit {
			t.Errorf("%s: got %v", limit, a.err)
		}
		if a := c.roundTrip(fetchOf("a", 0, 0)); a.err != nil {
			t.Errorf("%s: one that does not wait got %v", limit, a.err)
		}
		newSessionClient(t, b, Limits{}).produced("a", 1, batchOf(t, "x", 1, testStart))
		as[*protocol.FetchResponse](t, c.must(second))
		c.pending(c.send(fetchOf("a", 60_000, 0))) // a slot is free again
		c.session.Close()
		if n := c.session.shared.Parked(); n != 0 {
			t.Errorf("%s: %d parked fetches are left", limit, n)
		}
	}
}

// Repeating a topic name cannot make a Metadata response arbitrarily large.
func TestMetadataIsBounded(t *testing.T) {
	b := newFakeBroker(t, topic("a", 10_000))
	c := newSessionClient(t, b, Limits{})
	names := []string{"a", "a", "a", "a", "a", "a"}
	if a := c.roundTrip(&protocol.MetadataRequest{Topics: names}); codeOf(a.err) != protocol.CodeInvalidRequest {
		t.Errorf("got %v", a.err)
	}
	as[*protocol.MetadataResponse](t, c.roundTrip(&protocol.MetadataRequest{Topics: names[:2]}))
}

// Error messages truncate overlong names.
func TestLongNamesAreCut(t *testing.T) {
	c := newSessionClient(t, newFakeBroker(t), Limits{})
	name := string(make([]byte, 1<<20))
	a := as[*protocol.FetchResponse](t, c.roundTrip(&protocol.FetchRequest{Partitions: []protocol.FetchPartition{{Topic: name}}}))
	if e := a.Partitions[0].Err; codeOf(e) != protocol.CodeUnknownTopic || len(e.Message) > 500 {
		t.Errorf("%d bytes of message: %.100v", len(e.Message), e)
	}
	for _, m := range []protocol.Message{&protocol.DeleteTopicRequest{Topic: name}, &protocol.CreateTopicRequest{Topic: name, Partitions: 1},
		&protocol.CreateTopicRequest{Topic: "x", Partitions: 1, Settings: map[string]string{name: name}},
		&protocol.CreateTopicRequest{Topic: "x", Partitions: 1, Settings: map[string]string{"replicas": name}}} {
		if a := c.roundTrip(m); a.err == nil || len(a.err.Message) > 1500 {
			t.Errorf("%v: %d bytes of message", m.API(), len(a.err.Message))
		}
	}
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
		next := func() int { return newConnection(s, conn, s.portOf(Listener{})).readBuffer }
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
