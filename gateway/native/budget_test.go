package native

import (
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// near reports whether a client is asked to wait for about the given time.
func near(wait int64, throttleMillis int64) bool {
	return wait >= throttleMillis/2 && wait <= throttleMillis+throttleMillis/2
}

// Without memory for its response, a request is throttled before anything is read for it. The
// session stays usable.
func TestResponsesAreThrottled(t *testing.T) {
	c := newSessionClient(t, newFakeBroker(t, topic("a", 1)), exchange.Limits{})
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
	c := newSessionClient(t, newFakeBroker(t, topic("a", 1)), exchange.Limits{})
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
	c, p := newSessionClient(t, b, exchange.Limits{}), newSessionClient(t, b, exchange.Limits{})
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
	for limit, limits := range map[string]exchange.Limits{"parked_fetches": {ParkedFetches: 2}, "parked_fetches_in_all": {ParkedFetchesInAll: 2}} {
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
		newSessionClient(t, b, exchange.Limits{}).produced("a", 1, batchOf(t, "x", 1, testStart))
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
	c := newSessionClient(t, b, exchange.Limits{})
	names := []string{"a", "a", "a", "a", "a", "a"}
	if a := c.roundTrip(&protocol.MetadataRequest{Topics: names}); codeOf(a.err) != protocol.CodeInvalidRequest {
		t.Errorf("got %v", a.err)
	}
	as[*protocol.MetadataResponse](t, c.roundTrip(&protocol.MetadataRequest{Topics: names[:2]}))
}

// Error messages truncate overlong names.
func TestLongNamesAreCut(t *testing.T) {
	c := newSessionClient(t, newFakeBroker(t), exchange.Limits{})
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
