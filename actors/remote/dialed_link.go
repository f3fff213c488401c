package remote

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/protobuf/reflect/protoreflect"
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
	// Invariants: waiting holds what was given to the library and not sent, in that order; bytes is what it is charged, at
	// most PeerBytes; a dialedLink that is over holds nothing.
	waiting []*queuedFrame
	bytes   int
	cancel  context.CancelCauseFunc // of its stream; nil until it dials
	met     Identity                // who answered; zero: nobody yet
	conn    *secureConn             // by which; nil likewise
	upSince time.Time               // zero: not yet
	trouble error                   // why no connection came about
	over    bool
}

// queuedFrame is a frame on its way through the library. To the library it is a message of type frameType.
type queuedFrame struct {
	dialed *dialedLink
	frame  []byte // nil when sent or dropped; the peer's lock guards it
}

// ProtoReflect implements proto.Message: the bytes on the wire are those of a BytesValue.
func (f *queuedFrame) ProtoReflect() protoreflect.Message {
	f.dialed.to.mu.Lock()
	defer f.dialed.to.mu.Unlock()
	return (&wrapperspb.BytesValue{Value: f.frame}).ProtoReflect()
}

// String says nothing of the frame: the library prints what it drops.
func (f *queuedFrame) String() string { return "a frame for " + f.dialed.key }

// sent takes the oldest frames out of the account.
func (d *dialedLink) sent(frames int) {
	d.to.mu.Lock()
	defer d.to.mu.Unlock()
	for _, f := range d.waiting[:min(frames, len(d.waiting))] {
		d.bytes -= charge(len(f.frame))
		f.frame = nil
	}
	d.waiting = d.waiting[min(frames, len(d.waiting)):]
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

func (d *dialedLink) ended() bool {
	d.to.mu.Lock()
	defer d.to.mu.Unlock()
	return d.over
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
	for _, f := range d.waiting {
		f.frame = nil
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
