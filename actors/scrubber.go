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

// scrubber is the actor that has old segments read, one at a time over all partitions, at a capped rate: damage that nobody
// reads is found while there is still something to make it good from. It goes round and round. A log is read whether or not
// anybody writes to it.
//
// Invariant: at most one scrub is on its way, number turn; what answers another one is dropped.
type scrubber struct {
	*shared
	routing *routingTable
	self    *actor.PID
	cancel  func()
	left    []*address    // of this round; the first one is being scrubbed
	from    id.Index      // in its log
	offset  id.Offset     // in its compacted segments, which come before the log
	began   time.Duration // by the monotonic clock
	turn    uint64
}

// Messages to the scrubber.
type (
	// scrubRound: it is time to look at every log again.
	scrubRound struct{ unlogged }
	// scrubStep: the next segment may be read.
	scrubStep struct {
		unlogged
		turn uint64
	}
	// scrubbed: a partition has verified a segment.
	scrubbed struct {
		unlogged
		turn   uint64
		next   id.Index  // 0: there is no more, unless offset is set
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

// Receive handles the timers and what partitions answer.
func (s *scrubber) Receive(c actor.Context) {
	defer s.rescue("scrubber", func(error) {})
	switch m := c.Message().(type) {
	case *actor.Started:
		s.self = c.Self()
		s.cancel = s.later(s.limits.RestAfter, s.self, scrubRound{})
	case scrubRound:
		s.began, s.left, s.from, s.offset = s.seams.Clock.Now().Elapsed, s.routing.published.Load().order(), 0, 0
		s.next()
	case scrubStep:
		if m.turn == s.turn {
			s.next()
		}
	case scrubbed:
		s.took(m)
	case *actor.Stopping:
		s.cancel()
	}
}

// next asks for the next segment. A partition that does not answer, because it is gone or its disk hangs, is passed over.
func (s *scrubber) next() {
	s.turn++
	if len(s.left) == 0 {
		passed := s.seams.Clock.Now().Elapsed - s.began
		s.cancel = s.later(max(s.limits.ScrubEvery-passed, s.limits.RestAfter), s.self, scrubRound{})
		return
	}
	s.send(s.left[0].pid, scrub{to: s.self, turn: s.turn, from: s.from, offset: s.offset})
	s.cancel = s.later(s.limits.ScrubPatience, s.self, scrubbed{turn: s.turn})
}

// scrubPauseLeast follows also a log that had nothing to read. Going through thousands without a pause keeps all processors busy.
const scrubPauseLeast = time.Millisecond

// took waits for as long as what was read may take, and goes on.
func (s *scrubber) took(m scrubbed) {
	if m.turn != s.turn {
		return
	}
	s.cancel()
	s.turn++ // the wait below is the only thing that is due
	if s.from, s.offset = m.next, m.offset; m.next == 0 && m.offset == 0 {
		s.left = s.left[1:]
	}
	pause := time.Duration(m.bytes) * time.Second / time.Duration(s.limits.ScrubBytes)
	s.cancel = s.later(max(pause, scrubPauseLeast), s.self, scrubStep{turn: s.turn})
}

// scrub has the pool verify a segment of the living replica's log, for the scrubber. Logs that do not serve are not looked at:
// what is wrong with them is known.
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

// scrubbed shows what the scrubber met, as reads show what they meet. A replica alone goes on: other ranges are whole. One
// with peers steps aside and is mended.
func (p *partition) scrubbed(bytes int64, err error) {
	damaged := errors.Is(err, partitions.ErrDamaged)
	p.meter.Scrubbed(bytes, damaged)
	if err != nil && p.running() && p.readProblem() == "" {
		what := "serving, but its old segments cannot be read: "
		if damaged {
			what = "serving, but the scrub found damaged data: "
		}
		p.complain(fmt.Sprint(what, err))
	}
	if damaged {
		p.stepAside(err)
	}
}
