package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"troupe/simulation/internal/hosting"
	"troupe/simulation/internal/stage"
)

const (
	loopback = "127.0.0.1"
	// acceptRetry is the delay after a failed accept, such as when no descriptor is free.
	acceptRetry = 100 * time.Millisecond
)

// internalPort returns the port by which the cluster knows a listener. Nothing listens on it, and no
// client sees it.
func internalPort(broker int, p hosting.Protocol) int32 { return int32(1 + 2*broker + int(p)) }

func internalAddress(broker int, p hosting.Protocol) string {
	return fmt.Sprintf("%s:%d", loopback, internalPort(broker, p))
}

// ports are the Kafka listeners of one process, by broker.
type ports []*net.TCPListener

// listen opens count consecutive ports, or any free ones if first is 0.
func listen(first, count int) (all ports, err error) {
	if last := first + count - 1; last > math.MaxUint16 {
		return nil, invalidError{fmt.Errorf("the run needs ports up to %d, but the highest is %d", last, math.MaxUint16)}
	}
	for i := range count {
		address := &net.TCPAddr{IP: net.ParseIP(loopback)}
		if first != 0 {
			address.Port = first + i
		}
		l, err := net.ListenTCP("tcp", address)
		if errors.Is(err, syscall.EADDRINUSE) && first != 0 {
			err = fmt.Errorf("port %d is in use, and the run needs ports %d to %d; choose another port, or 0 for any",
				address.Port, first, first+count-1)
		}
		if err != nil {
			all.close()
			return nil, err
		}
		all = append(all, l)
	}
	return all, nil
}

func (all ports) close() {
	for _, l := range all {
		l.Close()
	}
}

func (all ports) bootstrap() string {
	addresses := make([]string, len(all))
	for i, l := range all {
		addresses[i] = l.Addr().String()
	}
	return strings.Join(addresses, ",")
}

// advertised maps each internal port to the one that the process must use.
func (all ports) advertised() map[int32]int32 {
	mapping := map[int32]int32{}
	for broker, l := range all {
		mapping[internalPort(broker, hosting.Kafka)] = int32(l.Addr().(*net.TCPAddr).Port)
	}
	return mapping
}

// accept calls handle on a new goroutine for each connection, until the ports are closed.
func (all ports) accept(group *sync.WaitGroup, handle func(c *net.TCPConn, broker int)) {
	for broker, l := range all {
		group.Go(func() {
			for {
				c, err := l.AcceptTCP()
				if errors.Is(err, net.ErrClosed) {
					return
				} else if err != nil {
					time.Sleep(acceptRetry)
					continue
				}
				group.Go(func() { handle(c, broker) })
			}
		})
	}
}

// relay connects a client to a simulated broker until either closes. It calls beforeRequest between
// reading bytes from the client and passing them on.
func relay(client *net.TCPConn, p *stage.Process, broker int, beforeRequest func()) {
	defer client.Close()
	simulated, err := p.Dial(p.Context(), "tcp", internalAddress(broker, hosting.Kafka))
	if err != nil {
		_ = client.SetLinger(0) // a reset is the closest to a refusal, once the kernel has accepted
		return
	}
	responses := make(chan struct{})
	go func() {
		defer close(responses)
		_, _ = io.Copy(client, simulated)
		client.Close()
	}()
	// A client that reads nothing would block the copy for ever.
	defer context.AfterFunc(p.Context(), func() { client.Close() })()
	_, _ = io.Copy(hookedWriter{simulated, beforeRequest}, client)
	simulated.Close()
	<-responses
}

// hookedWriter calls a function before each write.
type hookedWriter struct {
	io.Writer
	before func()
}

// Write implements io.Writer.
func (w hookedWriter) Write(b []byte) (int, error) {
	w.before()
	return w.Writer.Write(b)
}
