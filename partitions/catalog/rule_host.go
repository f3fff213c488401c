package catalog

import (
	"net/netip"
	"slices"
	"strings"
)

// maxAddressBytes bounds the text form of an IP address, including a zone.
const maxAddressBytes = 64

// CanonicalHost returns an IP address or a subnet as Rule.Host spells it, and any other text
// unchanged. As in Kafka, a subnet keeps the bits after its prefix, which have no effect.
func CanonicalHost(host string) string {
	if address, err := netip.ParseAddr(host); err == nil {
		return address.Unmap().String()
	}
	if subnet, err := netip.ParsePrefix(host); err == nil {
		return subnet.String()
	}
	return host
}

func isSubnet(host string) bool { return strings.Contains(host, "/") }

// validHost reports whether a rule can have the host. An IPv4-mapped subnet would match no client.
func validHost(host string) bool {
	if isSubnet(host) {
		subnet, err := netip.ParsePrefix(host)
		return err == nil && !subnet.Addr().Is4In6() && subnet.String() == host
	}
	return host == "*" || host != "" && len(host) <= maxAddressBytes && strings.Trim(host, "0123456789abcdef.:") == ""
}

// addressRange returns a subnet, or an address as the smallest subnet. For other text, the result
// is invalid: it has -1 bits and contains nothing.
func addressRange(host string) netip.Prefix {
	if isSubnet(host) {
		subnet, _ := netip.ParsePrefix(host)
		return subnet.Masked()
	}
	address, _ := netip.ParseAddr(host)
	address = address.Unmap()
	return netip.PrefixFrom(address, address.BitLen()) // drops the zone
}

// HostCovers reports whether a rule for host applies to all clients at other, which is a client's
// address or the host of another rule.
func HostCovers(host, other string) bool {
	if !isSubnet(host) {
		return host == "*" || host == other
	}
	outer, inner := addressRange(host), addressRange(other)
	return outer.Bits() <= inner.Bits() && outer.Contains(inner.Addr())
}

// HostIndex finds the hosts of rules that cover a client, without reading all rules. The zero value
// is ready to use.
type HostIndex struct {
	subnets map[netip.Prefix][]string // the distinct hosts with each addressRange
}

// Add records the host of a valid rule.
func (x *HostIndex) Add(host string) {
	if !isSubnet(host) {
		return
	}
	if x.subnets == nil {
		x.subnets = map[netip.Prefix][]string{}
	}
	if subnet := addressRange(host); !slices.Contains(x.subnets[subnet], host) {
		x.subnets[subnet] = append(x.subnets[subnet], host)
	}
}

// AppendCovering appends "*", a client's address, and the added subnets that contain it.
func (x *HostIndex) AppendCovering(hosts []string, client string) []string {
	hosts = append(hosts, "*", client)
	if x.subnets == nil {
		return hosts
	}
	own := addressRange(client)
	for bits := range own.Bits() + 1 {
		hosts = append(hosts, x.subnets[netip.PrefixFrom(own.Addr(), bits).Masked()]...)
	}
	return hosts
}
