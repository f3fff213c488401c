package remote

import "troupe/partitions/id"

// bulkKey is the metadata key that marks the stream of a bulk connection.
const bulkKey = "troupe-link-bulk"

// SendBulk is like SendLeased over a second connection, which has its own queue of PeerBytes and is
// opened on first use. Its frames delay no others, and are not ordered with them. Reachable does not
// report it. Its frames take the main connection while it waits to reconnect, and after a failed
// attempt until one succeeds.
func (l *Link) SendBulk(to id.Node, parts [][]byte, release func()) bool {
	return l.send(to, parts, release, (*peer).sendBulk)
}

func (p *peer) sendBulk(frame queuedFrame) bool {
	if p.bulk.retrying() {
		return p.send(frame)
	}
	queued, linked := p.bulk.offer(frame)
	return queued || !linked && p.send(frame)
}

// retrying reports whether the last attempt to connect has failed, and starts the next if that is
// due. A link dials for its first frame, so it gets an empty one, which the receiver discards.
func (p *peer) retrying() bool {
	p.mu.Lock()
	failed, idle := p.dialFailed, p.dialed == nil
	p.mu.Unlock()
	if failed && idle {
		p.send(queuedFrame{})
	}
	return failed
}

// isBulk reports whether p stands for a node's bulk connection.
func (p *peer) isBulk() bool { return p.bulk == nil }

// report passes the state of a main connection on to Reachable.
func (p *peer) report(up bool) {
	if !p.isBulk() {
		p.link.notifyReceiver(reached{p.node, up})
	}
}

// arriveBulk replaces a node's bulk stream, unless a later instance of the node has connected.
func (r *receiver) arriveBulk(in *inbound) {
	node := in.peer.Node
	for _, other := range [...]*inbound{r.newest[node], r.bulk[node]} {
		if other != nil && other.peer.Incarnation > in.peer.Incarnation {
			in.abort()
			return
		}
	}
	r.endBulk(node)
	r.bulk[node] = in
}

// endBulk ends a node's bulk stream, if it has one.
func (r *receiver) endBulk(node id.Node) {
	if in := r.bulk[node]; in != nil {
		in.abort()
		delete(r.bulk, node)
	}
}
