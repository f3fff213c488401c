package hostcheck

import (
	"net"
	"net/netip"
	"slices"
	"strings"
)

// reserved lists the suffixes of names that cannot be registered: those of RFC 2606, RFC 6762 and
// RFC 8375, and Kubernetes services.
var reserved = []string{".localhost", ".local", ".internal", ".test", ".home.arpa", ".svc"}

// Allowed reports whether a Host header is one of hosts or cannot be controlled by an attacker.
func Allowed(host string, hosts []string) bool {
	name := host
	if bare, _, err := net.SplitHostPort(host); err == nil {
		name = bare
	}
	name = strings.ToLower(strings.TrimSuffix(strings.Trim(name, "[]"), "."))
	if _, err := netip.ParseAddr(name); err == nil {
		return true
	}
	if name == "" || !strings.Contains(name, ".") { // HTTP/1.0, or a single-label local name
		return true
	}
	return slices.ContainsFunc(reserved, func(end string) bool { return strings.HasSuffix(name, end) }) ||
		slices.ContainsFunc(hosts, func(own string) bool { return strings.EqualFold(own, name) })
}
