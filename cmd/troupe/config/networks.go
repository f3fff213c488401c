package config

import (
	"errors"
	"net/netip"
	"strings"
)

// parseNetworks parses a value of the kind Networks. An address is a network of one host.
func parseNetworks(text string) ([]netip.Prefix, error) {
	if text == "" {
		return nil, nil
	}
	var networks []netip.Prefix
	for field := range strings.SplitSeq(text, ",") {
		field = strings.TrimSpace(field)
		network, err := netip.ParsePrefix(field)
		if addr, notAddr := netip.ParseAddr(field); notAddr == nil {
			network, err = addr.Unmap().Prefix(addr.Unmap().BitLen())
		}
		if err != nil {
			return nil, errors.New("must be a comma-separated list of IP addresses or networks, such as 127.0.0.1,10.0.4.0/24")
		}
		networks = append(networks, network.Masked())
	}
	return networks, nil
}

// Proxies returns the networks in TrustedProxies.
func (h HTTP) Proxies() []netip.Prefix {
	networks, _ := parseNetworks(h.TrustedProxies) // Load has validated them
	return networks
}
