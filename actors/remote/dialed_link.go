package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// dialedLink is one attempt at a link to a node, and the link that comes of it. The library knows it by its key, as the address
// of an actor system: no two attempts share anything there, so that what the library still does for one that ended (it sleeps,
// tells of its end late, drops its queue unseen) touches no other.
type dialedLink struct {
	to      *peer
	key     string // host of its target, as the library believes
	address string // host:port that is dialed
	target  *actor.PID

	// The peer's lock guards what follows.
	//
	// Invariants: waiting holds the unsent frames, in order, and the library has a placeholder for each;
	// bytes is what it is charged, at
	// most PeerBytes; a dialedLink that is over holds nothing.
	waiting []queuedFrame
	bytes   int
	cancel  context.CancelCauseFunc // of its stream; nil until it dials
	met     Identity                // who answered; zero: nobody yet
	conn    *secureConn             // by which; nil likewise
	upSince time.Time               // zero: not yet
	trouble error                   // why no connection came about
	over    bool
}

// queuedFrame is a frame that waits to be sent: the concatenation of its parts.
type queuedFrame struct {
	parts [][]byte
	size  int
}

// placeholder passes through the library in place of a frame; see codec.go.
var placeholder = new(wrapperspb.BytesValue)

// oldest appends the oldest n frames to dst. ok is false if the link is over.
func (d *dialedLink) oldest(dst []queuedFrame, n int) (frames []queuedFrame, ok bool) {
	d.to.mu.Lock()
	defer d.to.mu.Unlock()
	if d.over {
		return dst, false
	}
	return append(dst, d.waiting[:n]...), true
}

// sent drops the oldest n frames.
func (d *dialedLink) sent(n int) {
	d.to.mu.Lock()
	defer d.to.mu.Unlock()
	if d.over {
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

// claim permits one stream, once.
func (d *dialedLink) claim(cancel context.CancelCauseFunc) error {
	d.to.mu.Lock()
	defer d.to.mu.Unlock()
	if d.over || d.cancel != nil {
		return errReplaced
	}
	d.cancel = cancel
	return nil
}

// up tells that the peer answers.
func (d *dialedLink) up() {
	p, l := d.to, d.to.link
	p.mu.Lock()
	defer p.mu.Unlock()
	if !d.over {
		d.upSince = l.now()
		l.tellReceiver(reached{p.node, true})
		l.refusals.linked(d.name())
	}
}

// name is what the log calls the other end.
func (d *dialedLink) name() string { return fmt.Sprintf("node %v at %s", d.to.node, d.address) }

// end drops what waits, and has the next frame begin anew after a pause. Only the first call counts.
func (d *dialedLink) end(err error) {
	p, l := d.to, d.to.link
	p.mu.Lock()
	if d.over {
		p.mu.Unlock()
		return
	}
	d.over = true
	if d.trouble != nil {
		err = d.trouble
	}
	d.waiting, d.bytes = nil, 0
	now := l.now()
	if !d.upSince.IsZero() && now.Sub(d.upSince) > retryMost {
		p.failures = 0
	}
	p.retry = now.Add(min(retryLeast<<min(p.failures, 10), retryMost))
	p.failures++
	p.dialed = nil
	cancel := d.cancel
	l.tellReceiver(reached{p.node, false})
	p.mu.Unlock()

	if cancel != nil {
		cancel(err)
	}
	l.dialed.Delete(d.key)
	switch left := errors.Is(err, errBroken) && l.options.Left(p.node); {
	case !left:
		l.refusals.tell("cannot connect to peer", d.name(), err)
	case !d.upSince.IsZero():
		l.refusals.left(d.name())
	}
	l.system.EventStream.Publish(&remote.EndpointTerminatedEvent{Address: d.key})
}
