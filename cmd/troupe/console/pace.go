package console

import (
	"context"
	"time"
)

// pace holds searches back, so that those who write do not notice them. All searches of a broker take turns at one piece of work: many of them
// cost what one does. After each piece the processors rest from searches for as long as it took, and for longer while somebody writes: then
// searches have a small share of the time, of which they may save up enough to show a page at once. What a piece took is measured by the clock:
// a machine that is busy with other things has the search rest longer, too.
//
// As a guide, a search of a million records takes about half a second on an idle broker, and about 13 seconds
// while clients are producing.
type pace struct {
	turn    chan struct{} // capacity 1: held from begin to end, by whoever may touch the rest
	written func() uint64 // counts what the broker has written to its logs; nil: nobody knows

	began time.Time     // to work, or to go on after a rest
	spent time.Duration // on work before that, and since the last rest
	count uint64        // of written, when it was last looked at
	at    time.Time     // when that was
	wrote time.Time     // when it had grown
	now   stride
	owed  time.Time // when searches have rested for all their work beside those who write
}

// stride is how a search works and rests.
type stride struct {
	bytes int32         // of batches, that are read at once
	piece time.Duration // of work, before a rest
	rests time.Duration // times as long as the work, at least
	share time.Duration // of all time: one part in so many, in the long run
}

// While somebody writes, a write that comes meanwhile waits no longer than a piece, and most writes meet none.
var (
	idle = stride{bytes: fetchBytes, piece: 500 * time.Microsecond, rests: 1, share: 1}
	busy = stride{bytes: 64 << 10, piece: 100 * time.Microsecond, rests: 6, share: 40}
)

const (
	busyTime = time.Second           // somebody still writes, so long after it was seen
	savedUp  = time.Second           // without a search, that count as rests of the next one
	mostRest = 50 * time.Millisecond // a piece that would need more has mostly waited itself
)

func newPace(written func() uint64) *pace {
	if written == nil {
		written = func() uint64 { return 0 }
	}
	return &pace{turn: make(chan struct{}, 1), written: written, now: idle}
}

// begin waits until it is this search's turn to work.
func (p *pace) begin(ctx context.Context) error {
	select {
	case p.turn <- struct{}{}:
		p.began = time.Now()
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// end lets the next search have its turn.
func (p *pace) end(ctx context.Context) {
	p.breathe(ctx)
	<-p.turn
}

// breathe rests once there was a whole piece of work. It may be called often.
func (p *pace) breathe(ctx context.Context) {
	now := time.Now()
	if p.spent, p.began = p.spent+now.Sub(p.began), now; p.spent < p.now.piece {
		return
	}
	p.look(now)
	timer := time.NewTimer(p.rest(now))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	p.spent, p.began = 0, time.Now()
}

// rest tells how long to rest after a piece of work.
func (p *pace) rest(now time.Time) time.Duration {
	if saved := now.Add(-savedUp); p.owed.Before(saved) {
		p.owed = saved
	}
	p.owed = p.owed.Add(p.spent * p.now.share)
	if most := now.Add(mostRest); p.owed.After(most) {
		p.owed = most
	}
	return min(max(p.spent*p.now.rests, p.owed.Sub(now)), mostRest)
}

// look chooses the stride by whether somebody writes.
func (p *pace) look(now time.Time) {
	if count := p.written(); count != p.count {
		if now.Sub(p.at) < busyTime { // else it may have grown at any time since
			p.wrote = now
		}
		p.count = count
	}
	if p.at, p.now = now, idle; now.Sub(p.wrote) < busyTime {
		p.now = busy
	}
}
