package gateway

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/native"
	"troupe/gateway/protocol"
)

// wireClient is a client on a connection.
type wireClient struct {
	t    testing.TB
	conn net.Conn
	next uint64
}

func (l *wireClient) send(m protocol.Message) uint64 {
	l.next++
	n := correlation(l.next, m.API())
	if _, err := l.conn.Write(wire(protocol.EncodeRequest(n, m))); err != nil {
		l.t.Errorf("send %v: %v", m.API(), err)
	}
	return n
}

func wire(f protocol.Frame) []byte {
	var all []byte
	for _, part := range f {
		all = append(all, part...)
	}
	return all
}

func (l *wireClient) receive() (uint64, decodedReply) {
	l.t.Helper()
	payload, err := protocol.ReadFrame(l.conn, protocol.DefaultFrameBytes)
	if err != nil {
		l.t.Fatalf("receive: %v", err)
	}
	header, body, err := protocol.ParseResponse(payload)
	if err != nil {
		l.t.Fatal(err)
	}
	a := decodedReply{err: header.Err}
	if a.err == nil {
		a.message = responseOf(header.Correlation).NewResponse()
		if err := body.Decode(a.message); err != nil {
			l.t.Fatal(err)
		}
	}
	return header.Correlation, a
}

func (l *wireClient) hello() *wireClient {
	l.t.Helper()
	l.send(&protocol.HelloRequest{Client: "line"})
	if _, a := l.receive(); a.err != nil {
		l.t.Fatal(a.err)
	}
	return l
}

// ends fails the test unless the server closes the connection without sending more.
func (l *wireClient) ends() {
	l.t.Helper()
	if rest, err := io.ReadAll(l.conn); len(rest) > 0 || (err != nil && !errors.Is(err, io.ErrClosedPipe)) {
		l.t.Errorf("the connection goes on: %d bytes, %v", len(rest), err)
	}
}

// serve starts a server, and returns a function that connects a client over a pipe.
func serve(t testing.TB, b exchange.Broker, limits Limits) (*Server, func() *wireClient) {
	s := NewServer(b, limits, slog.New(slog.DiscardHandler))
	t.Cleanup(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_ = s.Close(ctx) // cuts what a test left open
	})
	return s, func() *wireClient {
		client, server := net.Pipe()
		t.Cleanup(func() { client.Close() })
		s.take(server, s.portOf(s.listen(nil)))
		return &wireClient{t: t, conn: client}
	}
}

// listen returns the settings of a plaintext listener for the native protocol.
func (s *Server) listen(l net.Listener) Listener {
	return Listener{Listener: l, Language: native.Protocol{Limits: s.limits}}
}

func TestServerOverTCP(t *testing.T) {
	s, _ := serve(t, newFakeBroker(t, topic("a", 1)), Limits{})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error)
	go func() { served <- s.Serve(s.listen(listener)) }()
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	l := (&wireClient{t: t, conn: conn}).hello()
	large := batchOf(t, "v", 20_000, testStart)
	l.send(produceTo("a", 0, large))
	if _, a := l.receive(); a.err != nil || a.message.(*protocol.ProduceResponse).Partitions[0].Err != nil {
		t.Fatalf("produce: %+v", a)
	}
	l.send(fetchOf("a", 1000, 0))
	_, a := l.receive()
	got := fetched(t, a)[0].Batches
	if len(got) != 1 || !bytes.Equal(got[0][16:], large[16:]) {
		t.Errorf("%d batches came back, or another one", len(got))
	}
	// A client that closes its side still gets the responses to what it sent.
	l.send(&protocol.PingRequest{})
	if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if _, a := l.receive(); a.err != nil {
		t.Error(a.err)
	}
	l.ends()
	if err := s.Close(context.Background()); err != nil {
		t.Error(err)
	}
	if err := <-served; !errors.Is(err, ErrServerClosed) {
		t.Errorf("Serve returned %v", err)
	}
	if err := s.Serve(s.listen(listener)); !errors.Is(err, ErrServerClosed) {
		t.Errorf("serving again returned %v", err)
	}
}

// An invalid frame gets an error and closes its connection, but affects no other.
func TestGarbageEndsItsOwnConnection(t *testing.T) {
	_, dial := serve(t, newFakeBroker(t), Limits{})
	healthy := dial().hello()
	frame := func(payload string) []byte {
		return append(binary.BigEndian.AppendUint32(nil, uint32(len(payload))), payload...)
	}
	for _, c := range []struct {
		name  string
		hello bool
		bytes []byte
		code  protocol.Code
	}{
		{"no msgpack", true, frame("GET / HTTP/1.1"), protocol.CodeMalformed},
		{"an array of billions", true, frame("\xdd\xff\xff\xff\xff"), protocol.CodeMalformed},
		{"nested a thousand times", true, frame(string(bytes.Repeat([]byte{0x91}, 1000))), protocol.CodeMalformed},
		{"nothing", true, frame(""), protocol.CodeMalformed},
		{"a frame of 4 GB", true, []byte("\xff\xff\xff\xff"), protocol.CodeFrameTooLarge},
		{"a large frame before hello", false, []byte{0, 0, 0x10, 0x01}, protocol.CodeFrameTooLarge},
		{"HTTP before hello", false, []byte("GET / HTTP/1.1\r\n\r\n"), protocol.CodeFrameTooLarge},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := dial()
			l.t = t
			if c.hello {
				l.hello()
			}
			go func() { _, _ = l.conn.Write(c.bytes) }() // the server need not read it all
			if n, a := l.receive(); n != 0 || codeOf(a.err) != c.code {
				t.Errorf("got %v for request %d", a.err, n)
			}
			l.ends()
		})
	}
	healthy.send(&protocol.PingRequest{})
	if _, a := healthy.receive(); a.err != nil {
		t.Error(a.err)
	}
}

