package broker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"syscall"
	"time"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

// listen opens the gateway's port.
func (b *service) listen(ctx context.Context) (net.Listener, error) {
	named, address := b.named("gateway"), b.config.Gateway.Address
	if _, _, err := net.SplitHostPort(address); err != nil {
		return nil, terminal.Usagef("%s: invalid address %q: must be HOST:PORT, such as %s",
			named, address, client.DefaultBroker)
	}
	listener, err := listenTCP(ctx, address)
	if err != nil {
		return nil, cannotListen("gateway", named, address, err)
	}
	return listener, nil
}

// listenTCP opens a port for clients. Unlike Linux, macOS lets a listener on loopback hide another
// program's wildcard listener, whose local clients would then reach this broker.
func listenTCP(ctx context.Context, address string) (net.Listener, error) {
	if runtime.GOOS != "linux" && servedOnLoopback(ctx, address) {
		return nil, fmt.Errorf("listen tcp %s: %w", address, syscall.EADDRINUSE)
	}
	return new(net.ListenConfig).Listen(ctx, "tcp", address)
}

// servedOnLoopback reports whether address is on loopback, and a program accepts connections there.
func servedOnLoopback(ctx context.Context, address string) bool {
	if host, port, _ := net.SplitHostPort(address); !isLoopback(host) || port == "0" {
		return false
	}
	other, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", address)
	if err == nil {
		other.Close()
	}
	return err == nil
}

// cannotListen explains a failure to listen and what to do about it. named is the setting to
// change, as the operator wrote it.
func cannotListen(flag, named, address string, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE) && (flag == "http" || flag == "registry" || flag == "rest"):
		return fmt.Errorf(
			"%s %s is taken (address already in use); choose another address, or '' to disable the listener",
			named, address)
	case errors.Is(err, syscall.EADDRINUSE) && flag != "gateway":
		return fmt.Errorf("%s %s is taken (address already in use), possibly by another broker; "+
			"choose another address", named, address)
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%s %s is taken (address already in use); check for a running broker with `troupe cluster "+
			"status --broker %s`, or choose another address", named, address, address)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%s %s: permission denied; choose a port above 1023", named, address)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%s %s: this machine does not have that address; choose a local address", named, address)
	}
	return fmt.Errorf("%s %s: %w", named, address, err)
}

// checkExposure rejects peer, gossip and seed addresses outside loopback unless credentials secure
// them.
func (b *service) checkExposure() error {
	secret := b.config.Cluster.SecretFile != ""
	for _, one := range []struct{ flag, address string }{{"peer", b.config.Peer.Address}, {"gossip", b.config.Gossip.Address}} {
		host, _, err := net.SplitHostPort(one.address)
		if err != nil {
			return terminal.Usagef("%s: invalid address %q: must be HOST:PORT", b.named(one.flag), one.address)
		}
		if !isLoopback(host) && !secret && (one.flag == "gossip" || b.config.Cluster.Certificate == "") {
			return terminal.Usagef("%s %s is not a loopback address, so a cluster secret is required; "+
				"create one with `troupe secret new` and pass it to every broker with --secret-file",
				b.named(one.flag), one.address)
		}
	}
	for _, seed := range b.config.Cluster.Seeds() {
		host, _, err := net.SplitHostPort(seed)
		if err != nil {
			host = seed
		}
		if ip := net.ParseIP(host); ip != nil && !ip.IsLoopback() && !secret {
			return terminal.Usagef("%s %s is not a loopback address, so a cluster secret is required; "+
				"create one with `troupe secret new` and pass it to every broker with --secret-file",
				b.named("join"), seed)
		}
	}
	return nil
}

// checkPorts reports a peer or gossip port that is in use early and with a clear message. The
// packages that listen there start later.
func (b *service) checkPorts(ctx context.Context) error {
	for _, one := range []struct{ flag, address string }{{"peer", b.config.Peer.Address}, {"gossip", b.config.Gossip.Address}} {
		listener, err := new(net.ListenConfig).Listen(ctx, "tcp", one.address)
		if err != nil {
			return cannotListen(one.flag, b.named(one.flag), one.address, err)
		}
		listener.Close()
	}
	return nil
}
