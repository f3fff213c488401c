package actors

import (
	"errors"
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// scrubber is the actor that verifies old segments, one at a time across all partitions, at a
// limited rate. It finds damage in data that clients do not read, while other replicas can still
// repair it. Each round covers all logs, including idle ones.
//
// Invariant: at most one scrub is in flight, and its number is turn. Results with another number
// are dropped.
type scrubber struct {
	*shared
	routing *routingTable
	self    *actor.PID
	cancel  func()
	left    []*address    // partitions left in this round; the first is being scrubbed
	from    id.Index      // position in its log
	offset  id.Offset     // position in its compacted segments, which come before the log
	began   time.Duration // monotonic time at which the round started
	turn    uint64
}

// Messages to the scrubber.
type (
	// scrubRound starts a round over all logs.
	scrubRound struct{ unlogged }
	// scrubStep signals that the next segment may be read.
	scrubStep struct {
		unlogged
		turn uint64
	}
	// scrubbed reports that a partition has verified a segment.
	scrubbed struct {
		unlogged
		turn   uint64
		next   id.Index  // 0 at the end of the log, unless offset is set
		offset id.Offset // the end of the segment, if it was a compacted one
		bytes  int64
	}
)

// scrub asks a partition to verify the segment at an index. While that is 0, the compacted segments
// from offset on come first.
type scrub struct {
	unlogged
	to     *actor.PID
	turn   uint64
	from   id.Index
	offset id.Offset
}

// Receive handles the timers and the partitions' results.
func (s *scrubber) Receive(c actor.Context) {
	defer s.recoverPanic("scrubber", func(error) {})
	switch m := c.Message().(type) {
	case *actor.Started:
		s.self = c.Self()
		s.cancel = s.sendAfter(s.limits.RestAfter, s.self, scrubRound{})
	case scrubRound:
		s.began, s.left, s.from, s.offset = s.seams.Clock.Now().Elapsed, s.routing.published.Load().addresses(), 0, 0
		s.next()
	case scrubStep:
		if m.turn == s.turn {
			s.next()
		}
	case scrubbed:
		s.segmentDone(m)
	case *actor.Stopping:
		s.cancel()
	}
}

// next requests the next segment. A partition that does not respond in time, because it is gone or
// its disk hangs, is skipped.
func (s *scrubber) next() {
	s.turn++
	if len(s.left) == 0 {
		passed := s.seams.Clock.Now().Elapsed - s.began
		s.cancel = s.sendAfter(max(s.limits.ScrubEvery-passed, s.limits.RestAfter), s.self, scrubRound{})
		return
	}
	s.send(s.left[0].pid, scrub{to: s.self, turn: s.turn, from: s.from, offset: s.offset})
	s.cancel = s.sendAfter(s.limits.ScrubPatience, s.self, scrubbed{turn: s.turn})
}

// minScrubPause applies even after a log with nothing to read. Visiting thousands of them without a
// pause would keep all CPUs busy.
const minScrubPause = time.Millisecond

// segmentDone pauses in proportion to the bytes that were read, and then continues.
func (s *scrubber) segmentDone(m scrubbed) {
	if m.turn != s.turn {
		return
	}
	s.cancel()
	s.turn++ // invalidates everything but the timer below
	s.from, s.offset = m.next, m.offset
	if m.next == 0 && m.offset == 0 {
		s.left = s.left[1:]
	}
	pause := time.Duration(m.bytes) * time.Second / time.Duration(s.limits.ScrubBytes)
	s.cancel = s.sendAfter(max(pause, minScrubPause), s.self, scrubStep{turn: s.turn})
}

// scrub verifies one segment on the pool for the scrubber. It skips a replica that is not running,
// whose problem is already known.
func (p *partition) scrub(m scrub) {
	if !p.running() {
		p.send(m.to, scrubbed{turn: m.turn})
		return
	}
	r := scrubbed{turn: m.turn}
	p.runJob(WorkBackground, "scrub", func(j job) (err error) {
		manifest := partitions.ManifestOf(j.log)
		if i := manifest.Find(m.offset); m.from == 0 && i < len(manifest.Segments) {
			s := manifest.Segments[i]
			r.offset, r.bytes = s.Next, s.Size
			if err := checkSegment(partitions.StoreOf(j.log), s, true); !errors.Is(err, compaction.ErrReplaced) {
				return err
			}
			return nil
		}
		r.next, r.bytes, err = j.log.Scrub(m.from)
		return err
	}, func(err error) {
		p.scrubbed(r.bytes, err)
		p.send(m.to, r)
	})
}

// scrubbed reports the result of a scrub. As after a failed read, a sole replica keeps serving the
// rest of its log, and one with peers steps aside to be repaired.
func (p *partition) scrubbed(bytes int64, err error) {
	damaged := errors.Is(err, partitions.ErrDamaged)
	p.meter.Scrubbed(bytes, damaged)
	if err != nil && p.running() && p.readProblem() == "" {
		what := "serving, but its old segments cannot be read: "
		if damaged {
			what = "serving, but the scrub found damaged data: "
		}
		p.reportProblem(fmt.Sprint(what, err))
	}
	if damaged {
		p.stepAside(err)
	}
}
