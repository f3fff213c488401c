//go:build !linux

package gateway

import "net"

// peerClosed returns false: on this system, only the reader notices a closed connection.
func peerClosed(net.Conn) bool { return false }
