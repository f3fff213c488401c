package actors

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A leader whose wall clock is ahead takes young records for old ones. So brokers tell each other the time, and a leader deletes nothing by
// age while its clock is far from the median of all, its own included.
//
//	10 clock     time i64: what the sender's wall clock shows, in milliseconds; less than mostTime either way
//
// The median is right as long as most clocks are. Of two that disagree nobody can tell which is wrong: then neither broker deletes.
const (
	mostTime = 1 << 60

	clockTicks    = 20               // lie between two frames
	clockRecent   = 5 * time.Second  // what was told longer ago does not count beside what is newer
	clockPatience = 10 * time.Second // after a start, for those that have not told their time
	clocksApart   = id.Timestamp(time.Minute / time.Millisecond)
)

// toldTime is what the wall clock of another broker showed when its frame came.
type toldTime struct {
	time id.Timestamp
	at   time.Duration // by the monotonic clock here
}

func clockFrame(now id.Timestamp) []byte {
	return binary.LittleEndian.AppendUint64(startFrame(frameClock, 8), uint64(now))
}

func (r *frameReader) clock() (id.Timestamp, error) {
	t := id.Timestamp(r.u64())
	if t <= -mostTime || t >= mostTime {
		return 0, fmt.Errorf("invalid clock value %d: %w", t, partitions.ErrMalformed)
	}
	return t, r.end("clock")
}

// clocks is what a broker knows of its own wall clock. The ticker alone writes it.
type clocks struct {
	since   time.Duration          // when it first wanted to know, by the monotonic clock; 0: never
	problem atomic.Pointer[string] // a sentence for operators, "" where the clock agrees with the others; nil: not known yet
}

// agrees tells whether the clock can be relied on to delete records by their age.
func (c *clocks) agrees() bool {
	p := c.problem.Load()
	return p != nil && *p == ""
}

// compareClocks looks whether the wall clock here agrees with those of the others. A broker that has no others believes its own.
func (s *shared) compareClocks() {
	known := s.clocks.problem.Load()
	if s.seams.Peers == nil {
		if known == nil {
			s.clocks.problem.Store(new(string))
		}
		return
	}
	if s.level() < catalog.Retention {
		return // nobody tells the time, and no topic says how long it keeps records
	}
	now := s.seams.Clock.Now()
	if s.clocks.since == 0 {
		s.clocks.since = max(1, now.Elapsed)
	}
	others, all := s.otherClocks(now)
	if known == nil && !all && now.Elapsed-s.clocks.since < clockPatience {
		return
	}
	problem := disagreement(others)
	switch was := known != nil && *known != ""; {
	case problem != "" && !was:
		s.log.Warn("clock skew detected", "problem", problem)
	case problem == "" && was:
		s.log.Info("clock skew resolved")
	}
	s.clocks.problem.Store(&problem)
}

// otherClocks returns how far the clocks of the other brokers are ahead of the one here, and whether all have told their time since this
// broker started. Where nobody has told it lately, what was told last counts: a clock does not get right because the others have gone.
func (s *shared) otherClocks(now partitions.Moment) (ahead []id.Timestamp, all bool) {
	state := s.newest.Load()
	var recent, last []id.Timestamp
	all = true
	for _, n := range state.NodeIDs() {
		if n == s.node || state.Nodes[n].State == catalog.Gone {
			continue
		}
		told := s.peers.to(n).clock.Load()
		if told == nil {
			all = false
			continue
		}
		age := now.Elapsed - told.at
		last = append(last, told.time+id.Timestamp(age.Milliseconds())-now.Time)
		if age <= clockRecent {
			recent = append(recent, last[len(last)-1])
		}
	}
	if len(recent) == 0 {
		return last, all
	}
	return recent, all
}

// disagreement says, as a sentence for operators, that the clock here is too far from the median; "" where it is not. It is given how far
// the others are ahead.
func disagreement(others []id.Timestamp) string {
	if m := median(append(slices.Clone(others), 0)); max(m, -m) <= clocksApart {
		return ""
	}
	by, where := median(others), "behind"
	if by < 0 {
		by, where = -by, "ahead of"
	}
	lasts := fmt.Sprintf("%d min", by/60_000)
	switch hours := by / 3_600_000; {
	case hours >= 48:
		lasts = fmt.Sprintf("%d days", hours/24)
	case hours >= 2:
		lasts = fmt.Sprintf("%d h", hours)
	}
	return fmt.Sprintf("this broker's clock is %s %s the other brokers, so time-based retention is paused; correct "+
		"whichever clock is wrong", lasts, where)
}

// median orders what it is given, which is not empty.
func median(all []id.Timestamp) id.Timestamp {
	slices.Sort(all)
	low, high := all[(len(all)-1)/2], all[len(all)/2]
	return low + (high-low)/2
}

// keepsAll says, as a sentence for operators, why a partition that is led here loses no records by age, though its topic wants that; "" where
// it does.
func (s *shared) keepsAll(a *address) string {
	if p := s.clocks.problem.Load(); p != nil && a.ages.Load() && a.leads.Load() != 0 {
		return *p
	}
	return ""
}

// clockProblem says that some partition led here loses no records by age: once for all of them.
func (n *Node) clockProblem() string {
	for _, a := range n.routing.published.Load().order() {
		if p := n.shared.keepsAll(a); p != "" {
			return p
		}
	}
	return ""
}
