package remote

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"troupe/partitions/id"
)

// Link is one broker's end of the links to all others.
type Link struct {
	options  Options
	log      *slog.Logger
	now      func() time.Time
	keys     *keyring
	known    *knownPeers
	peerLog  *peerLog
	listener net.Listener
	inbound  inboundSet
	receiver *receiver

	closing context.Context // done once Close has ended the dialed links
	stop    context.CancelFunc
	running sync.WaitGroup // the goroutines of the listener and of all connections
	close   sync.Once

	mu     sync.RWMutex // held for reading while a frame is queued
	closed bool
	peers  map[id.Node]*peer
}

// Open starts listening for other brokers. It returns ErrOptions, ErrUnsecured, or an error from
// binding the port.
func Open(o Options) (*Link, error) {
	if err := o.complete(); err != nil {
		return nil, err
	}
	l := &Link{
		options: o, log: o.Log, now: o.Now, keys: &keyring{self: o.Identity, now: o.Now},
		known:   &knownPeers{self: o.Identity, remember: o.Remember, lastSeen: map[id.Node]Identity{}},
		peerLog: &peerLog{log: o.Log, now: o.Now, throttles: map[logKey]*logThrottle{}},
		inbound: inboundSet{open: map[*socket]*secureConn{}, handshakes: map[string]int{}},
		peers:   map[id.Node]*peer{},
	}
	for _, i := range o.Met {
		l.known.lastSeen[i.Node] = i
	}
	if err := l.loadKeys(); err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", o.Listen)
	if err != nil {
		return nil, fmt.Errorf("remote: cannot listen on %s: %w; check whether another broker is using the port",
			o.Listen, err)
	}
	l.listener, l.receiver = listener, newReceiver(l)
	l.closing, l.stop = context.WithCancel(context.Background())
	l.running.Go(l.accept)
	l.log.Info("listening for peers", "address", l.Addr(), "advertised", o.Advertise, "encrypted", l.keys.secured())
	return l, nil
}

func (l *Link) loadKeys() error {
	switch {
	case l.options.Certificates != nil:
		return l.keys.setCertificates(*l.options.Certificates)
	case len(l.options.Secrets) > 0:
		return l.keys.setSecrets(l.options.Secrets)
	}
	return nil
}

// Addr returns the listen address, with the port that was chosen.
func (l *Link) Addr() string { return l.listener.Addr().String() }

// Send queues a frame for a node. The frame must not be modified afterwards. Send never blocks, and
// the frames of one caller arrive in order.
//
// It returns false if the frame is too large, the node's address is unknown, the next connection
// attempt is not due yet, the peer's budget is exhausted, or the link is closed. true does not
// guarantee delivery.
func (l *Link) Send(to id.Node, frame []byte) bool { return l.SendParts(to, [][]byte{frame}) }

// SendParts is like Send for the frame that is the concatenation of parts. It does not copy them:
// neither the slice nor the bytes may be changed afterwards.
func (l *Link) SendParts(to id.Node, parts [][]byte) bool { return l.SendLeased(to, parts, nil) }

// SendLeased is like SendParts. Unless release is nil, the link calls it at most once, on any
// goroutine, and does not read the parts afterwards. It need not call it for a frame that is lost.
func (l *Link) SendLeased(to id.Node, parts [][]byte, release func()) bool {
	return l.send(to, queuedFrame{parts: parts, release: release}, (*peer).send)
}

func (l *Link) send(to id.Node, frame queuedFrame, queue func(*peer, queuedFrame) bool) bool {
	for _, part := range frame.parts {
		frame.size += len(part)
	}
	if frame.size > MaxFrame || to == l.options.Identity.Node || to == 0 {
		return false
	}
	l.mu.RLock()
	p := l.peers[to]
	if p != nil && !l.closed {
		defer l.mu.RUnlock()
		return queue(p, frame)
	}
	l.mu.RUnlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return false
	}
	p = l.peers[to]
	if p == nil {
		if len(l.peers) >= maxKnownPeers {
			return false
		}
		p = &peer{link: l, node: to, bulk: &peer{link: l, node: to}}
		l.peers[to] = p
	}
	return queue(p, frame)
}

// Queued returns how much of PeerBytes is taken by the frames that wait to be sent to a node.
func (l *Link) Queued(to id.Node) int {
	l.mu.RLock()
	p := l.peers[to]
	l.mu.RUnlock()
	if p == nil {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dialed == nil {
		return 0
	}
	return p.dialed.bytes
}

// renew is called when a node has connected to this broker. See peer.renew.
func (l *Link) renew(instance Identity) {
	l.mu.RLock()
	p := l.peers[instance.Node]
	l.mu.RUnlock()
	if p != nil {
		p.renew(instance)
		p.bulk.renew(instance)
	}
}

// SetSecrets replaces the secrets. All are accepted, and the first is used from the next connection
// on. Links that began under a removed secret are closed, and reconnect. It returns ErrSecret if
// there are no secrets, and ErrOptions if links are unencrypted or use an operator's certificates.
func (l *Link) SetSecrets(secrets []Secret) error {
	if !l.keys.secured() || l.options.Certificates != nil {
		return fmt.Errorf("this broker was started without a cluster secret; restart the broker to use a secret: %w",
			ErrOptions)
	}
	if err := l.keys.setSecrets(secrets); err != nil {
		return err
	}
	l.closeUntrusted()
	return nil
}

// SetCertificates replaces the operator's certificates, for new connections. Links whose CA was
// removed are closed, and reconnect. It returns ErrCertificates, or ErrOptions if the Link was
// opened without certificates.
func (l *Link) SetCertificates(c Certificates) error {
	if l.options.Certificates == nil {
		return fmt.Errorf("this broker was started without certificates; restart the broker to use certificates: %w",
			ErrOptions)
	}
	if err := l.keys.setCertificates(c); err != nil {
		return err
	}
	l.closeUntrusted()
	return nil
}

// closeUntrusted ends the connections whose peer is no longer trusted.
func (l *Link) closeUntrusted() {
	l.inbound.closeUntrusted(l.keys)
	for _, d := range l.dialedLinks() {
		if d.untrusted() {
			d.end(errWithdrawn)
		}
	}
}

// dialedLinks returns the links and attempts that have not ended.
func (l *Link) dialedLinks() (all []*dialedLink) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, p := range l.peers {
		for _, d := range [...]*dialedLink{p.current(), p.bulk.current()} {
			if d != nil {
				all = append(all, d)
			}
		}
	}
	return all
}

// Close ends all links, and returns once the port is free and no callback is called any more. It must
// not be called from a callback.
func (l *Link) Close() {
	l.close.Do(func() {
		l.mu.Lock()
		l.closed = true
		l.mu.Unlock()
		l.listener.Close() // first, so that a peer's probe is refused
		for _, d := range l.dialedLinks() {
			d.end(errReplaced)
		}
		l.stop()
		l.running.Wait()
		l.receiver.end()
	})
}
