package membership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
)

// bindAddress parses and resolves the address that gossip listens on. It returns ErrNoSecret if the
// address is not loopback and there is no key.
func bindAddress(ctx context.Context, bind string, secret bool) (ip net.IP, port int, err error) {
	host, text, err := net.SplitHostPort(bind)
	number, portErr := strconv.ParseUint(text, 10, 16)
	if err != nil || portErr != nil {
		return nil, 0, fmt.Errorf("invalid value %q for --gossip: must be HOST:PORT: %w", bind, ErrOption)
	}
	ip = net.IPv4zero
	if host != "" {
		if ip, err = lookUp(ctx, net.DefaultResolver.LookupNetIP, host); err != nil {
			return nil, 0, fmt.Errorf("--gossip %q: %w", bind, err)
		}
	}
	if !secret && !ip.IsLoopback() {
		return nil, 0, fmt.Errorf("--gossip %s is reachable from other machines: %w", bind, ErrNoSecret)
	}
	return ip, int(number), nil
}

// chooseAddress looks up the seeds for the first time, and returns the result of advertised.
func (c *Cluster) chooseAddress(ctx context.Context, bind net.IP) (net.IP, error) {
	o := c.options
	lookups := c.seeds.refresh(ctx)
	seeds, problems := c.seeds.current("")
	if c.seeds.pending() {
		c.log.Warn("DNS is slow or unreachable; this broker uses the addresses that it knows, and keeps trying",
			"reason", errors.Join(problems...))
	}
	ip, err := o.advertised(ctx, bind, seeds)
	if err == nil && ip == nil && bind.IsUnspecified() { // only a seed can show which interface to use
		awaitAll(ctx, lookups)
		seeds, _ = c.seeds.current("")
		ip, err = o.advertised(ctx, bind, seeds)
	}
	host, _, _ := net.SplitHostPort(o.Bind)
	if isMachineName(host) && bind.IsLoopback() || isMachineName(o.Advertise) && ip.IsLoopback() {
		c.log.Warn("this broker's host name resolves to loopback, so brokers on other machines cannot reach it",
			"next", "correct /etc/hosts, or use IP addresses in --gossip and --advertise")
	}
	return ip, err
}

// advertised returns the address at which other brokers reach this one. nil means the bind address,
// or memberlist's choice. A name that resolves to loopback is ignored if a seed may be on another
// machine.
func (o Options) advertised(ctx context.Context, bind net.IP, seeds []seed) (net.IP, error) {
	remote := slices.ContainsFunc(seeds, func(s seed) bool { return !slices.ContainsFunc(s.addresses, onLoopback) })
	if o.Advertise != "" {
		ip, err := lookUp(ctx, o.resolver(), o.Advertise)
		if err != nil {
			return nil, fmt.Errorf("--advertise %s: %w", o.Advertise, err)
		}
		if !remote || !ip.IsLoopback() || !isMachineName(o.Advertise) {
			return ip, nil
		}
	}
	if !bind.IsUnspecified() {
		return nil, nil
	}
	for _, s := range seeds {
		if remote && s.namesThisMachine() {
			continue
		}
		for _, address := range s.addresses {
			// Connecting over UDP sends nothing: it only makes the kernel choose a route.
			connection, err := new(net.Dialer).DialContext(ctx, "udp", address)
			if err != nil {
				continue
			}
			ip := connection.LocalAddr().(*net.UDPAddr).IP
			connection.Close()
			return ip, nil
		}
	}
	return nil, nil
}

// lookUp resolves a host to its first IPv4 address, or else to its first address.
func lookUp(ctx context.Context, lookup lookupFunc, host string) (net.IP, error) {
	if ip := net.ParseIP(host); ip != nil {
		return ip, nil
	}
	ips, err := lookup(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	first := slices.IndexFunc(ips, func(ip netip.Addr) bool { return ip.Unmap().Is4() })
	return ips[max(first, 0)].AsSlice(), nil
}

// onLoopback reports whether an ip:port is a loopback address.
func onLoopback(address string) bool {
	at, err := netip.ParseAddrPort(address)
	return err == nil && at.Addr().IsLoopback()
}

// gossipAddress formats an address as serf does.
func gossipAddress(ip net.IP, port uint16) string {
	address, _ := netip.AddrFromSlice(ip)
	return netip.AddrPortFrom(address.Unmap(), port).String()
}
