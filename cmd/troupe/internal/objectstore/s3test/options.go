package s3test

import (
	"context"
	"fmt"
	"net"
	"net/netip"

	"troupe/cmd/troupe/internal/objectstore"
	"troupe/simulation/seaweed"
)

// The keys that a Server accepts. On SeaweedFS, they may read, write and list, but not create buckets.
const (
	AccessKey = seaweed.AccessKey
	SecretKey = seaweed.SecretKey
)

// Options returns options that see only the given environment variables, and that can reach only
// loopback addresses.
func Options(environment map[string]string) objectstore.Options {
	return objectstore.Options{Getenv: func(name string) string { return environment[name] }, Dial: dialLoopback}
}

// Environment returns the variables that select an endpoint, with the keys of a Server.
func Environment(endpoint string) map[string]string {
	return map[string]string{"AWS_ENDPOINT_URL": endpoint, "AWS_ACCESS_KEY_ID": AccessKey, "AWS_SECRET_ACCESS_KEY": SecretKey}
}

func dialLoopback(ctx context.Context, network, address string) (net.Conn, error) {
	if a, err := netip.ParseAddrPort(address); err != nil || !a.Addr().IsLoopback() {
		return nil, fmt.Errorf("tests may not connect to %s", address)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}
