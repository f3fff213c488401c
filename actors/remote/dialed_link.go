package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// dialedLink is one connection attempt to a node, and the link that results. The library knows it
// by its key, which it takes for the address of an actor system. No two attempts share any state
// there, so whatever the library still does for an ended one (sleeping, reporting its end late,
// silently dropping its queue) affects no other.
type dialedLink struct {
	to      *peer
	key     string        // the address that the library sees
	address string        // host:port that is dialed
	wake    chan struct{} // makes its stream's writer look at waiting and ended

	// The peer's lock guards the fields below.
	//
	// Invariants: waiting holds the unsent frames, in order. bytes is their total charge, at most
	// PeerBytes. An ended dialedLink holds nothing.
	waiting    []queuedFrame
	bytes      int
	cancel     context.CancelCauseFunc // of its stream; nil until it dials
	identity   Identity                // the peer that responded; zero until then
	conn       *secureConn             // nil until then
	upSince    time.Time               // zero: not yet
	connectErr error                   // why the connection could not be established
	ended      bool
}

// queuedFrame is a frame that waits to be sent: the concatenation of its parts.
type queuedFrame struct {
	parts [][]byte
	size  int
	lease *frameLease // may be nil
}

// placeholder is the only message that a dialedLink passes to the library; see outbound.SendMsg.
var placeholder = new(wrapperspb.BytesValue)

func (d *dialedLink) wakeWriter() {
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

// oldest appends up to n of the oldest frames to dst. ok is false if the link has ended.
func (d *dialedLink) oldest(dst []queuedFrame, n int) (frames []queuedFrame, ok bool) {
	d.to.mu.Lock()
	defer d.to.mu.Unlock()
	if d.ended {
		return dst, false
	}
	return append(dst, d.waiting[:min(n, len(d.waiting))]...), true
}

// sent drops the oldest n frames.
func (d *dialedLink) sent(n int) {
	d.to.mu.Lock()
	defer d.to.mu.Unlock()
	if d.ended {
		return
	}
	for _, f := range d.waiting[:n] {
		d.bytes -= charge(f.size)
	}
	if n == len(d.waiting) {
		d.waiting = slices.Delete(d.waiting, 0, n) // keeps the array
		return
	}
	clear(d.waiting[:n])
	d.waiting = d.waiting[n:]
}

// claim registers the link's only stream. It fails if there already was one, or the link has ended.
func (d *dialedLink) claim(cancel context.CancelCauseFunc) error {
	d.to.mu.Lock()
	defer d.to.mu.Unlock()
	if d.ended || d.cancel != nil {
		return errReplaced
	}
	d.cancel = cancel
	return nil
}

// up records that the peer has responded.
func (d *dialedLink) up() {
	p, l := d.to, d.to.link
	p.mu.Lock()
	defer p.mu.Unlock()
	if !d.ended {
		d.upSince, p.dialFailed = l.now(), false
		p.report(true)
		l.peerLog.linked(d.name())
	}
}

// name describes the peer for the log.
func (d *dialedLink) name() string {
	name := fmt.Sprintf("node %v at %s", d.to.node, d.address)
	if d.to.isBulk() {
		name += " (bulk connection)"
	}
	return name
}

// end drops the queued frames. After a backoff, the next frame starts a new attempt. Only the first
// call has an effect.
func (d *dialedLink) end(err error) {
	p, l := d.to, d.to.link
	p.mu.Lock()
	if d.ended {
		p.mu.Unlock()
		return
	}
	d.ended = true
	if d.connectErr != nil {
		err = d.connectErr
	}
	d.waiting, d.bytes = nil, 0
	now := l.now()
	if !d.upSince.IsZero() && now.Sub(d.upSince) > stableLink {
		p.failures = 0
	}
	p.retry = now.Add(min(minBackoff<<min(p.failures, 10), maxBackoff))
	p.failures++
	p.dialed, p.dialFailed = nil, d.upSince.IsZero()
	cancel := d.cancel
	p.report(false)
	p.mu.Unlock()

	if cancel != nil {
		cancel(err)
	}
	l.dialed.Delete(d.key)
	l.reportRefusal(p.node, err)
	if errors.Is(err, errBroken) && !d.upSince.IsZero() && !p.isBulk() {
		go l.probe(p.node, d.address)
	}
	switch left := errors.Is(err, errBroken) && l.options.Left(p.node); {
	case p.isBulk() && !d.upSince.IsZero(): // the main connection reports a peer that has gone
	case !left:
		l.peerLog.warn("cannot connect to peer", d.name(), err)
	case !d.upSince.IsZero():
		l.peerLog.left(d.name())
	}
	l.system.EventStream.Publish(&remote.EndpointTerminatedEvent{Address: d.key})
}