// At the limit of outstanding requests the socket is not read, until responses have been sent.
func TestInflightRequestsHoldBackTheSocket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := produceTo("a", 0, batchOf(t, "v", 1, testStart))
		const resultBytes = 1 << 10 // what a session reserves for one partition's result
		size := protocol.EncodeRequest(correlation(9, r.API()), r).Len()
		for _, limits := range []Limits{{InflightRequests: 2}, {InflightBytes: (size + resultBytes) * 3 / 2}} {
			b := newFakeBroker(t, topic("a", 1))
			_, dial := serve(t, b, limits)
			l := dial().hello()
			b.hold()
			go func() {
				for range 5 {
					l.send(r)
				}
			}()
			// The broker gets two, and no third however long it takes.
			synctest.Wait()
			if n := len(b.seen()); n != 2 {
				t.Fatalf("%+v: the broker has %d requests", limits, n)
			}
			b.release()
			for range 5 {
				if _, a := l.receive(); a.err != nil {
					t.Fatal(a.err)
				}
			}
			if n := len(b.seen()); n != 5 {
				t.Errorf("the broker has %d requests", n)
			}
		}
	})
}

// Close responds to every request that was read, ends all waits, and closes the connections.
func TestCloseDrains(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker(t, topic("a", 1))
		s, dial := serve(t, b, Limits{})
		l, idle := dial().hello(), dial().hello()
		waits := l.send(fetchOf("a", 60_000, 0))
		synctest.Wait()
		b.hold()
		produces := l.send(produceTo("a", 0, batchOf(t, "v", 1, testStart)))
		synctest.Wait()
		closed := make(chan error)
		go func() { closed <- s.Close(context.Background()) }()
		idle.ends()
		select {
		case err := <-closed:
			t.Fatalf("closed with a request unanswered: %v", err)
		default:
		}
		b.release()
		got := map[uint64]decodedReply{}
		for range 2 {
			n, a := l.receive()
			got[n] = a
		}
		as[*protocol.FetchResponse](t, got[waits])
		as[*protocol.ProduceResponse](t, got[produces])
		l.ends()
		if err := <-closed; err != nil {
			t.Error(err)
		}
		late := dial()
		late.ends()
	})
}

// When its context ends, Close aborts connections that still have outstanding requests.
func TestCloseCutsWhenItsContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker(t, topic("a", 1))
		s, dial := serve(t, b, Limits{})
		l := dial().hello()
		b.hold()
		l.send(produceTo("a", 0, batchOf(t, "v", 1, testStart)))
		synctest.Wait()
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		if err := s.Close(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
		l.ends()
		b.release() // the late response is harmless
		awaitNoConnections(s)
	})
}

// A client that sends nothing, goes idle or stops in a frame gets an error that names the timeout,
// and is disconnected.
func TestSilentClientsAreLetGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			limit  string
			limits Limits
			begin  func(dial func() *wireClient) *wireClient
		}{
			{"handshake_ms", Limits{HandshakeTime: time.Millisecond}, func(dial func() *wireClient) *wireClient { return dial() }},
			{"idle_ms", Limits{IdleTime: time.Millisecond}, func(dial func() *wireClient) *wireClient { return dial().hello() }},
			{"frame_ms", Limits{FrameTime: time.Millisecond}, func(dial func() *wireClient) *wireClient {
				l := dial().hello()
				if _, err := l.conn.Write([]byte{0, 0}); err != nil {
					t.Fatal(err)
				}
				return l
			}},
		} {
			s, dial := serve(t, newFakeBroker(t), c.limits)
			l := c.begin(dial)
			if n, a := l.receive(); n != 0 || codeOf(a.err) != protocol.CodeTimedOut || a.err.Details.Limit != c.limit {
				t.Errorf("%s: got %v", c.limit, a.err)
			}
			l.ends()
			awaitNoConnections(s)
		}
	})
}

// deadlines is a connection that records its read deadlines.
type deadlines struct {
	net.Conn
	set []time.Time
}

func (d *deadlines) SetReadDeadline(t time.Time) error {
	d.set = append(d.set, t)
	return d.Conn.SetReadDeadline(t)
}

