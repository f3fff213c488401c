package beats

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

const (
	// MaxNotices is the most that one beat carries.
	MaxNotices = 8192
	// maxQueued bounds the notices that a broker has not acknowledged. Beyond it they are dropped, and
	// that broker has to assume that each of its partitions had one.
	maxQueued = 16 * MaxNotices
	// longSilence is the silence of a link without beats. It exceeds every timeout.
	longSilence = 1 << 16
)

// Notice is a replica.SleepNotice between two brokers.
type Notice struct {
	Partition id.Partition
	Term      id.Term
	Round     uint64
}

// Beat is one frame. A broker numbers its notices to each other one from 0, in each incarnation.
type Beat struct {
	Incarnation uint64
	Clock       time.Duration // the sender's monotonic time
	Pace        time.Duration // of the sender's ticks if it has slowed them, or 0; a Link ignores it

	// These describe what the sender has got from the recipient's incarnation Heard.
	Heard    uint64
	Echo     time.Duration // the last Clock
	Received uint64        // the number of the next notice
	Missing  bool          // the last beat followed a gap

	First   uint64 // the number of the first notice, or of the next one if there is none
	Oldest  bool   // the sender no longer has earlier ones
	More    bool   // later ones did not fit
	Notices []Notice
}

// Link is one broker's side. The zero value has had no beat. It is safe for concurrent use, but calls of
// Receive must not overlap.
type Link struct {
	incarnation atomic.Uint64 // the other broker's
	fresh       atomic.Int32  // longSilence less the ticks since the last beat that counted
	confirmed   atomic.Int64
	crashed     atomic.Bool
	wanted      atomic.Bool

	mu sync.Mutex
	// Invariant: first ≤ sent ≤ first + len(queue).
	queue       []Notice // not acknowledged
	first, sent uint64   // the numbers of queue[0], and of the next notice to send
	idleTicks   int      // since the last beat was sent

	clock    time.Duration
	received uint64
	missing  bool
	counted  bool // a beat of this incarnation has
}

// Contact returns what the link shows of the other broker.
func (l *Link) Contact() replica.Contact {
	return replica.Contact{
		Incarnation: l.incarnation.Load(), Silent: longSilence - int(l.fresh.Load()),
		Confirmed: time.Duration(l.confirmed.Load()), Crashed: l.crashed.Load(),
	}
}

// SetCrashed sets Contact.Crashed.
func (l *Link) SetCrashed(crashed bool) {
	if l.crashed.Load() != crashed {
		l.crashed.Store(crashed)
	}
}

// Start makes this broker send beats from now on.
func (l *Link) Start() { l.wanted.Store(true) }

// Post queues a notice.
func (l *Link) Post(n Notice) {
	l.Start()
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.queue) == maxQueued {
		l.drop(l.first + maxQueued)
	}
	l.queue = append(l.queue, n)
}

// drop removes the notices below a number.
func (l *Link) drop(below uint64) {
	if below <= l.first || below-l.first > uint64(len(l.queue)) {
		return
	}
	if l.queue = l.queue[below-l.first:]; len(l.queue) == 0 {
		l.queue = nil
	}
	l.first, l.sent = below, max(l.sent, below)
}

// Tick counts ticks of silence. Time would not do: after this broker's own pause, all others would
// seem to have failed.
func (l *Link) Tick(ticks int) {
	if l.fresh.Load() >= int32(ticks) {
		l.fresh.Add(int32(-ticks))
	}
}

// Next is called once per tick, and returns a beat if one is due. own is this broker's incarnation.
func (l *Link) Next(own uint64, now time.Duration) (_ Beat, due bool) {
	if !l.wanted.Load() {
		return Beat{}, false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	unsent := l.queue[l.sent-l.first:]
	if l.idleTicks++; l.idleTicks < partitions.HeartbeatTicks && len(unsent) == 0 {
		return Beat{}, false
	}
	n := min(len(unsent), MaxNotices)
	b := Beat{
		Incarnation: own, Clock: now, Heard: l.incarnation.Load(), Echo: l.clock, Received: l.received, Missing: l.missing,
		First: l.sent, Oldest: l.sent == l.first, More: n < len(unsent), Notices: slices.Clone(unsent[:n]),
	}
	l.sent, l.idleTicks = l.sent+uint64(n), 0
	return b, true
}

// Receive takes a beat of the other broker. It calls deliver with the new notices, if there are any,
// before Contact shows the beat. lost says that earlier ones will never arrive.
func (l *Link) Receive(b *Beat, own uint64, deliver func(notices []Notice, lost bool)) {
	l.Start()
	notices, lost, counts := l.accept(b, own)
	if !counts {
		return
	}
	if lost || len(notices) > 0 {
		deliver(notices, lost)
	}
	l.fresh.Store(longSilence)
	if b.Heard == own && !b.More {
		l.confirmed.Store(int64(b.Echo))
	}
}

func (l *Link) accept(b *Beat, own uint64) (notices []Notice, lost, counts bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch known := l.incarnation.Load(); {
	case b.Incarnation < known:
		return nil, false, false
	case b.Incarnation > known:
		l.fresh.Store(0)
		l.confirmed.Store(0)
		l.incarnation.Store(b.Incarnation)
		l.received, l.counted = 0, false
	}
	if b.Heard == own {
		if l.drop(b.Received); b.Missing {
			l.sent = l.first
		}
	}
	gap := b.First > l.received
	if l.clock, l.missing = b.Clock, gap && !b.Oldest; l.missing {
		return nil, false, false
	}
	lost, l.received = gap && l.counted, max(l.received, b.First) // no replica sleeps before a beat has counted
	notices = b.Notices[min(l.received-b.First, uint64(len(b.Notices))):]
	l.received, l.counted = l.received+uint64(len(notices)), true
	return notices, lost, true
}
