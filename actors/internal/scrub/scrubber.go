package scrub

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
)

const (
	// scrubReviewEvery is the min time between two saves of a pass, and two calculations of its rate.
	scrubReviewEvery = time.Second
	// scrubMeasureEvery is how often a pass asks the partitions for their sizes.
	scrubMeasureEvery = time.Minute
	// scrubOpenWait is for how long after it begins or resumes a pass waits for partitions to open.
	scrubOpenWait = 10 * time.Minute
)

// Disk stores the scrub's progress and knows its own load. See
// directory.Directory for the methods.
type Disk interface {
	LoadScrubProgress() partitions.ScrubProgress
	SaveScrubProgress(partitions.ScrubProgress) error
	Congested() bool
}

// Limits configure a scrubber. [troupe/actors.Limits] describes them.
type Limits struct {
	Bytes           int64
	Auto            bool
	Every, Patience time.Duration
	// Delay is the min pause before a pass.
	Delay time.Duration
}

// Replica is a partition that the broker hosts.
type Replica interface {
	Partition() id.Partition
	// Actor receives Request and Measure.
	Actor() *actor.PID
	// Opening reports whether it has neither opened nor reported a problem yet.
	Opening() bool
	// LogBytes returns the size of its log at the last Measure.
	LogBytes() int64
}

// New returns the scrubber's actor. replicas must ascend by partition, and disk may be nil.
func New[R Replica](b env.Broker, l Limits, state *State, disk Disk, replicas func() []R) actor.Actor {
	return &scrubber[R]{broker: b, limits: l, state: state, disk: disk, replicas: replicas}
}

// scrubber is the actor that verifies old segments, one at a time across all partitions, at a
// limited rate. It finds damage in data that clients do not read, while other replicas can still
// repair it. Each pass covers all logs, including idle ones. After a restart it continues the
// unfinished pass, or begins a new one.
//
// Invariant: at most one scrub of the pass is in flight, and its number is turn. Results with another
// number do not advance the pass.
type scrubber[R Replica] struct {
	broker    env.Broker
	limits    Limits
	state     *State
	replicas  func() []R // ascending by partition
	disk      Disk       // nil if the disk does not implement it
	self      *actor.PID
	cancel    func()
	progress  partitions.ScrubProgress
	turn      uint64
	rate      int64                     // bytes per second
	skipped   int                       // partitions in this pass, since the start
	unchecked []partitions.ScrubFinding // see recheck
	// Monotonic times. beganAt is before the broker's start if the pass was resumed.
	beganAt, requestedAt, reviewedAt, measuredAt, waitUntil time.Duration

	saving     bool // a save is in flight
	unsaved    bool // another must follow it
	saveFailed bool // the last one failed
}

// Messages to the scrubber.
type (
	// scrubStart loads the progress, once the broker has started.
	scrubStart struct{ env.Unlogged }
	// scrubPass begins the next pass over all logs.
	scrubPass struct{ env.Unlogged }
	// scrubLoaded carries the progress of the previous run.
	scrubLoaded struct {
		env.Unlogged
		from partitions.ScrubProgress
	}
	// scrubStep signals that the next segment may be read.
	scrubStep struct {
		env.Unlogged
		turn uint64
	}
	// scrubbed reports that a partition has verified a segment, or is skipped.
	scrubbed struct {
		env.Unlogged
		turn    uint64
		more    bool // the partition continues at next
		next    partitions.ScrubPosition
		bytes   int64
		place   partitions.ScrubFinding // what was read
		failed  bool                    // it is damaged or unreadable
		skipped bool                    // the replica is not running, or did not respond
	}
	// scrubSaved reports the end of a save.
	scrubSaved struct {
		env.Unlogged
		err error
	}
)

// Receive handles the timers and the partitions' results.
func (s *scrubber[R]) Receive(c actor.Context) {
	defer s.broker.RecoverPanic("scrubber", func(error) {})
	switch m := c.Message().(type) {
	case *actor.Started:
		s.self = c.Self()
		s.cancel = s.broker.SendAfter(s.limits.Delay, s.self, scrubStart{})
	case scrubStart:
		s.load()
	case scrubPass:
		s.begin(s.progress)
	case scrubLoaded:
		s.unchecked = m.from.Findings[:]
		s.begin(m.from)
	case scrubStep:
		if m.turn == s.turn {
			s.next()
		}
	case scrubbed:
		s.segmentDone(m)
		s.updateFindings(m)
	case scrubSaved:
		s.saved(m.err)
	case *actor.Stopping:
		s.cancel()
	}
}

