package gateway

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"testing"

	"troupe/gateway/protocol"
	"troupe/simulation/testenv"
)

// socketPair connects two sockets with small buffers.
func socketPair(t *testing.T) (client, server net.Conn) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if client, err = net.Dial("tcp", listener.Addr().String()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	if server, err = listener.Accept(); err != nil {
		t.Fatal(err)
	}
	const little = 64 << 10
	if err := client.(*net.TCPConn).SetReadBuffer(little); err != nil {
		t.Fatal(err)
	}
	if err := server.(*net.TCPConn).SetWriteBuffer(little); err != nil {
		t.Fatal(err)
	}
	return client, server
}

// dialSocket connects a client to a server over a socket with small buffers.
func dialSocket(t *testing.T, s *Server) *wireClient {
	t.Helper()
	client, server := socketPair(t)
	s.take(server, s.portOf(s.listen(nil)))
	return &wireClient{t: t, conn: client}
}

// A socket that takes a part of the bytes leaves exactly the others.
func TestDirectWriterReturnsWhatIsLeft(t *testing.T) {
	client, server := socketPair(t)
	defer server.Close()
	w := newDirectWriter(server)
	if w == nil {
		testenv.Unsupported(t, "every write may wait here")
	}
	all := make([]byte, 16<<20)
	for i := range all {
		all[i] = byte(i / 251)
	}
	rest, err := w.write(all)
	if err != nil || len(rest) == 0 || len(rest) == len(all) {
		t.Fatalf("%d of %d bytes are left, %v", len(rest), len(all), err)
	}
	taken := make([]byte, len(all)-len(rest))
	if _, err := io.ReadFull(client, taken); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(append(taken, rest...), all) {
		t.Error("what was taken and what is left are not the whole")
	}
}

// A client that sends many requests and reads no responses delays no other client. Once it reads,
// it gets every response, in order.
func TestBriefRepliesThatTheClientDoesNotTake(t *testing.T) {
	s, _ := serve(t, newFakeBroker(t, topic("a", 1)), Limits{InflightRequests: 1 << 20})
	slow, other := dialSocket(t, s).hello(), dialSocket(t, s).hello()
	const pings = 20_000
	var all []byte
	for i := range uint64(pings) {
		all = append(all, wire(protocol.EncodeRequest(correlation(i+1, protocol.APIPing), &protocol.PingRequest{}))...)
	}
	if _, err := slow.conn.Write(all); err != nil {
		t.Fatal(err)
	}
	for range 100 {
		other.send(&protocol.PingRequest{})
		if _, a := other.receive(); a.err != nil {
			t.Fatal(a.err)
		}
	}
	from := bufio.NewReader(slow.conn)
	for i := range uint64(pings) {
		payload, err := protocol.ReadFrame(from, protocol.DefaultFrameBytes)
		if err != nil {
			t.Fatalf("answer %d of %d: %v", i+1, pings, err)
		}
		header, _, err := protocol.ParseResponse(payload)
		if err != nil || header.Err != nil || header.Correlation != correlation(i+1, protocol.APIPing) {
			t.Fatalf("answer %d is %+v, %v", i+1, header, err)
		}
	}
	slow.send(&protocol.PingRequest{}) // sent directly again, after a write that had to wait
	if _, a := slow.receive(); a.err != nil {
		t.Fatal(a.err)
	}
}
