package actors

import (
	"sync"
	"sync/atomic"
	"time"

	"troupe/actors/internal/beats"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// outgoingBeat is the frame of a beat. Its notices must not overtake the offers that they take back.
type outgoingBeat struct{ encodedFrame }

func (b outgoingBeat) deliver(c *peerSender) {
	c.sendMerged()
	c.sendFrame(b.encodedFrame)
}

// receiveBeat passes a beat's notices to their partitions.
func (n *Node) receiveBeat(from *peer, body *frameReader) error {
	beat, err := body.beat()
	if err != nil {
		return err
	}
	if from.pace.Store(int64(beat.Pace)); beat.Pace > 0 {
		from.load.left.Store(congestedTicks)
	}
	from.beats.Receive(&beat, n.shared.incarnation, func(notices []beats.Notice, lost bool) {
		view := n.routing.published.Load()
		if lost {
			for _, a := range view.addresses() {
				a.receiveNotice(from, beats.Notice{})
			}
		}
		for _, notice := range notices {
			if a := view.find(notice.Partition); a != nil {
				a.receiveNotice(from, notice)
			}
		}
	})
	return nil
}

// receiveNotice puts a notice into the inbox, even if that is full.
func (a *address) receiveNotice(from *peer, n beats.Notice) {
	a.sleep.notices.add(from.beats.Contact().Confirmed)
	notice := &replica.SleepNotice{Node: from.node, Term: n.Term, Round: n.Round}
	_ = a.inbox.pushAlways(peerMessage{from: from, notice: notice}) // an inbox is never closed
}

// unreadNotices counts the notices in an inbox. The beats that brought them prove nothing to the
// replica until it has read them.
type unreadNotices struct {
	count atomic.Int32
	mu    sync.Mutex
	// before is the earliest replica.Contact.Confirmed of their links, before they arrived.
	before time.Duration
}

func (u *unreadNotices) add(confirmed time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.count.Add(1) == 1 || confirmed < u.before {
		u.before = confirmed
	}
}

func (u *unreadNotices) read() { u.count.Add(-1) }

// limit returns the part of a link's Confirmed that holds for the replica.
func (u *unreadNotices) limit(confirmed time.Duration) time.Duration {
	if u.count.Load() == 0 {
		return confirmed
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return min(confirmed, u.before)
}

// contactFor returns replica.Options.Contact for a partition.
func (s *shared) contactFor(a *address) func(id.Node) replica.Contact {
	return func(n id.Node) replica.Contact {
		if n == s.node {
			return replica.Contact{Incarnation: s.incarnation}
		}
		p := s.peers.known.Load().byNode[n]
		if p == nil {
			return new(beats.Link).Contact()
		}
		c := p.beats.Contact()
		c.Confirmed = a.sleep.notices.limit(c.Confirmed)
		return c
	}
}

// Crashed reports that another broker's process seems to have ended: its connection to this broker has,
// and its port refuses new ones. The partitions that it led then start their elections at once. It is
// only a hint, which the next frame or link cancels. Crashed does not block.
func (n *Node) Crashed(node id.Node) {
	if !n.shared.clusterStops.Load() {
		n.shared.peers.to(node).beats.SetCrashed(true)
		n.shared.send(n.ticker, peerCrashed{})
	}
}
