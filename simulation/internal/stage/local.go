package stage

import (
	"cmp"
	"context"
	"net"
	"strings"
	"syscall"
	"time"

	"troupe/simulation/internal/hosting"
)

// localListener accepts connections between processes. They are in memory and have no network faults, but
// close when either process ends. It implements net.Listener.
type localListener struct {
	process *Process
	address address
	conns   chan net.Conn
	ctx     context.Context // canceled once it is closed
	cancel  context.CancelFunc
}

// Listen returns a listener that other processes can dial. An address without a host gets the process's name.
func (p *Process) Listen(at string) (net.Listener, error) {
	host, port, err := net.SplitHostPort(at)
	if err != nil {
		return nil, err
	}
	if net.ParseIP(host).IsUnspecified() {
		host = ""
	}
	s := p.stage
	at = net.JoinHostPort(cmp.Or(host, p.Name()), port)
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, broker := s.listeners[at]; broker || s.local[at] != nil && s.local[at].ctx.Err() == nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Addr: address(at), Err: syscall.EADDRINUSE}
	}
	l := &localListener{process: p, address: address(at), conns: make(chan net.Conn)}
	l.ctx, l.cancel = context.WithCancel(p.ctx)
	s.local[at] = l
	return l, nil
}

// Accept implements net.Listener.
func (l *localListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.ctx.Done():
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.address, Err: net.ErrClosed}
	}
}

// Close implements net.Listener.
func (l *localListener) Close() error {
	l.cancel()
	return nil
}

// Addr implements net.Listener.
func (l *localListener) Addr() net.Addr { return l.address }

// dialLocal connects to an address that is no broker's.
func (p *Process) dialLocal(ctx context.Context, to string) (net.Conn, error) {
	s := p.stage
	s.mu.Lock()
	l := s.local[to]
	s.mu.Unlock()
	if host, _, _ := net.SplitHostPort(to); l == nil && s.Current(host) == nil {
		s.bridge.note(func() {
			s.warn("%s dialed %q, where no simulated broker listens; the Kafka addresses are %s",
				p.Name(), to, strings.Join(s.Addresses(hosting.Kafka), ", "))
		})
	}
	if l != nil && l.ctx.Err() == nil && p.ctx.Err() == nil {
		near, far := net.Pipe()
		accepted := l.process.own(far)
		select {
		case l.conns <- accepted:
			return p.own(near), nil
		case <-l.ctx.Done():
		case <-p.ctx.Done():
		case <-ctx.Done():
		}
		accepted.Close()
	}
	time.Sleep(refusalDelay)
	return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: address(to), Err: cmp.Or[error](ctx.Err(), syscall.ECONNREFUSED)}
}

// localConn is one process's end of a connection.
type localConn struct {
	net.Conn
	process *Process
	disown  func() bool
}

func (p *Process) own(c net.Conn) net.Conn {
	return &localConn{c, p, context.AfterFunc(p.ctx, func() { c.Close() })}
}

// Write implements net.Conn.
func (c *localConn) Write(b []byte) (int, error) {
	if c.process.cutOff.Load() || c.process.ctx.Err() != nil {
		c.Close()
	}
	return c.Conn.Write(b)
}

// Close implements net.Conn.
func (c *localConn) Close() error {
	c.disown()
	return c.Conn.Close()
}
