package engine

import (
	"container/heap"
	"math/rand/v2"
	"time"

	"troupe/partitions/id"
)

// Epoch is the true time at which a simulation starts: 2026-01-01 00:00 UTC.
const Epoch id.Timestamp = 1_767_225_600_000

// stepCost bounds the virtual time that one step takes.
const stepCost = 20 * time.Microsecond

// Scheduler runs the steps of a simulation one at a time, choosing at random among those that are
// ready. Time advances a little with each step, and jumps to the next timer when no step is ready.
type Scheduler struct {
	now     time.Duration // since the start of the run
	random  *rand.Rand
	ready   []step
	timers  timers
	made    uint64 // numbers timers, so that equal deadlines have an order
	trace   *Trace
	after   func()
	outside func(until time.Duration) (step func()) // may be nil
	shift   time.Duration
}

type step struct {
	instance *Life
	run      func()
}

type timer struct {
	at       time.Duration
	number   uint64
	step     step
	canceled bool
}

// NewScheduler returns a scheduler at time zero, with nothing to do.
func NewScheduler(random *rand.Rand, trace *Trace) *Scheduler {
	return &Scheduler{random: random, trace: trace, after: func() {}}
}

// Now returns the virtual time since the start of the run.
func (s *Scheduler) Now() time.Duration { return s.now }

// Time returns the true virtual time in milliseconds.
func (s *Scheduler) Time() id.Timestamp {
	return Epoch + id.Timestamp((s.shift+s.now)/time.Millisecond)
}

// SetShift adds d to Epoch, so that accurate clocks agree with those of clients outside.
func (s *Scheduler) SetShift(d time.Duration) { s.shift = d }

// Shift returns what SetShift has set.
func (s *Scheduler) Shift() time.Duration { return s.shift }

// AfterStep makes f run after every step, to check the invariants that must always hold.
func (s *Scheduler) AfterStep(f func()) { s.after = f }

// SetOutside makes f run before the clock leaps. See hosting.Config.Outside.
func (s *Scheduler) SetOutside(f func(until time.Duration) (step func())) { s.outside = f }

// InTick reports whether the current step delivers a replica's tick.
func (s *Scheduler) InTick() bool { return s.trace.ticks }

// Timers returns the number of pending timers of l.
func (s *Scheduler) Timers(l *Life) (n int) {
	for _, t := range s.timers {
		if t.step.instance == l && !t.canceled {
			n++
		}
	}
	return n
}

// Ready queues a step to run at any moment from now on.
func (s *Scheduler) Ready(l *Life, run func()) {
	s.ready = append(s.ready, step{instance: l, run: run})
}

// At queues a step that becomes ready after d. The returned function cancels it.
func (s *Scheduler) At(l *Life, d time.Duration, run func()) (cancel func()) {
	s.made++
	t := &timer{at: s.now + max(d, 0), number: s.made}
	t.step = step{instance: l, run: func() {
		if !t.canceled {
			run()
		}
	}}
	heap.Push(&s.timers, t)
	return func() { t.canceled = true }
}

// DropAll drops all pending steps and timers.
func (s *Scheduler) DropAll() { s.ready, s.timers = nil, nil }

// Pause suspends the steps and timers of l.
func (s *Scheduler) Pause(l *Life) {
	if !l.paused {
		l.paused, l.pausedAt = true, s.now
	}
}

// Resume resumes l, and makes all its held steps ready.
func (s *Scheduler) Resume(l *Life) {
	if l.paused {
		l.pauses = append(l.pauses, pausePeriod{l.pausedAt, s.now})
	}
	l.paused = false
	s.ready = append(s.ready, l.held...)
	l.held = nil
}

// Run runs steps until the virtual time passes end, until returns true, or nothing is left to do.
func (s *Scheduler) Run(end time.Duration, until func() bool) {
	for !until() {
		if len(s.ready) == 0 && !s.leap(end) {
			return
		}
		if s.now > end {
			return
		}
		s.releaseTimers()
		s.step()
	}
}

// Advance moves the clock forward to t. Timers that it passes fire late.
func (s *Scheduler) Advance(t time.Duration) { s.now = max(s.now, t) }

// leap advances the clock to the next timer, or to the next step from outside. It returns false if
// there is none before end.
func (s *Scheduler) leap(end time.Duration) bool {
	for len(s.timers) > 0 && (s.timers[0].canceled || s.timers[0].step.instance.over) {
		heap.Pop(&s.timers)
	}
	if s.outside != nil {
		until := end
		if len(s.timers) > 0 {
			until = min(end, s.timers[0].at)
		}
		if run := s.outside(max(until, s.now)); run != nil {
			s.Ready(&Life{}, run)
			return true
		}
	}
	if len(s.timers) == 0 || s.timers[0].at > end {
		s.now = max(s.now, end)
		return false
	}
	s.now = max(s.now, s.timers[0].at)
	return true
}

func (s *Scheduler) releaseTimers() {
	for len(s.timers) > 0 && s.timers[0].at <= s.now {
		s.ready = append(s.ready, heap.Pop(&s.timers).(*timer).step)
	}
}

func (s *Scheduler) step() {
	if len(s.ready) == 0 {
		return
	}
	i, last := s.random.IntN(len(s.ready)), len(s.ready)-1
	next := s.ready[i]
	s.ready[i] = s.ready[last]
	s.ready[last] = step{}
	s.ready = s.ready[:last]
	if next.instance.over {
		return
	}
	if next.instance.paused {
		next.instance.held = append(next.instance.held, next)
		return
	}
	if t := next.instance.throttle; t > 0 {
		if left := t - s.now%(t+t/4+1); left > 0 {
			s.At(next.instance, left, next.run)
			return
		}
	}
	s.now += time.Duration(s.random.Int64N(int64(stepCost)))
	s.trace.steps++
	s.trace.Mix(uint64(s.now))
	next.run()
	s.after()
}

// timers is a heap, ordered by deadline and then by creation.
type timers []*timer

func (t timers) Len() int      { return len(t) }
func (t timers) Swap(i, j int) { t[i], t[j] = t[j], t[i] }
func (t *timers) Push(x any)   { *t = append(*t, x.(*timer)) }
func (t timers) Less(i, j int) bool {
	return t[i].at < t[j].at || t[i].at == t[j].at && t[i].number < t[j].number
}

// Pop implements heap.Interface.
func (t *timers) Pop() any {
	last := len(*t) - 1
	x := (*t)[last]
	(*t)[last] = nil
	*t = (*t)[:last]
	return x
}
