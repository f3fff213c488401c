package remote

import (
	"errors"
	"testing"
	"time"

	"troupe/simulation/testenv"
)

// patient are timeouts that a test does not reach.
var patient = timeouts{handshake: time.Minute, keepalive: time.Minute, unacknowledged: time.Minute}

// impatient returns a pair of which only node 1 matters, with some shorter timeouts.
func impatient(t *testing.T, shorten func(*timeouts)) *pair {
	w, limits := newDirectory(), patient
	shorten(&limits)
	return &pair{directory: w, a: w.open(t, 1, func(o *Options) { o.timeouts = limits })}
}

func TestUnfinishedHandshakeTimesOut(t *testing.T) {
	p := impatient(t, func(l *timeouts) { l.handshake = 50 * time.Millisecond })
	s := dial(t, p.a.Addr(), nil)
	s.send(helloOf(guest)[:3])
	s.ends(t)
	p.a.log.says(t, "peer handshake failed", "no answer")

	listenSilently(t, p)
	p.a.fails(t, mutely)
	p.a.log.says(t, "cannot connect to peer", "no answer", mutely.String())
}

func TestSilentDialerIsDropped(t *testing.T) {
	p := impatient(t, func(l *timeouts) { l.keepalive = 20 * time.Millisecond })
	dial(t, p.a.Addr(), nil).join(t, guest).ends(t)
}

func TestSilentAcceptorIsDropped(t *testing.T) {
	p := impatient(t, func(l *timeouts) { l.keepalive = 20 * time.Millisecond })
	listenAs(t, p, func(s stranger) { s.send(responseOf(guest)) })
	p.a.Send(guest.Node, nil)
	p.a.reaches(t, reached{guest.Node, true})
	p.a.reaches(t, reached{guest.Node, false})
}

// The dialer responds to keepalives in TestFramesStay.
func TestKeepalivesKeepAnIdleConnection(t *testing.T) {
	testenv.Long(t)
	p := impatient(t, func(l *timeouts) { l.keepalive = 2 * time.Second })
	s := dial(t, p.a.Addr(), nil).join(t, guest)
	for range 4 { // longer than the silence that is tolerated
		if _, err := (&frameReader{from: s, allocate: allocate}).next(); !errors.Is(err, errKeepalive) {
			t.Fatal(err)
		}
		s.send(keepalive)
	}
	s.send(framed("still here"))
	if got := p.a.next(t); string(got.frame) != "still here" {
		t.Errorf("got %q", got.frame)
	}
}
