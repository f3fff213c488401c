package broker

import (
	"cmp"
	"net"
)

// isLoopback reports whether a host is reachable only from this machine. The only name that counts
// is localhost, because others may resolve differently later.
func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// isWildcard reports whether a host means all addresses of a machine, so that others cannot connect
// to it.
func isWildcard(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}

// hostOf returns an address without its port.
func hostOf(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	return host
}

// advertisedAddress returns the address at which others can reach a port with the given bind
// address, or "" if that is unknown.
func (b *service) advertisedAddress(bound string) string {
	host, port, err := net.SplitHostPort(bound)
	if err != nil {
		return ""
	}
	advertised := cmp.Or(b.config.Cluster.Advertise, hostOf(b.cluster.Gossip()))
	ip := net.ParseIP(host)
	switch {
	case host != "" && (ip == nil || !ip.IsUnspecified()) && (isLoopback(host) || b.config.Cluster.Advertise == ""):
		if isLoopback(host) && !isLoopback(advertised) {
			return "" // other machines would connect to themselves
		}
		advertised = host
	case isLoopback(advertised):
		return "" // remote clients keep using the address that they connected to
	}
	return net.JoinHostPort(advertised, port)
}
