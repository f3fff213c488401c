package broker

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"troupe/actors"
	"troupe/actors/remote"
	"troupe/cmd/troupe/metrics"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/wal"
	"troupe/wal/directory"
)

// links sends the node's frames to other brokers and counts them. It implements actors.Peers. The
// node is created before the links open; until then, sends fail.
type links struct {
	link    atomic.Pointer[remote.Link]
	meter   *metrics.PeersMeter
	up      sync.Map      // has an entry for each id.Node whose link is up
	changed chan struct{} // buffers one signal that a link has gone down
}

func newLinks(meter *metrics.PeersMeter) *links {
	return &links{meter: meter, changed: make(chan struct{}, 1)}
}

// reachable records that the link to a node has come up or gone down.
func (l *links) reachable(node id.Node, up bool) {
	l.meter.Reachable(node, up)
	if up {
		l.up.Store(node, true)
		return
	}
	l.up.Delete(node)
	select {
	case l.changed <- struct{}{}:
	default:
	}
}

// connected reports whether the link to a node is up.
func (l *links) connected(node id.Node) bool {
	_, up := l.up.Load(node)
	return up
}

// Send queues a frame on the link to a node.
func (l *links) Send(to id.Node, frame []byte) bool {
	bytes := len(frame) // the link owns the frame once it is sent
	link := l.link.Load()
	sent := link != nil && link.Send(to, frame)
	l.meter.Sent(bytes, sent)
	return sent
}

var _ actors.ScatterPeers = (*links)(nil)

// SendParts implements actors.ScatterPeers.
func (l *links) SendParts(to id.Node, parts [][]byte) bool { return l.SendLeased(to, parts, nil) }

var _ actors.LeasingPeers = (*links)(nil)

// SendLeased implements actors.LeasingPeers.
func (l *links) SendLeased(to id.Node, parts [][]byte, release func()) bool {
	link := l.link.Load()
	return l.count(parts, link != nil && link.SendLeased(to, parts, release))
}

var _ actors.BulkPeers = (*links)(nil)

// SendBulk implements actors.BulkPeers.
func (l *links) SendBulk(to id.Node, parts [][]byte, release func()) bool {
	link := l.link.Load()
	return l.count(parts, link != nil && link.SendBulk(to, parts, release))
}

// count records a frame in the metrics, and returns sent.
func (l *links) count(parts [][]byte, sent bool) bool {
	bytes := 0
	for _, part := range parts {
		bytes += len(part)
	}
	l.meter.Sent(bytes, sent)
	return sent
}

var _ actors.QueuedPeers = (*links)(nil)

// Queued implements actors.QueuedPeers.
func (l *links) Queued(to id.Node) int {
	if link := l.link.Load(); link != nil {
		return link.Queued(to)
	}
	return 0
}

// address returns the listen address, or "" before the links are open.
func (l *links) address() string {
	if link := l.link.Load(); link != nil {
		return link.Addr()
	}
	return ""
}

func (l *links) close() {
	if link := l.link.Load(); link != nil {
		link.Close()
	}
}

// knownIncarnations returns the incarnation in which this broker last saw each peer before this
// start.
func (b *service) knownIncarnations(self wal.Identity) []remote.Identity {
	starts, err := b.directory.Met()
	if err != nil {
		b.log.Warn("cannot read the stored incarnation numbers of other brokers; until they have all reconnected, "+
			"this broker may not notice if one of them starts on an outdated data directory", "reason", err)
	}
	var all []remote.Identity
	for _, l := range starts {
		all = append(all, remote.Identity{Cluster: self.Cluster, Node: l.Node, Incarnation: l.Incarnation, Nonce: l.Nonce})
	}
	return all
}

// recordIncarnation stores a peer's incarnation. A failure does not affect the connection. It only
// means that, if this broker restarts before the peer does, it cannot reject an older copy of the
// peer's directory.
func (b *service) recordIncarnation(i remote.Identity) {
	if err := b.directory.Meet(directory.PeerStart{Node: i.Node, Incarnation: i.Incarnation, Nonce: i.Nonce}); err != nil {
		b.log.Warn("cannot record a peer's incarnation number",
			"broker", i.Node.String(), "start", i.Incarnation, "reason", err)
	}
}