// A client that sends Hello byte by byte gets no more time than a silent one: every byte has the
// deadline of the first. Its last byte never arrives, so that a late timer cannot make the slow
// client pass.
func TestASlowGreetingIsLetGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := serve(t, newFakeBroker(t), Limits{HandshakeTime: 20 * time.Millisecond})
		client, server := net.Pipe()
		defer client.Close()
		noted := &deadlines{Conn: server}
		s.take(noted, s.portOf(s.listen(nil)))
		go func() {
			greeting := wire(protocol.EncodeRequest(correlation(1, protocol.APIHello), &protocol.HelloRequest{Client: "slow"}))
			for _, b := range greeting[:len(greeting)-1] {
				if _, err := client.Write([]byte{b}); err != nil {
					return
				}
			}
		}()
		l := &wireClient{t: t, conn: client}
		if n, a := l.receive(); n != 0 || codeOf(a.err) != protocol.CodeTimedOut || a.err.Details.Limit != "handshake_ms" {
			t.Errorf("got %v", a.err)
		}
		l.ends()
		awaitNoConnections(s)
		for _, at := range noted.set {
			if !at.Equal(noted.set[0]) {
				t.Errorf("a deadline of %v became %v", noted.set[0], at)
			}
		}
	})
}

// A client is not idle while it waits for a response.
func TestAClientThatWaitsIsNotIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker(t, topic("a", 1))
		_, dial := serve(t, b, Limits{IdleTime: time.Millisecond})
		l := dial()
		b.hold()
		// In one piece, so that no idle time can pass between the two.
		both := append(wire(protocol.EncodeRequest(correlation(1, protocol.APIHello), &protocol.HelloRequest{})),
			wire(protocol.EncodeRequest(correlation(2, protocol.APIProduce), produceTo("a", 0, batchOf(t, "v", 1, testStart))))...)
		if _, err := l.conn.Write(both); err != nil {
			t.Fatal(err)
		}
		if _, a := l.receive(); a.err != nil {
			t.Fatal(a.err)
		}
		synctest.Wait()
		// Many idle times pass.
		<-time.After(20 * time.Millisecond)
		b.release()
		if _, a := l.receive(); a.err != nil {
			t.Errorf("the answer is %v", a.err)
		}
	})
}

// A client that does not read its responses is disconnected.
func TestAClientThatDoesNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker(t)
		s, dial := serve(t, b, Limits{WriteTime: time.Millisecond})
		l := dial()
		l.send(&protocol.HelloRequest{})
		awaitNoConnections(s)
	})
}

// A closed connection is released at once, even if its fetch could still wait.
func TestAClientThatLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker(t, topic("a", 1))
		s, dial := serve(t, b, Limits{})
		l := dial().hello()
		l.send(fetchOf("a", 60_000, 0))
		synctest.Wait()
		l.conn.Close()
		awaitNoConnections(s)
		if b.parked() != 0 {
			t.Errorf("%d fetches still wait", b.parked())
		}
	})
}

// disconnections signals each closed connection.
type disconnections chan struct{}

func (disconnections) Connected()        {}
func (d disconnections) Disconnected()   { d <- struct{}{} }
func (disconnections) TurnedAway()       {}
func (disconnections) Received(int)      {}
func (disconnections) Answered(Answered) {}

// The last reply reaches the client even if the server has not read all that the client wrote.
func TestTheLastReplyIsNotOvertakenByAReset(t *testing.T) {
	s, _ := serve(t, newFakeBroker(t), Limits{})
	closed := make(disconnections)
	s.Tell(closed)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = s.Serve(s.listen(listener)) }()
	for range 20 {
		conn, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		l := (&wireClient{t: t, conn: conn}).hello()
		if _, err := conn.Write(append([]byte{0, 0, 0, 1, 0xc1}, make([]byte, 100_000)...)); err != nil {
			t.Fatal(err)
		}
		if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		<-closed // the server is done with the connection before the client reads
		if _, a := l.receive(); codeOf(a.err) != protocol.CodeMalformed {
			t.Errorf("got %v", a.err)
		}
		conn.Close()
	}
}

// A connection beyond the limit gets an error that names the limit, and is closed. A slot that
// becomes free is reused.
func TestConnectionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for limit, limits := range map[string]Limits{
			"connections":             {Connections: 3, ConnectionsPerAddress: 9},
			"connections_per_address": {Connections: 9, ConnectionsPerAddress: 3},
		} {
			s, dial := serve(t, newFakeBroker(t), limits)
			served := []*wireClient{dial().hello(), dial().hello(), dial().hello()}
			for range 2 {
				over := dial()
				n, a := over.receive()
				if n != 0 || codeOf(a.err) != protocol.CodeThrottled || !a.err.Retriable || a.err.Details.Limit != limit || a.err.Details.WaitMillis == 0 {
					t.Errorf("%s: got %v %+v", limit, a.err, a.err)
				}
				over.ends()
			}
			for _, l := range served {
				l.send(&protocol.PingRequest{})
				if _, a := l.receive(); a.err != nil {
					t.Errorf("%s: one that is served got %v", limit, a.err)
				}
				l.conn.Close()
			}
			awaitNoConnections(s)
			dial().hello()
		}
	})
}

// awaitNoConnections waits until the server holds no connection.
func awaitNoConnections(s *Server) { s.ended.Wait() }
