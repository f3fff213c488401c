package exchange

import "net/netip"

// RuleHost returns an ACL's host in the canonical form that the catalog and client addresses use.
// An IP address has several spellings, and an ACL with another one would never match. "" becomes
// "*", and anything else that is not an address is returned unchanged.
func RuleHost(host string) string {
	if host == "" {
		return "*"
	}
	if address, err := netip.ParseAddr(host); err == nil {
		return address.Unmap().String()
	}
	return host
}
