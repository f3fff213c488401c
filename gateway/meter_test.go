package gateway

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/native"
	"troupe/gateway/protocol"
)

// recordingMeter is a Meter that records every call.
type recordingMeter struct {
	mu                          sync.Mutex
	connected, gone, turned     int
	received, bytesIn, bytesOut int
	answers                     map[string]int
	errors                      []protocol.Code
	longest                     time.Duration
	settled                     chan struct{} // one for each Disconnected
}

func (b *recordingMeter) note(f func()) { b.mu.Lock(); defer b.mu.Unlock(); f() }

func (b *recordingMeter) Connected()  { b.note(func() { b.connected++ }) }
func (b *recordingMeter) TurnedAway() { b.note(func() { b.turned++ }) }

func (b *recordingMeter) Disconnected() {
	b.note(func() { b.gone++ })
	b.settled <- struct{}{}
}

func (b *recordingMeter) Received(bytes int) { b.note(func() { b.received++; b.bytesIn += bytes }) }

func (b *recordingMeter) Answered(a Answered) {
	b.note(func() {
		b.answers[a.API]++
		b.bytesOut += a.Bytes
		b.errors = append(b.errors, a.Errors...)
		b.longest = max(b.longest, a.Took)
	})
}

// TestMeter counts two served connections and a rejected one, and requests that succeed, fail in
// part, fail, or cannot be parsed.
func TestMeter(t *testing.T) {
	b := &recordingMeter{answers: map[string]int{}, settled: make(chan struct{}, 8)}
	server, dial := serve(t, newFakeBroker(t, topic("orders", 1)), Limits{Connections: 2})
	server.Tell(b)
	began := time.Now()
	first, second := dial().hello(), dial().hello()
	third := dial()
	if _, a := third.receive(); a.err == nil || a.err.Code != protocol.CodeThrottled {
		t.Fatalf("one too many: %+v", a)
	}
	for _, m := range []protocol.Message{
		&protocol.PingRequest{},
		produceTo("nowhere", 0, nil),
		produceTo("orders", 99, batchOf(t, "x", 1, 1)),
	} {
		first.send(m)
		first.receive()
	}
	if _, err := second.conn.Write([]byte{0, 0, 0, 1, 0xc1}); err != nil { // a byte that msgpack does not know
		t.Fatal(err)
	}
	if _, a := second.receive(); a.err == nil || a.err.Code != protocol.CodeMalformed {
		t.Fatalf("%+v", a)
	}
	first.conn.Close()
	second.conn.Close()
	<-b.settled
	<-b.settled

	b.mu.Lock()
	defer b.mu.Unlock()
	if b.connected != 2 || b.gone != 2 || b.turned != 1 || b.received != 6 || b.bytesIn == 0 || b.bytesOut == 0 {
		t.Errorf("%+v", b)
	}
	want := map[string]int{"Hello": 2, "Ping": 1, "Produce": 2, "": 1}
	if diff := cmp.Diff(want, b.answers); diff != "" {
		t.Error(diff)
	}
	errors := []protocol.Code{protocol.CodeUnknownTopic, protocol.CodeUnknownTopic, protocol.CodeMalformed}
	if diff := cmp.Diff(errors, b.errors); diff != "" {
		t.Error(diff)
	}
	if b.longest > time.Since(began) {
		t.Errorf("a request took %v of a test that began %v ago", b.longest, time.Since(began))
	}
}

// The server's meter counts all clients, and a listener's meter only its own.
func TestMetersOfOneListener(t *testing.T) {
	all, some := &recordingMeter{answers: map[string]int{}, settled: make(chan struct{}, 8)}, &recordingMeter{answers: map[string]int{}, settled: make(chan struct{}, 8)}
	server, dial := serve(t, newFakeBroker(t, topic("orders", 1)), Limits{})
	server.Tell(all)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = server.Serve(Listener{Listener: l, Language: native.Protocol{}, Meters: []Meter{some}}) }()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Write([]byte{0, 0, 0, 1, 0xc1}); err != nil {
		t.Fatal(err)
	}
	<-some.settled
	conn.Close()
	<-all.settled
	first := dial().hello()
	first.conn.Close()
	<-all.settled
	for name, b := range map[string]*recordingMeter{"all": all, "some": some} {
		want := map[string]int{"": 1, "Hello": 1}
		if b == some {
			delete(want, "Hello")
		}
		b.note(func() {
			if d := cmp.Diff(want, b.answers); d != "" || b.connected != len(want) || b.gone != len(want) || b.received != len(want) {
				t.Errorf("%s: %+v (-want +got):\n%s", name, b, d)
			}
		})
	}
}

// When a connection is aborted, the meter still gets Answered for every Received.
func TestMeterOfTheCut(t *testing.T) {
	b := &recordingMeter{answers: map[string]int{}, settled: make(chan struct{}, 8)}
	server, dial := serve(t, newFakeBroker(t, topic("orders", 1)), Limits{})
	server.Tell(b)
	l := dial().hello()
	for range 3 {
		l.send(fetchOf("orders", 60_000, 0))
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = server.Close(ctx)
	<-b.settled
	b.mu.Lock()
	defer b.mu.Unlock()
	answered := 0
	for _, n := range b.answers {
		answered += n
	}
	if b.received < 3 || answered != b.received {
		t.Errorf("%d received, %d answered", b.received, answered)
	}
}
