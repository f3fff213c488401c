package login

import (
	"net"
	"slices"
	"strings"
)

// AddBrokers appends the advertised addresses of a cluster's brokers to those that l already has.
// It omits addresses that the user's machine cannot reach or that the login cannot be used with.
func (l *Login) AddBrokers(advertised []string) {
	addresses, local := splitAddresses(l.Broker), onLoopback(l.Broker)
	// One non-loopback address would switch such a login to TLS with the system's CAs.
	plaintext := local && l.Authority == nil && !l.System
	for _, address := range advertised {
		host, _, err := net.SplitHostPort(address)
		ip := net.ParseIP(host)
		switch {
		case err != nil, host == "", ip.IsUnspecified(), ip.IsLinkLocalUnicast():
		case onLoopback(address) && !local: // it would mean the user's own machine
		case !onLoopback(address) && plaintext:
		case !slices.Contains(addresses, address):
			addresses = append(addresses, address)
		}
	}
	l.Broker = strings.Join(addresses, ",")
}

func splitAddresses(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}
