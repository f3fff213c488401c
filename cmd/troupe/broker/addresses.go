package broker

import (
	"cmp"
	"net"
)

// isLoopback tells whether only this machine reaches a host. A name counts only if it is localhost: others may resolve to
// anything tomorrow.
func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// everywhere tells whether a host stands for all addresses of a machine, and so for none that others could connect to.
func everywhere(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}

// hostOf is an address without its port.
func hostOf(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	return host
}

// reached is the address under which others reach a port of this broker that is bound like this; "" if that is not known.
func (b *service) reached(bound string) string {
	host, port, err := net.SplitHostPort(bound)
	if err != nil {
		return ""
	}
	told := cmp.Or(b.config.Cluster.Advertise, hostOf(b.cluster.Gossip()))
	ip := net.ParseIP(host)
	switch {
	case host != "" && (ip == nil || !ip.IsUnspecified()) && (isLoopback(host) || b.config.Cluster.Advertise == ""):
		if isLoopback(host) && !isLoopback(told) {
			return "" // to others it would mean themselves
		}
		told = host
	case isLoopback(told):
		return "" // whoever comes from elsewhere stays with the address that they came by
	}
	return net.JoinHostPort(told, port)
}
