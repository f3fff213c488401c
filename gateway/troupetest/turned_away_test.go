package troupetest_test

import (
	"context"
	"net"
	"testing"

	"troupe/gateway"
	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// A client that hits the connection limit retries until another one disconnects.
func TestClientComesBackForAPlace(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithLimits(gateway.Limits{Connections: 1}))
	first := b.Client(t)
	if _, err := first.Ping(t.Context()); err != nil {
		t.Fatal(err)
	}
	dials := 0
	second := b.Client(t, client.WithDialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		dials++
		if dials == 3 {
			first.Close()
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}))
	if _, err := second.Ping(t.Context()); err != nil || dials < 3 {
		t.Errorf("after %d attempts: %v", dials, err)
	}
}
