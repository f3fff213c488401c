package remote

import "troupe/partitions/id"

// SendBulk is like SendLeased over a second connection, which has its own queue of PeerBytes and is
// opened on first use. Its frames delay no others, and are not ordered with them. Reachable does not
// report it. Its frames take the main connection while it waits to reconnect, and after a failed
// attempt until one succeeds.
func (l *Link) SendBulk(to id.Node, parts [][]byte, release func()) bool {
	return l.send(to, queuedFrame{parts: parts, release: release}, (*peer).sendBulk)
}

func (p *peer) sendBulk(frame queuedFrame) bool {
	if p.bulk.retrying() {
		return p.send(frame)
	}
	queued, linked := p.bulk.offer(frame)
	return queued || !linked && p.send(frame)
}

// retrying reports whether the last attempt to connect has failed, and starts the next if that is
// due.
func (p *peer) retrying() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dialFailed && p.dialed == nil {
		p.begin()
	}
	return p.dialFailed
}

// isBulk reports whether p stands for a node's bulk connection.
func (p *peer) isBulk() bool { return p.bulk == nil }

// report passes the state of a main connection on to Reachable.
func (p *peer) report(up bool) {
	if r := p.link.receiver; !p.isBulk() {
		r.post(func() { r.reached(p.node, up) })
	}
}
