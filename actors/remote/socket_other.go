//go:build !linux

package remote

import (
	"net"
	"time"
)

// limitUnacknowledged leaves the detection of a cut to the keepalives.
func limitUnacknowledged(*net.TCPConn, time.Duration) error { return nil }
