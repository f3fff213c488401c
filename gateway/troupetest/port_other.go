//go:build !linux

package troupetest

// reservePort leaves the choice of a port to the first listener. On this system, a listener cannot
// share its address with a socket that reserves it.
func reservePort() (address string, release func() error, err error) {
	return "127.0.0.1:0", func() error { return nil }, nil
}
