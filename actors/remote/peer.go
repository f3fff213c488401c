package remote

import (
	"context"
	"sync"
	"time"

	"troupe/partitions/id"
)

const (
	// The backoff after a link fails doubles from minBackoff to maxBackoff. It is reset by a link
	// that stays up for longer than stableLink.
	minBackoff = 50 * time.Millisecond
	maxBackoff = 2 * time.Second
	// stableLink is long enough for a heartbeat to pass. With a longer time, repeated resets would raise
	// the backoff above an election timeout.
	stableLink = 200 * time.Millisecond
)

// peer is a node that frames are sent to, over successive dialedLinks.
type peer struct {
	link *Link
	node id.Node
	bulk *peer // the same node over its bulk connection; nil in that one

	mu       sync.Mutex
	dialed   *dialedLink // nil: none yet, or the last one ended
	failures int         // in a row
	retry    time.Time
	// dialFailed is set from the end of a link that never was up, until one is or the node connects.
	dialFailed bool
}

// send queues a frame, and starts a link if there is none.
func (p *peer) send(frame queuedFrame) bool {
	queued, _ := p.offer(frame)
	return queued
}

// offer is like send. linked is false if there is no link, and none can start now.
func (p *peer) offer(frame queuedFrame) (queued, linked bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dialed == nil && !p.begin() {
		return false, false
	}
	d := p.dialed
	n := charge(frame.size)
	if d.bytes+n > p.link.options.PeerBytes {
		return false, true
	}
	d.waiting = append(d.waiting, frame)
	d.bytes += n
	d.wakeWriter()
	return true, true
}

// current returns the link or the attempt, or nil if there is none.
func (p *peer) current() *dialedLink {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dialed
}

// begin starts a dialedLink. The caller holds p.mu, and keeps the Link from closing.
func (p *peer) begin() bool {
	if p.link.now().Before(p.retry) {
		return false
	}
	address, known := p.link.options.Address(p.node)
	if !known {
		return false
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	d := &dialedLink{to: p, address: address, cancel: cancel, wake: make(chan struct{}, 1)}
	p.dialed = d
	p.link.running.Go(func() { d.run(ctx) })
	return true
}

// renew is called when this instance of the node has connected to this broker. It ends a link that
// leads to an earlier instance or to an outdated address, and cancels the backoff.
func (p *peer) renew(instance Identity) {
	address, known := p.link.options.Address(p.node)
	p.mu.Lock()
	d := p.dialed
	stays := d != nil && (!known || d.address == address) && (d.identity == Identity{} || d.identity.Incarnation >= instance.Incarnation)
	p.mu.Unlock()
	if d != nil && !stays {
		d.end(errReplaced)
	}
	p.mu.Lock()
	p.retry, p.dialFailed = time.Time{}, false
	p.mu.Unlock()
}
