package broker

import (
	"net"
	"testing"
)

func TestAnotherProgramsPortIsFound(t *testing.T) {
	other, err := listenTCP(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	_, port, _ := net.SplitHostPort(other.Addr().String())
	for address, want := range map[string]bool{"127.0.0.1:" + port: true, ":" + port: false, "127.0.0.1:0": false} {
		if got := servedOnLoopback(t.Context(), address); got != want {
			t.Errorf("%s: got %v", address, got)
		}
	}
}
