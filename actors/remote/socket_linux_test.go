package remote

import (
	"testing"
	"time"
)

func TestPeerThatTakesNoDataIsDropped(t *testing.T) {
	p := impatient(t, func(l *timeouts) { l.unacknowledged = 100 * time.Millisecond })
	listenAs(t, p, func(s stranger) { s.send(responseOf(guest)) })
	for p.a.Send(guest.Node, make([]byte, MaxFrame)) {
	}
	p.a.reaches(t, reached{guest.Node, true})
	p.a.reaches(t, reached{guest.Node, false})
}
