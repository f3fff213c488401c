package actors

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"troupe/actors/internal/demotion"
	"troupe/partitions"
	"troupe/partitions/id"
)

const (
	// heardTicks without a frame make a broker unheard. It is below hangingTicks, so a broken link is
	// suspected before the broker behind it would count as down.
	heardTicks = 30
	// reportTicks is how long a report counts. It outlasts one lost ping of an idle broker.
	reportTicks = 2*idlePingTicks + 10
	// A link is suspected once a third broker has reached both ends for suspectTicks while they did not
	// reach each other, and is broken after brokenTicks. By then that broker would have noticed a failure.
	suspectTicks = 5
	brokenTicks  = 60
)

// connectTime is how long a broker may take after its start to connect to all others.
func (l Limits) connectTime() time.Duration { return 2 * l.DemoteAfter }

// linkState is what this broker has measured of the link to another, and heard over it. The peerMonitor
// advances its counters.
type linkState struct {
	silent    atomic.Int32 // ticks since the last frame, up to heardTicks, whatever gossip says
	report    atomic.Pointer[demotion.Report]
	outdated  atomic.Pointer[demotion.Report] // report, when the link was last down
	reportAge atomic.Int32                    // in ticks, up to reportTicks
	via       atomic.Uint64                   // while the link is suspected or broken, a broker that reaches both ends
	cutFor    atomic.Int32                    // ticks for which such a broker has existed, up to brokenTicks
	cause     atomic.Uint32                   // the other broker's partitions.DemotionCause, apart from its disk

	mu         sync.Mutex
	roundTrips demotion.Window
}

// tick ages what was received.
func (l *linkState) tick() {
	if l.silent.Load() < heardTicks {
		l.silent.Add(1)
	}
	if l.reportAge.Load() < reportTicks {
		l.reportAge.Add(1)
	}
}

// witnessed records which broker, if any, proves in this tick that only the link has failed.
func (l *linkState) witnessed(via id.Node, starting bool) {
	ticks := min(l.cutFor.Load()+1, brokenTicks)
	if via == 0 {
		ticks = 0
	} else if starting {
		ticks = min(ticks, brokenTicks-1)
	}
	if ticks < suspectTicks {
		via = 0
	}
	l.via.Store(uint64(via))
	l.cutFor.Store(ticks)
}

// suspected reports whether the other broker runs, although this one does not reach it.
func (l *linkState) suspected() bool { return l.via.Load() != 0 }

func (l *linkState) broken() bool { return l.cutFor.Load() == brokenTicks }

func (l *linkState) roundTrip(now time.Duration) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.roundTrips.High(now)
}

func (p *peer) heard() bool { return p.up.Load() && p.link.silent.Load() < heardTicks }

// currentReport returns the broker's report, or nil if it may be outdated.
func (p *peer) currentReport() *demotion.Report {
	if !p.heard() || p.link.reportAge.Load() >= reportTicks {
		return nil
	}
	return p.link.report.Load()
}

// linkError returns the error for a request across a broken link, or nil if the link is not broken.
func (p *peer) linkError(partition id.Partition) error {
	via := id.Node(p.link.via.Load())
	if via == 0 || !p.link.broken() {
		return nil
	}
	return fmt.Errorf("%v is on broker %v, and %v: %w",
		partition, p.node, demotion.Link(p.shared.node, p.node, via), partitions.ErrNotReady)
}

// receivePing stores a report, and responds through the sender's actor, as a replica would.
func (p *peer) receivePing(kind byte, body *frameReader) error {
	stamp, report, err := body.ping(kind, p.node)
	if err != nil {
		return err
	}
	p.link.report.Store(report)
	p.link.reportAge.Store(0)
	p.post(encodedFrame(pongFrame(stamp)))
	return nil
}

func (p *peer) receivePong(body *frameReader) error {
	stamp, err := body.pong()
	if err != nil || stamp.incarnation != p.shared.incarnation {
		return err
	}
	now := p.shared.seams.Clock.Now().Elapsed
	p.link.mu.Lock()
	defer p.link.mu.Unlock()
	p.link.roundTrips.Add(now-stamp.sent, now)
	return nil
}

// cutOff reports whether a broker runs behind a link that is suspected or broken.
func (s *shared) cutOff(n id.Node) bool {
	p := s.peers.known.Load().byNode[n]
	return p != nil && p.link.suspected()
}

// knownUp reports whether this broker reaches n, or knows of one that does.
func (s *shared) knownUp(n id.Node) bool { return s.reachable(n) || s.cutOff(n) }

// peerWriteTime returns how long a broker's writes take to become durable, or 0 if that is unknown.
func (s *shared) peerWriteTime(n id.Node) time.Duration {
	if p := s.peers.known.Load().byNode[n]; p != nil {
		if report := p.currentReport(); report != nil {
			return report.Write
		}
	}
	return 0
}

// roundTrip returns the recent round-trip time to a broker, or 0 if it is unknown or the link is down.
func (s *shared) roundTrip(n id.Node) time.Duration {
	p := s.peers.known.Load().byNode[n]
	if p == nil || !p.up.Load() {
		return 0
	}
	return p.link.roundTrip(s.seams.Clock.Now().Elapsed)
}

// A link counts as congested for congestedTicks after a tick in which it carried congestedBytes, in
// both directions together. Both ends therefore see about the same.
const (
	congestedBytes = 256 << 10
	congestedTicks = 40 // 2 s
)

// linkLoad measures the traffic on the link to one broker.
type linkLoad struct {
	bytes atomic.Int64 // sent and received in this tick
	left  atomic.Int32 // ticks for which the link still counts as congested
}

// tick ends the measurement of one tick. Only the ticker calls it.
func (l *linkLoad) tick() {
	if l.bytes.Swap(0) >= congestedBytes {
		l.left.Store(congestedTicks)
	} else if l.left.Load() > 0 {
		l.left.Add(-1)
	}
}

// congested reports whether messages to and from a broker may be queued behind bulk data. The link
// to a broker whose process has ended is down, so its failover is not delayed.
func (s *shared) congested(n id.Node) bool {
	p := s.peers.known.Load().byNode[n]
	return p != nil && p.load.left.Load() > 0 && p.up.Load()
}
