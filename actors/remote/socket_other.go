//go:build !linux

package remote

import (
	"net"
	"time"
)

// limitUnacknowledged leaves the detection of a cut to the keepalives.
func limitUnacknowledged(*net.TCPConn, time.Duration) error { return nil }

// eagerWriter leaves all writes to the connection's goroutine.
type eagerWriter struct{}

func (*eagerWriter) attach(*net.TCPConn) error { return nil }

func (*eagerWriter) write([]byte) int { return 0 }
