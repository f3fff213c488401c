package membership

import (
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/hashicorp/memberlist"
)

// Limits on connections to the gossip port. Memberlist ends each after streamTimeout, but accepts
// any number, and reads a whole message before it authenticates it. Brokers connect rarely and
// briefly, and retry if they are rejected.
const (
	maxStreams     = 64
	maxHostStreams = 16      // from one host, so that it cannot take all
	streamBytes    = 4 << 20 // enough for the state of thousands of brokers
)

var errLongStream = errors.New("membership: gossip stream exceeds the size limit")

// transport wraps memberlist's transport. It limits inbound connections, and installs filter in
// front of serf's delegate.
//
// Serf sets that delegate only while it creates the memberlist. Memberlist then calls
// FinalAdvertiseAddr before it starts to listen, which is when begin installs the filter.
type transport struct {
	*memberlist.NetTransport
	begin    func()
	notice   func([]byte)      // called for each notice; set it before begin
	onReject func(host string) // called for each rejected connection
	streams  chan net.Conn
	closing  chan struct{} // closed by close: memberlist takes no more connections
	close    func()
	closed   chan struct{} // closed by ended: no more connections or packets arrive
	ended    func()

	mu    sync.Mutex
	count int
	hosts map[string]int // connections of each host; no zeros
}

// portAttempts is how often listen looks for a free port: the kernel chooses one for TCP, and the same one may be taken for UDP.
const portAttempts = 10

// listen creates a listening transport, and stores it and the port that the kernel chose in
// memberlist's configuration.
func listen(m *memberlist.Config, onReject func(host string)) (*transport, error) {
	attempts := 1
	if m.BindPort == 0 {
		attempts = portAttempts
	}
	on := &memberlist.NetTransportConfig{BindAddrs: []string{m.BindAddr}, BindPort: m.BindPort, Logger: m.Logger}
	var err error
	for range attempts {
		var inner *memberlist.NetTransport
		if inner, err = memberlist.NewNetTransport(on); err != nil {
			continue
		}
		if m.BindPort == 0 {
			m.BindPort = inner.GetAutoBindPort()
			m.AdvertisePort = m.BindPort
		}
		t := &transport{
			NetTransport: inner, onReject: onReject,
			streams: make(chan net.Conn), closing: make(chan struct{}), closed: make(chan struct{}), hosts: map[string]int{},
		}
		t.begin = sync.OnceFunc(func() { m.Delegate = noticeDelegate{filter{m.Delegate}, t.notice} })
		t.close, t.ended = sync.OnceFunc(func() { close(t.closing) }), sync.OnceFunc(func() { close(t.closed) })
		go t.accept()
		m.Transport = t
		return t, nil
	}
	return nil, fmt.Errorf("no address to listen on: %w", err)
}

// FinalAdvertiseAddr implements memberlist.Transport.
func (t *transport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	t.begin()
	return t.NetTransport.FinalAdvertiseAddr(ip, port)
}

// StreamCh implements memberlist.Transport.
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// Shutdown implements memberlist.Transport. Connections and packets that still arrive are dropped.
// It is idempotent: if memberlist fails to start, it sometimes calls Shutdown itself, and Open
// always does.
func (t *transport) Shutdown() error {
	t.close()
	defer t.ended()
	return t.NetTransport.Shutdown()
}

// accept passes connections to memberlist, within the limits, until the transport is closed.
func (t *transport) accept() {
	closing := t.closing
	var packets <-chan *memberlist.Packet // set while closing, to drop packets that memberlist no longer reads
	for {
		select {
		case conn := <-t.NetTransport.StreamCh():
			host := hostOf(conn)
			if !t.enter(host) {
				conn.Close()
				t.onReject(host)
				continue
			}
			s := &stream{Conn: conn, remaining: streamBytes, leave: sync.OnceFunc(func() { t.leave(host) })}
			select {
			case t.streams <- s:
			case <-t.closing:
				s.Close()
			}
		case <-packets:
		case <-closing:
			closing, packets = nil, t.NetTransport.PacketCh()
		case <-t.closed:
			return
		}
	}
}

func (t *transport) enter(host string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.count >= maxStreams || t.hosts[host] >= maxHostStreams {
		return false
	}
	t.count++
	t.hosts[host]++
	return true
}

func (t *transport) leave(host string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.count--
	t.hosts[host]--
	if t.hosts[host] == 0 {
		delete(t.hosts, host)
	}
}

// hostOf returns the remote address without its port, which changes with each connection.
func hostOf(conn net.Conn) string {
	address := conn.RemoteAddr().String()
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return address
}

// stream is an accepted connection. One goroutine reads it.
type stream struct {
	net.Conn
	remaining int // bytes that may still be read
	leave     func()
}

// Read returns errLongStream after streamBytes.
func (s *stream) Read(b []byte) (int, error) {
	if s.remaining == 0 {
		return 0, errLongStream
	}
	n, err := s.Conn.Read(b[:min(len(b), s.remaining)])
	s.remaining -= n
	return n, err
}

// Close closes the connection.
func (s *stream) Close() error {
	s.leave()
	return s.Conn.Close()
}
