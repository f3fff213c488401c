package activity

import (
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const orders = catalog.FirstUserTopic

type fixture struct {
	*Tracker
	clock time.Duration
	state catalog.State
}

func newFixture() *fixture {
	f := new(fixture)
	f.Tracker = NewTracker(func() time.Duration { return f.clock })
	f.state.Topics = f.state.Topics.With(orders, &catalog.Topic{ID: orders, Name: "orders"})
	return f
}

func (f *fixture) open(clientID string) *Conn {
	c := f.NewConn("10.0.0.7")
	c.Identify("kafka", "ann", clientID, false)
	return c
}

// write writes a record of 100 bytes to each of the first topics.
func (f *fixture) write(c *Conn, topics id.TopicID) {
	tally := c.Writes(f.clock)
	for i := range topics {
		tally.Add(orders+i, 1, 100)
	}
	tally.Flush()
}

func (f *fixture) list(clientID string) *protocol.ListClientsResponse {
	return f.Report(ClipFilter(&protocol.ListClientsRequest{ClientID: clientID}), &f.state)
}

func TestRatesAndExpiry(t *testing.T) {
	f := newFixture()
	c, idle := f.open("app"), f.open("idle")
	f.write(idle, 1)
	f.write(idle, 1)
	idle.Failed(protocol.ClientError{KafkaCode: 3})
	for range 450 {
		f.write(c, 1)
		f.clock += 100 * time.Millisecond
		if w := f.list("app").Clients[0].Writes[0]; f.clock >= window && w.RecordRate < 9.99 || w.ByteRate > 1001 {
			t.Fatalf("after %v: %+v", f.clock, w)
		}
	}
	c.Close()
	f.clock += 2 * window
	want := protocol.TopicTraffic{Topic: "orders", IdleMillis: 20_100, Records: 450}
	if got := f.list("app").Clients[0]; got.Connections != 0 || got.ClosedMillis != 20_000 || got.Writes[0] != want {
		t.Errorf("closed: %+v", got)
	}
	f.clock += history
	if got := f.list("").Clients; len(got) != 1 || got[0].Writes != nil || got[0].LastError != nil {
		t.Errorf("expired: %+v", got)
	}
	f.open("idle")
	if len(f.clients) != 1 || f.meters.Load() != 0 || f.list("").Truncated {
		t.Errorf("%d clients and %d meters remain: %+v", len(f.clients), f.meters.Load(), f.list(""))
	}
	if f.write(idle, 1); len(f.list("idle").Clients[0].Writes) != 1 {
		t.Error("an expired topic is not listed after its next use")
	}
}

func TestClosedClientsAreBounded(t *testing.T) {
	f := newFixture()
	c := f.open("writer")
	f.write(c, 1)
	for i := range 2 * maxClosed {
		c.Identify("kafka", "", strconv.Itoa(i), true)
		c.Failed(protocol.ClientError{Code: protocol.CodeLoginFailed})
	}
	if got := f.list("writer"); len(got.Clients) != 1 || !got.Truncated {
		t.Errorf("after many failed logins: %+v", got)
	}
	for i := range 2 * maxClosed {
		c.Identify("kafka", "ann", strconv.Itoa(i), false)
		f.write(c, 1)
	}
	c.Close()
	f.write(c, 2)
	if len(f.clients) != 2*maxClosed || f.meters.Load() != maxClosed {
		t.Errorf("%d clients and %d meters", len(f.clients), f.meters.Load())
	}
}

func TestMetersAreBounded(t *testing.T) {
	f := newFixture()
	first := f.open("first")
	if f.write(first, maxClientMeters+5); f.meters.Load() != maxClientMeters || !f.list("").Truncated {
		t.Errorf("one client has %d meters", f.meters.Load())
	}
	for i := range maxMeters / maxClientMeters {
		f.write(f.open(strconv.Itoa(i)), maxClientMeters)
	}
	if f.meters.Load() != maxMeters {
		t.Errorf("%d meters", f.meters.Load())
	}
	first.Close()
	if f.write(f.open("late"), 1); len(f.list("late").Clients[0].Writes) != 1 {
		t.Error("a closed client did not give way")
	}
}

func TestNamesAreClipped(t *testing.T) {
	f, name := newFixture(), "\xff"+strings.Repeat("é", 10_000)
	c := f.NewConn("10.0.0.7")
	c.SetSoftware(name, name)
	c.Identify("kafka", name, name, false)
	c.Failed(protocol.ClientError{Topic: name})
	got := f.list(name).Clients[0]
	for _, kept := range []string{got.User, got.ClientID, got.Software, got.Version, got.LastError.Topic} {
		if len(kept) > maxNameBytes || !utf8.ValidString(kept) {
			t.Errorf("kept %q", kept)
		}
	}
}

func TestMergeAddsBrokersAndFitsTheLimit(t *testing.T) {
	const limit, large = 20_000, 1 << 40
	list := NewList()
	for broker := range int64(3) {
		report := &protocol.ListClientsResponse{HistoryMillis: 5 + broker}
		for i := range 100 {
			report.Clients = append(report.Clients, protocol.ListedClient{
				ClientID: strconv.Itoa(i), Protocol: "native", Connections: 2,
				Reads:     []protocol.TopicTraffic{{Topic: "orders", IdleMillis: large + broker, Records: large, ByteRate: 1}},
				LastError: &protocol.ClientError{AgeMillis: large - broker},
			})
		}
		Merge(list, report, limit)
	}
	if n := protocol.EncodeResponse(1, list).Len(); n > limit || n < limit/2 || !list.Truncated || list.HistoryMillis != 5 {
		t.Errorf("%d bytes, truncated %v, history %d", n, list.Truncated, list.HistoryMillis)
	}
	want := protocol.TopicTraffic{Topic: "orders", IdleMillis: large, Records: 3 * large, ByteRate: 3}
	for _, c := range list.Clients {
		if c.Connections != 6 || len(c.Reads) != 1 || c.Reads[0] != want || c.LastError.AgeMillis != large-2 {
			t.Fatalf("%+v", c)
		}
	}
}

// request returns a function that tracks a request with one batch for each partition.
func request(partitions int) func() {
	c, b := newFixture().open("app"), make([]byte, batch.HeaderSize)
	return func() {
		c.Identify("kafka", "ann", "app", false)
		tally := c.Writes(0)
		for range partitions {
			tally.AddBatches(orders, b)
		}
		tally.Flush()
	}
}

func TestRequestDoesNotAllocate(t *testing.T) {
	if n := testing.AllocsPerRun(10, request(500)); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkRequest(b *testing.B) {
	for _, partitions := range []int{1, 500} {
		b.Run(strconv.Itoa(partitions), func(b *testing.B) {
			track := request(partitions)
			for b.Loop() {
				track()
			}
		})
	}
}
