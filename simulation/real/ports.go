package real

import (
	"net"
	"os"
	"strconv"
	"sync/atomic"
)

// The ports for brokers that share the host's network. They lie below the ephemeral range, so no
// outgoing connection takes one between its selection and the broker's start.
const (
	firstFreePort = 12_000
	freePorts     = 20_000
)

// portsTried keeps this process from selecting a port twice.
var portsTried atomic.Int64

// listenFree listens on a free port. Each process starts its search at a different one.
func listenFree(host string) (l net.Listener, err error) {
	for range 100 {
		port := firstFreePort + (int64(os.Getpid())*7919+portsTried.Add(1))%freePorts
		if l, err = net.Listen("tcp", net.JoinHostPort(host, strconv.FormatInt(port, 10))); err == nil {
			break
		}
	}
	return l, err
}
