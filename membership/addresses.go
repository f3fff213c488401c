package membership

import (
	"context"
	"fmt"
	"net"
	"net/netip"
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
		if ip, err = lookUp(ctx, host); err != nil {
			return nil, 0, fmt.Errorf("--gossip %q: %w", bind, err)
		}
	}
	if !secret && !ip.IsLoopback() {
		return nil, 0, fmt.Errorf("--gossip %s is reachable from other machines: %w", bind, ErrNoSecret)
	}
	return ip, int(number), nil
}

// advertised returns the address at which other brokers reach this one. nil means the bind address,
// or memberlist's choice.
func advertised(ctx context.Context, host string, bind net.IP, seeds []seed) (net.IP, error) {
	if host != "" {
		ip, err := lookUp(ctx, host)
		if err != nil {
			return nil, fmt.Errorf("--advertise %s: %w", host, err)
		}
		return ip, nil
	}
	if !bind.IsUnspecified() {
		return nil, nil
	}
	for _, s := range seeds {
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
func lookUp(ctx context.Context, host string) (net.IP, error) {
	if ip := net.ParseIP(host); ip != nil {
		return ip, nil
	}
	ips, err := net.DefaultResolver.LookupIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	for _, ip := range ips {
		if ip.To4() != nil {
			return ip, nil
		}
	}
	return ips[0], nil
}

// resolve looks up the current addresses of the seeds. A seed that cannot be resolved gets none.
func resolve(ctx context.Context, names []string) (seeds []seed, problems []error) {
	for _, name := range names {
		s := seed{name: name}
		host, port, err := splitSeed(name)
		if err == nil {
			var ips []netip.Addr
			if ips, err = net.DefaultResolver.LookupNetIP(ctx, "ip", host); err == nil {
				for _, ip := range ips {
					s.addresses = append(s.addresses, netip.AddrPortFrom(ip.Unmap(), port).String())
				}
			}
		}
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", name, err))
		}
		seeds = append(seeds, s)
	}
	return seeds, problems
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