// onNewerIncarnation is called when a peer has seen a later incarnation of this broker. If no peer
// has accepted this instance yet, it stops: its data directory is a copy, or older than what it has
// acknowledged. Otherwise it keeps running without that peer, which has either seen a copy that
// started later or knows a reservation of this broker's other directory. The rejection does not
// show which directory is the copy, so this instance only stops reserving.
func (b *service) onNewerIncarnation(err error) {
	b.disowned.Store(true)
	if !b.linked.Load() {
		b.stopAsCopy(err, true)
	}
}

// checkVersion returns an error for a broker of a release that has no peer protocol in common with this one.
func checkVersion(view *membership.View, n id.Node) error {
	if m, found := view.Member(n); found && m.Level < catalog.SafeDefaults {
		return fmt.Errorf("broker %v supports feature levels up to %d, and so uses an older peer protocol",
			n, max(m.Level, catalog.FirstLevel))
	}
	return nil
}

// olderPeersReason returns a reason if brokers are running that checkVersion refuses, and otherwise "".
func olderPeersReason(view *membership.View) string {
	older := 0
	for _, m := range view.Members() {
		if m.Alive && checkVersion(view, m.Node) != nil {
			older++
		}
	}
	if older == 0 {
		return ""
	}
	return fmt.Sprintf("this version cannot connect to the earlier release that runs on %s: %s",
		display.Plural(int64(older), "broker"), useOneVersion)
}

// useOneVersion is the remedy for brokers that have no peer protocol in common.
const useOneVersion = "stop all brokers, and start them with one version, as UPGRADING.md describes"

// link opens the port for other brokers and announces its address through gossip.
func (b *service) link(identity wal.Identity, cluster id.Cluster) error {
	link, err := remote.Open(remote.Options{
		Listen: b.config.Peer.Address,
		Identity: remote.Identity{
			Cluster: cluster, Node: identity.Node, Incarnation: identity.Incarnation, Nonce: b.nonce, Epoch: identity.Epoch,
		},
		Secrets: b.credentials.linkSecrets(), Certificates: b.credentials.certificates,
		Address: func(n id.Node) (string, bool) {
			m, found := b.cluster.View().Member(n)
			return m.Peer, found && m.Peer != ""
		},
		Admit:      func(i remote.Identity) error { return b.cluster.Admits(i.Node, i.Incarnation, i.Nonce) },
		CheckStart: b.reservations.check, CheckVersion: func(n id.Node) error { return checkVersion(b.cluster.View(), n) },
		Left: func(n id.Node) bool {
			m, _ := b.cluster.View().Member(n)
			return m.Left
		},
		Met:      b.knownIncarnations(identity),
		Remember: b.recordIncarnation,
		Disowned: b.onNewerIncarnation,
		Refused:  func(r remote.Refusal) { b.refusals.note(r.Node, refusalCause(identity.Node, r), time.Now()) },
		Receive: func(from id.Node, frame []byte) {
			b.links.meter.Received(len(frame))
			b.node.Receive(from, frame)
		},
		Allocate: actors.AllocateFrame,
		Reachable: func(n id.Node, up bool) {
			b.links.reachable(n, up)
			if up {
				b.linked.Store(true)
				b.refusals.linked(n)
			}
			b.node.Reachable(n, up)
		},
		Crashed: func(n id.Node) { b.node.Crashed(n) },
		Log:     b.log,
	})
	switch {
	case errors.Is(err, remote.ErrOptions), errors.Is(err, remote.ErrUnsecured), errors.Is(err, remote.ErrCertificates):
		return terminal.Usagef("--peer %s: %v", b.config.Peer.Address, strings.TrimPrefix(err.Error(), "remote: "))
	case err != nil:
		return err
	}
	b.links.link.Store(link)
	return b.cluster.SetAddresses(b.advertisedAddress(b.listener.Addr().String()), b.advertisedAddress(link.Addr()))
}
