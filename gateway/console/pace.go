package console

import (
	"context"
	"runtime"
	"time"

	"troupe/gateway/tools/task"
)

// pace throttles searches so that they do not affect producers. All searches of a broker take
// turns, so many cost no more than one. After each slice of work, searches sleep for as long as the
// slice took. The higher the broker's load, the longer they sleep, but they can accumulate enough
// credit to show one page at once. Work is measured in wall-clock time, so a search also sleeps
// longer on a busy machine.
//
// As a guide, a search of a million records takes about half a second on an idle broker, and about
// 13 seconds at full load.
type pace struct {
	turn chan struct{} // capacity 1; held from begin to end, and guards the other fields
	load loadMeter

	began time.Time     // when work last started or resumed
	spent time.Duration // work done between the last sleep and began
	held  time.Duration // work done in this turn, until began
	total time.Duration // all work until began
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

// The strides without load and at full load. At full load, a write is delayed by at most one slice
// of work, and most writes are not delayed.
var (
	idle = stride{bytes: fetchBytes, slice: 500 * time.Microsecond, sleepRatio: 1, share: 1}
	busy = stride{bytes: 64 << 10, slice: 100 * time.Microsecond, sleepRatio: 6, share: 40}
)

const (
	maxCredit = time.Second           // time without searches that counts as sleep for the next one
	maxRest   = 50 * time.Millisecond // a slice that would need more was mostly blocked, not working
)

func newPace(written func() uint64) *pace {
	load := loadMeter{written: written, cpuTime: cpuTime, cores: runtime.GOMAXPROCS(0)}
	return &pace{turn: make(chan struct{}, 1), load: load, now: idle}
}

// begin waits until it is this search's turn to work.
func (p *pace) begin(ctx context.Context) error {
	select {
	case p.turn <- struct{}{}:
		p.began, p.held = time.Now(), 0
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

// pass lets waiting searches have a turn, and then takes the next one. It returns the work done in
// the turn that it has ended.
func (p *pace) pass(ctx context.Context) time.Duration {
	p.yield(ctx)
	held := p.held
	<-p.turn
	_ = p.begin(context.WithoutCancel(ctx)) // the caller will end the turn
	return held
}

// yield sleeps if a full slice of work has been done. It is cheap to call often.
func (p *pace) yield(ctx context.Context) {
	now := time.Now()
	work := now.Sub(p.began)
	p.spent, p.held, p.total, p.began = p.spent+work, p.held+work, p.total+work, now
	if p.spent < p.now.slice {
		return
	}
	p.now = strideAt(p.load.measure(now, p.total))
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

// strideAt interpolates between the idle and the busy stride.
func strideAt(load float64) stride {
	return stride{
		bytes:      interpolate(idle.bytes, busy.bytes, load),
		slice:      interpolate(idle.slice, busy.slice, load),
		sleepRatio: interpolate(idle.sleepRatio, busy.sleepRatio, load),
		share:      interpolate(idle.share, busy.share, load),
	}
}

func interpolate[T int32 | time.Duration](from, to T, part float64) T {
	return from + T(float64(to-from)*part)
}
