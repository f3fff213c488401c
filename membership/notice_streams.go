package membership

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// noticeDialTimeout is short, so that TCP's backoff does not hide a machine that has come back.
	noticeDialTimeout = time.Second
	// noticeFlushTime limits how long Close waits for the last notices.
	noticeFlushTime = time.Second
	// noticeRepeat is the min time before TCP carries an unchanged notice to an address again.
	noticeRepeat = 5 * time.Second
	// missingRepeat, times the number of members, replaces it for MissingBroker. An address thus
	// accepts about 40 connections per second from a cluster of any size.
	missingRepeat = 25 * time.Millisecond
)

// noticeStreams sends notices over TCP in the background. Each route has at most one connection and
// one waiting notice, so an unresponsive broker delays no other and builds up no queue. It does not
// retry, because callers repeat their notices. It is safe for concurrent use.
type noticeStreams struct {
	deliver func(address string, notice []byte) error // ends in bounded time

	mu     sync.Mutex
	routes map[noticeRoute]*noticeStream
}

type noticeRoute struct {
	address string
	kind    byte
}

type noticeStream struct {
	waiting []byte        // the newest notice that has not been tried; nil unless running is set
	running chan struct{} // closed when the sending goroutine ends; nil if there is none
	sent    []byte        // the last notice that was delivered
	again   time.Time     // when sent may be repeated
}

// send queues a notice, unless the same one was delivered less than repeat ago.
func (n *noticeStreams) send(address string, notice []byte, repeat time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	route := noticeRoute{address, notice[0]}
	s := n.routes[route]
	if s == nil {
		now := time.Now()
		maps.DeleteFunc(n.routes, func(_ noticeRoute, s *noticeStream) bool {
			return s.running == nil && now.After(s.again)
		})
		s = &noticeStream{}
		n.routes[route] = s
	}
	s.waiting = notice
	if s.running == nil {
		s.running = make(chan struct{})
		go n.run(address, s, repeat)
	}
}

func (n *noticeStreams) run(address string, s *noticeStream, repeat time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for s.waiting != nil {
		notice := s.waiting
		s.waiting = nil
		if bytes.Equal(notice, s.sent) && time.Now().Before(s.again) {
			break
		}
		n.mu.Unlock()
		err := n.deliver(address, notice)
		n.mu.Lock()
		if err == nil {
			s.sent, s.again = notice, time.Now().Add(repeat)
		}
	}
	close(s.running)
	s.running = nil
}

// flush waits up to noticeFlushTime for the queued notices, except those to missing brokers.
func (n *noticeStreams) flush() {
	var running []chan struct{}
	n.mu.Lock()
	for route, s := range n.routes { // any order
		if s.running != nil && route.kind != missingBrokerNotice {
			running = append(running, s.running)
		}
	}
	n.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), noticeFlushTime)
	defer cancel()
	awaitAll(ctx, running)
}

// noticeRecipient is the node name by which the transport recognizes a dial for a notice. It is not sent.
const noticeRecipient = "notice"

// streamNotice sends a notice over a new TCP connection.
func (c *Cluster) streamNotice(address string, notice []byte) error {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	to := &memberlist.Node{Name: noticeRecipient, Addr: at.Addr().AsSlice(), Port: at.Port()}
	return c.serf.Memberlist().SendReliable(to, notice)
}

// DialAddressTimeout implements memberlist.NodeAwareTransport.
func (t *transport) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if to.Name != noticeRecipient {
		return t.NetTransport.DialAddressTimeout(to, timeout)
	}
	conn, err := t.NetTransport.DialAddressTimeout(to, noticeDialTimeout)
	if err != nil {
		return nil, err
	}
	_ = conn.SetDeadline(time.Now().Add(timeout)) // fails only on a closed connection
	return noticeConn{conn}, nil
}

// noticeConn is a connection that carries one notice.
type noticeConn struct{ net.Conn }

// Close waits until the recipient closes its end, which it does after handling the notice. Otherwise
// notices would fill the accept queue of a paused broker.
func (c noticeConn) Close() error {
	_, _ = io.CopyN(io.Discard, c.Conn, 1)
	return c.Conn.Close()
}
