package console

import (
	"context"
	"time"

	"troupe/cmd/internal/task"
)

// pace throttles searches so that they do not affect producers. All searches of a broker take
// turns, so many cost no more than one. After each slice of work, searches sleep for as long as the
// slice took. While the broker is writing they sleep longer and get only a small share of the time,
// but they can accumulate enough credit to show one page at once. Work is measured in wall-clock
// time, so a search also sleeps longer on a busy machine.
//
// As a guide, a search of a million records takes about half a second on an idle broker, and about
// 13 seconds while clients are producing.
type pace struct {
	turn    chan struct{} // capacity 1; held from begin to end, and guards the other fields
	written func() uint64 // counts the broker's log writes

	began time.Time     // when work last started or resumed
	spent time.Duration // work done between the last sleep and began
	count uint64        // the last value of written
	at    time.Time     // when count was read
	wrote time.Time     // when count was last seen to grow
	now   stride
	owed  time.Time // when searches will have slept enough to stay within their share
}

// stride is the throttling parameters of a search.
type stride struct {
	bytes      int32         // max size of a fetch
	slice      time.Duration // work between two sleeps
	sleepRatio time.Duration // min ratio of sleep to work
	share      time.Duration // searches get 1/share of the time in the long run
}

// While the broker is writing, a write is delayed by at most one slice of work, and most writes are
// not delayed.
var (
	idle = stride{bytes: fetchBytes, slice: 500 * time.Microsecond, sleepRatio: 1, share: 1}
	busy = stride{bytes: 64 << 10, slice: 100 * time.Microsecond, sleepRatio: 6, share: 40}
)

const (
	busyTime  = time.Second           // the broker counts as busy this long after a write
	maxCredit = time.Second           // time without searches that counts as sleep for the next one
	maxRest   = 50 * time.Millisecond // a slice that would need more was mostly blocked, not working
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
	p.yield(ctx)
	<-p.turn
}

// yield sleeps if a full slice of work has been done. It is cheap to call often.
func (p *pace) yield(ctx context.Context) {
	now := time.Now()
	p.spent, p.began = p.spent+now.Sub(p.began), now
	if p.spent < p.now.slice {
		return
	}
	p.chooseStride(now)
	_ = task.Sleep(ctx, p.rest(now))
	p.spent, p.began = 0, time.Now()
}

// rest returns how long to sleep after a slice of work.
func (p *pace) rest(now time.Time) time.Duration {
	if saved := now.Add(-maxCredit); p.owed.Before(saved) {
		p.owed = saved
	}
	p.owed = p.owed.Add(p.spent * p.now.share)
	if limit := now.Add(maxRest); p.owed.After(limit) {
		p.owed = limit
	}
	return min(max(p.spent*p.now.sleepRatio, p.owed.Sub(now)), maxRest)
}

// chooseStride selects the busy stride if the broker has written recently, and otherwise the idle
// one.
func (p *pace) chooseStride(now time.Time) {
	if count := p.written(); count != p.count {
		if now.Sub(p.at) < busyTime { // otherwise the write may be old
			p.wrote = now
		}
		p.count = count
	}
	p.at, p.now = now, idle
	if now.Sub(p.wrote) < busyTime {
		p.now = busy
	}
}