func (s *scrubber[R]) load() {
	switch {
	case !s.state.started.Load():
		s.cancel = s.broker.SendAfter(scrubReviewEvery, s.self, scrubStart{})
	default:
		s.broker.Run(env.WorkBackground, func() {
			var m scrubLoaded
			defer func() { s.broker.Send(s.self, m) }()
			defer s.broker.RecoverPanic("scrub progress", func(error) {})
			m.from = s.disk.LoadScrubProgress()
		})
	}
}

func (s *scrubber[R]) begin(from partitions.ScrubProgress) {
	now := s.broker.Now().Elapsed
	s.progress, s.rate = from, s.limits.Bytes
	s.beganAt, s.reviewedAt, s.waitUntil = now-from.Elapsed, now, now+scrubOpenWait
	s.state.completed.Store(int64(from.Completed))
	s.state.beganAt.Store(new(s.beganAt))
	s.measure(now)
	s.next()
}

// split returns the partitions below first, and the others.
func (s *scrubber[R]) split(first id.Partition) (done, left []R) {
	all := s.replicas()
	i, _ := slices.BinarySearchFunc(all, first, func(a R, p id.Partition) int {
		return a.Partition().Compare(p)
	})
	return all[:i], all[i:]
}

// next requests the next segment. A partition that does not respond in time, because it is gone or
// its disk hangs, is skipped.
func (s *scrubber[R]) next() {
	s.turn++
	s.recheck()
	_, left := s.split(s.progress.Partition)
	switch now := s.broker.Now(); {
	case s.state.stopping.Load():
	case len(left) == 0:
		s.finish(now)
	case left[0].Opening() && now.Elapsed < s.waitUntil:
		s.cancel = s.broker.SendAfter(scrubReviewEvery, s.self, scrubStep{turn: s.turn})
	default:
		if left[0].Partition() != s.progress.Partition {
			s.progress.Partition, s.progress.Position = left[0].Partition(), partitions.ScrubPosition{}
		}
		s.requestedAt = now.Elapsed
		s.broker.Send(left[0].Actor(), Request{to: s.self, turn: s.turn, place: partitions.ScrubFinding{
			Partition: s.progress.Partition, Position: s.progress.Position,
		}})
		s.cancel = s.broker.SendAfter(s.limits.Patience, s.self, scrubbed{turn: s.turn, skipped: true})
	}
}

// segmentDone advances the pass, which continues after a pause.
func (s *scrubber[R]) segmentDone(m scrubbed) {
	if m.turn != s.turn || s.state.stopping.Load() {
		return
	}
	s.cancel()
	s.turn++ // invalidates everything but the timer below
	now := s.broker.Now().Elapsed
	s.progress.Position, s.progress.Elapsed = m.next, now-s.beganAt
	if !m.more {
		s.progress.Partition.Number++
		s.progress.Position = partitions.ScrubPosition{}
	}
	if now-s.reviewedAt >= scrubReviewEvery {
		s.reviewedAt = now
		s.adjustRate(now)
		s.save()
	}
	pause := minScrubPause
	if m.skipped {
		s.skipped++
	} else {
		pause = scrubPause(m.bytes, s.rate, now-s.requestedAt, s.disk.Congested())
	}
	s.cancel = s.broker.SendAfter(pause, s.self, scrubStep{turn: s.turn})
}

// finish ends the pass, and schedules the next one.
func (s *scrubber[R]) finish(now partitions.Moment) {
	if s.skipped > 0 {
		s.broker.Logger().Warn("the scrub has skipped replicas that were not running or did not respond", "replicas", s.skipped)
	}
	s.progress, s.skipped = partitions.ScrubProgress{Completed: now.Time, Findings: s.progress.Findings}, 0
	s.state.completed.Store(int64(now.Time))
	s.state.beganAt.Store(nil)
	s.save()
	wait := max(s.limits.Every-(now.Elapsed-s.beganAt), s.limits.Delay)
	s.cancel = s.broker.SendAfter(wait, s.self, scrubPass{})
}

// save stores the progress on the pool.
func (s *scrubber[R]) save() {
	if s.unsaved = s.saving; s.saving {
		return
	}
	s.saving = true
	progress := s.progress
	s.broker.Run(env.WorkBackground, func() {
		var m scrubSaved
		defer func() { s.broker.Send(s.self, m) }()
		defer s.broker.RecoverPanic("scrub progress", func(err error) { m.err = err })
		m.err = s.disk.SaveScrubProgress(progress)
	})
}

func (s *scrubber[R]) saved(err error) {
	if err != nil && !s.saveFailed {
		s.broker.Logger().Warn("cannot save the progress of the scrub; it will repeat work after a restart", "error", err)
	}
	s.saving, s.saveFailed = false, err != nil
	if s.unsaved {
		s.save()
	}
}
