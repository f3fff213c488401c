package gateway

import (
	"net"
	"runtime"
	"testing"
	"time"
)

func TestPeerClosedBehindUnreadBytes(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	if _, err := client.Write([]byte("ab")); err != nil {
		t.Fatal(err)
	}
	if _, err := server.Read(make([]byte, 1)); err != nil || peerClosed(server) {
		t.Fatalf("an open connection is reported as closed (read error: %v)", err)
	}
	client.Close()
	for deadline := time.Now().Add(time.Minute); !peerClosed(server); runtime.Gosched() {
		if time.Now().After(deadline) {
			t.Fatal("the close was not noticed")
		}
	}
}
