package remote

import (
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"

	"troupe/partitions/id"
)

// Link is one broker's end of the links to all others.
type Link struct {
	options   Options
	log       *slog.Logger
	now       func() time.Time
	keys      *keyring
	transport *transport
	known     *knownPeers
	peerLog   *peerLog
	system    *actor.ActorSystem // private, so that a peer can address nothing but the receiver
	remote    *remote.Remote
	receiver  *actor.PID
	ended     chan struct{}
	numbers   atomic.Uint64 // of streams and dialed links
	dialed    sync.Map      // key to *dialedLink, until they end

	mu     sync.RWMutex // held for reading while a frame is queued
	closed bool
	peers  map[id.Node]*peer
}

// Open starts listening for other brokers. It returns ErrOptions, ErrUnsecured, or an error from
// binding the port.
func Open(o Options) (*Link, error) {
	host, port, err := o.complete()
	if err != nil {
		return nil, err
	}
	l := &Link{
		options: o, log: o.Log, now: o.Now, keys: &keyring{self: o.Identity, now: o.Now},
		known:   &knownPeers{self: o.Identity, remember: o.Remember, lastSeen: map[id.Node]Identity{}},
		peerLog: &peerLog{log: o.Log, now: o.Now, throttles: map[logKey]*logThrottle{}},
		ended:   make(chan struct{}),
		peers:   map[id.Node]*peer{},
	}
	for _, i := range o.Met {
		l.known.lastSeen[i.Node] = i
	}
	l.transport = &transport{
		keys: l.keys, peerLog: l.peerLog, host: l.hostDialed, failed: l.connectionFailed,
		accepting: make(chan struct{}), handshakes: map[string]int{}, open: map[*secureConn]struct{}{},
	}
	if err := l.loadKeys(); err != nil {
		return nil, err
	}
	l.system = actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return libraryLog(o.Log) }))
	if err := l.start(host, port); err != nil {
		return nil, err
	}
	if err := l.awaitListener(); err != nil {
		l.Close()
		return nil, err
	}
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

// start starts listening. The library panics if it cannot bind the port.
func (l *Link) start(host string, port int) (err error) {
	defer func() {
		if r := recover(); r != nil {
			l.system.Shutdown()
			err = fmt.Errorf("remote: cannot listen on %s: %v; check whether another broker is using the port",
				l.options.Listen, r)
		}
	}()
	if host == "" || net.ParseIP(host) != nil && net.ParseIP(host).To4() == nil {
		host = "[" + host + "]" // the library joins host and port by a colon
	}
	l.remote = remote.NewRemote(l.system, remote.Configure(host, port,
		remote.WithServerOptions(l.serverOptions()...),
		remote.WithDialOptions(l.dialOptions()...),
		remote.WithEndpointWriterBatchSize(mergedFrames),
		remote.WithEndpointWriterQueueSize(queueFrames),
		remote.WithEndpointManagerQueueSize(queueFrames),
		oneAttempt))
	r := &receiver{
		link: l, streams: map[string]*inbound{}, newest: map[id.Node]*inbound{}, bulk: map[id.Node]*inbound{},
		up: map[id.Node]bool{}, closed: map[id.Node]bool{}, turns: map[id.Node]*sync.Mutex{}, ended: l.ended,
	}
	props := actor.PropsFromFunc(r.Receive, actor.WithMailbox(func() actor.Mailbox { return &inlineMailbox{receiver: r} }))
	l.receiver, err = l.system.Root.SpawnNamed(props, receiverName)
	if err != nil {
		return err
	}
	l.remote.Start() // peers can connect from here on
	return nil
}

// awaitListener waits until the server accepts connections. The library starts it on another
// goroutine, and a link that is closed before then would leave the port in use for a while.
func (l *Link) awaitListener() error {
	conn, err := net.DialTimeout("tcp", l.Addr(), connectTimeout)
	if err == nil {
		defer conn.Close()
		select {
		case <-l.transport.accepting:
			return nil
		case <-time.After(connectTimeout):
			err = errTimeout
		}
	}
	return fmt.Errorf("remote: the peer listener at %s is not responding: %w", l.Addr(), err)
}

// Addr returns the listen address, with the port that was chosen.
func (l *Link) Addr() string { return l.system.Address() }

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
	return l.send(to, parts, release, (*peer).send)
}

func (l *Link) send(to id.Node, parts [][]byte, release func(), queue func(*peer, queuedFrame) bool) bool {
	frame := queuedFrame{parts: parts}
	if release != nil {
		frame.lease = &frameLease{release: release}
	}
	for _, part := range parts {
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

func (l *Link) notifyReceiver(m any) { l.system.Root.Send(l.receiver, m) }

// Close ends all links, and returns once the port is free and Receive is no longer called. It must
// not be called from Receive or Reachable.
func (l *Link) Close() {
	l.mu.Lock()
	wasClosed := l.closed
	l.closed = true
	l.mu.Unlock()
	if wasClosed {
		<-l.ended
		return
	}
	l.dialed.Range(func(_, o any) bool {
		o.(*dialedLink).end(errReplaced)
		return true
	})
	l.remote.Shutdown(false)
	l.system.Root.Stop(l.receiver)
	<-l.ended
	l.system.Shutdown()
}
