package exchange

import "troupe/partitions/catalog"

// RuleHost returns an ACL's host in the canonical form that the catalog and client addresses use.
// An IP address has several spellings, and an ACL with another one would never match. "" becomes
// "*", and anything else that is not an address or a subnet is returned unchanged.
func RuleHost(host string) string {
	if host == "" {
		return "*"
	}
	return catalog.CanonicalHost(host)
}
