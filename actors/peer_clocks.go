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

// A leader whose wall clock is ahead would treat new records as expired. So brokers exchange their
// time, and a leader deletes nothing by age while its clock is far from the median of all clocks,
// including its own.
//
//	10 clock     time i64: the sender's wall clock, in milliseconds; its magnitude is below maxClockTime
//
// The median is right as long as most clocks are. If there are only two and they disagree, either
// may be wrong, so neither broker deletes.
const (
	maxClockTime = 1 << 60

	clockTicks         = 20               // between two frames
	clockRecent        = 5 * time.Second  // older samples are ignored if there are newer ones
	clockSampleTimeout = 10 * time.Second // how long a starting broker waits for missing samples
	maxClockSkew       = id.Timestamp(time.Minute / time.Millisecond)
)

// clockSample is the wall clock of another broker when its frame arrived.
type clockSample struct {
	time id.Timestamp
	at   time.Duration // local monotonic time
}

func clockFrame(now id.Timestamp) []byte {
	return binary.LittleEndian.AppendUint64(startFrame(frameClock, 8), uint64(now))
}

func (r *frameReader) clock() (id.Timestamp, error) {
	t := id.Timestamp(r.u64())
	if t <= -maxClockTime || t >= maxClockTime {
		return 0, fmt.Errorf("invalid clock value %d: %w", t, partitions.ErrMalformed)
	}
	return t, r.end("clock")
}

// clocks holds the result of comparing this broker's wall clock with the others. Only the ticker
// writes it.
type clocks struct {
	since   time.Duration          // monotonic time of the first comparison, or 0
	problem atomic.Pointer[string] // a message for operators; "" if the clocks agree, and nil while that is unknown
}

// agrees reports whether the clock can be trusted for deleting records by age.
func (c *clocks) agrees() bool {
	p := c.problem.Load()
	return p != nil && *p == ""
}

// compareClocks checks whether the local wall clock agrees with the others. A broker without peers
// trusts its own.
func (s *shared) compareClocks() {
	known := s.clocks.problem.Load()
	if s.seams.Peers == nil {
		if known == nil {
			s.clocks.problem.Store(new(string))
		}
		return
	}
	if s.level() < catalog.Retention {
		return // brokers do not send their time, and no topic has a retention time
	}
	now := s.seams.Clock.Now()
	if s.clocks.since == 0 {
		s.clocks.since = max(1, now.Elapsed)
	}
	others, all := s.otherClocks(now)
	if known == nil && !all && now.Elapsed-s.clocks.since < clockSampleTimeout {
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

// otherClocks returns how far the other brokers' clocks are ahead of the local one, and whether all
// have reported since this broker started. If no sample is recent, the last ones count: a clock
// does not become right because the other brokers are gone.
func (s *shared) otherClocks(now partitions.Moment) (ahead []id.Timestamp, all bool) {
	state := s.newest.Load()
	var recent, last []id.Timestamp
	all = true
	for _, n := range state.NodeIDs() {
		if n == s.node || state.Nodes[n].State == catalog.Gone {
			continue
		}
		sample := s.peers.to(n).clock.Load()
		if sample == nil {
			all = false
			continue
		}
		age := now.Elapsed - sample.at
		last = append(last, sample.time+id.Timestamp(age.Milliseconds())-now.Time)
		if age <= clockRecent {
			recent = append(recent, last[len(last)-1])
		}
	}
	if len(recent) == 0 {
		return last, all
	}
	return recent, all
}

// disagreement returns a message for operators if the local clock is too far from the median, and
// otherwise "". others has how far the other clocks are ahead.
func disagreement(others []id.Timestamp) string {
	if m := median(append(slices.Clone(others), 0)); max(m, -m) <= maxClockSkew {
		return ""
	}
	by, where := median(others), "behind"
	if by < 0 {
		by, where = -by, "ahead of"
	}
	amount := fmt.Sprintf("%d min", by/60_000)
	switch hours := by / 3_600_000; {
	case hours >= 48:
		amount = fmt.Sprintf("%d days", hours/24)
	case hours >= 2:
		amount = fmt.Sprintf("%d h", hours)
	}
	return fmt.Sprintf("this broker's clock is %s %s the other brokers, so time-based retention is paused; correct "+
		"whichever clock is wrong", amount, where)
}

// median sorts all, which must not be empty, and returns its median.
func median(all []id.Timestamp) id.Timestamp {
	slices.Sort(all)
	low, high := all[(len(all)-1)/2], all[len(all)/2]
	return low + (high-low)/2
}

// retentionPaused returns a message for operators if clock skew pauses time-based retention in a
// partition that is led here, and otherwise "".
func (s *shared) retentionPaused(a *address) string {
	if p := s.clocks.problem.Load(); p != nil && a.ages.Load() && a.leads.Load() != 0 {
		return *p
	}
	return ""
}

// clockProblem returns that message once for all partitions.
func (n *Node) clockProblem() string {
	for _, a := range n.routing.published.Load().addresses() {
		if p := n.shared.retentionPaused(a); p != "" {
			return p
		}
	}
	return ""
}
