package remote

import (
	"errors"
	"net"
	"syscall"
	"time"

	"troupe/partitions/id"
)

// A peer's process has probably ended if its port refuses connections, and its own connection to this
// broker has ended too. Neither is enough alone: connections also end when they are reset or replaced,
// and a firewall may refuse one direction. A hang, a power loss or a cut sends no sign at all.

// probePauses precede the probes of a peer whose link has broken. The kernel may close a dead process's
// listener after its connections.
var probePauses = [...]time.Duration{0, 5 * time.Millisecond, 20 * time.Millisecond}

// probe finds out whether a broken link's address still accepts connections, without waiting for the
// backoff and the next frame.
func (l *Link) probe(node id.Node, address string) {
	for _, pause := range probePauses {
		if !l.pause(pause) {
			return
		}
		conn, err := (&net.Dialer{Timeout: l.options.timeouts.handshake}).DialContext(l.closing, "tcp", address)
		if err == nil {
			conn.Close()
		} else if l.noteRefusal(node, err) || !errors.Is(err, syscall.ECONNRESET) {
			return
		}
	}
}

// noteRefusal reports whether a dial's error is a refusal, which it passes on to the receiver.
func (l *Link) noteRefusal(node id.Node, err error) bool {
	refused := errors.Is(err, syscall.ECONNREFUSED)
	if r := l.receiver; refused {
		r.post(func() {
			r.closed[node] = true
			r.reportCrash(node)
		})
	}
	return refused
}

// reportCrash calls Options.Crashed if both signs are there.
func (r *receiver) reportCrash(node id.Node) {
	if r.closed[node] && r.newest[node] == nil && !r.up[node] {
		delete(r.closed, node)
		r.safely(func() { r.link.options.Crashed(node) })
	}
}
