package actors

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// A leader whose wall clock is ahead would treat new records as expired. So brokers exchange their
// time, and a leader deletes nothing by age while its clock is far from the median of all clocks,
// including its own.
//
//	10 clock     time i64: the sender's wall clock, in milliseconds; its magnitude is below maxClockTime
//
// The median is right as long as most clocks are. If there are only two and they disagree, either
// may be wrong, so neither broker deletes. Nor does a member of a cluster that has heard no other clock.
const (
	maxClockTime = 1 << 60

	clockTicks         = 20               // between two frames
	clockRecent        = 5 * time.Second  // older samples are ignored if there are newer ones
	clockSampleTimeout = 10 * time.Second // how long a starting broker waits for missing samples
	clockSettleTime    = 3 * time.Second  // after a pause or a sleep, all samples are fresh again by then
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

// clocks compares this broker's wall clock with the others. Only the ticker writes it.
type clocks struct {
	clusterClock
	alone func() bool // reports whether the cluster has no other broker

	since    time.Duration // monotonic time at which the wait for samples began, or 0
	disputed time.Duration // monotonic time since which the clocks disagree, or 0
}

// useClusterClock makes all actors read the time through s.clocks.
func (s *shared) useClusterClock() {
	s.clocks.Clock, s.seams.Clock = s.seams.Clock, &s.clocks.clusterClock
	s.clocks.alone = func() bool {
		state := s.newest.Load()
		return s.seams.Peers == nil || state != nil && state.Nodes[s.node] != nil && s.otherMembers(state) == 0
	}
}

func (s *shared) otherMembers(state *catalog.State) (count int) {
	for n, node := range state.Nodes { // any order: only counted
		if n != s.node && node.State != catalog.Gone {
			count++
		}
	}
	return count
}

// status implements replica.Options.Clock. A single broker trusts its own clock.
func (c *clocks) status() replica.ClockStatus {
	if v := c.verdict.Load(); v != nil {
		return v.ClockStatus
	}
	return replica.ClockStatus{Agreed: c.alone()}
}

// agrees reports whether the clock can be trusted for deleting anything by age.
func (c *clocks) agrees() bool { return c.status().Agreed }

// compareClocks checks whether the local wall clock agrees with the others, and which time most show.
func (s *shared) compareClocks() {
	c := &s.clocks
	if c.alone() {
		c.verdict.Store(nil)
		c.since, c.disputed = 0, 0
		return
	}
	if s.admitted() == nil {
		return
	}
	now, last := c.local(), c.verdict.Load()
	c.since = cmp.Or(c.since, max(1, now.Elapsed))
	others, all := s.otherClocks(now)
	if last == nil {
		_, votes := commonTime(others)
		if !all && 2*votes <= s.otherMembers(s.newest.Load())+1 && now.Elapsed-c.since < clockSampleTimeout {
			return
		}
		last = new(clockVerdict)
	}
	v := c.judge(*last, now, others, s.sampledAfter(c.disputed))
	switch {
	case v.unheard: // the brokers that are down are logged
	case !v.Agreed && (last.problem == "" || last.unheard):
		s.log.Warn("clock skew detected", "problem", v.problem)
	case v.Agreed && last.problem != "" && !last.unheard:
		s.log.Info("clock skew resolved")
	}
	c.verdict.Store(&v)
}

// judge returns the verdict that follows v. others has how far the other clocks are ahead of now, and fresh
// is set if one was heard since they began to disagree. Older samples miss a sleep of this machine.
func (c *clocks) judge(v clockVerdict, now partitions.Moment, others []id.Timestamp, fresh bool) clockVerdict {
	ahead, votes := commonTime(others)
	v.unheard, v.problem = len(others) == 0, disagreement(others)
	majority := !v.unheard && 2*votes > len(others)+1
	switch {
	case v.unheard:
		v.problem = "no other broker has confirmed this broker's clock since it started, so time-based retention " +
			"is paused; check the clock, and that the other brokers are running"
	case v.problem == "" && !majority:
		v.problem = "no majority of the brokers' clocks agrees, so time-based retention is paused; correct the clocks"
	}
	if v.Agreed = v.problem == ""; v.Agreed {
		c.disputed, v.known, v.settled = 0, now, false
	} else {
		c.disputed = cmp.Or(c.disputed, max(1, now.Elapsed))
		v.settled = v.settled || fresh && now.Elapsed-c.disputed >= clockSettleTime
		// A sample is too low by the time that it took to arrive, so the highest estimate is the best.
		theirs, held := now.Time+ahead, v.timeAt(now.Elapsed)
		if majority && (v.known == partitions.Moment{} || v.settled && (theirs > held || !withinSkew(theirs, held))) {
			v.known, v.settled = partitions.Moment{Time: theirs, Elapsed: now.Elapsed}, true
		}
	}
	v.Confirmed = cmp.Or(v.Confirmed, v.known)
	return v
}

// sampledAfter reports whether another broker's time has arrived after a monotonic time.
func (s *shared) sampledAfter(at time.Duration) bool {
	return slices.ContainsFunc(s.peers.all(), func(p *peer) bool {
		sample := p.clock.Load()
		return sample != nil && sample.at > at
	})
}

// commonTime returns how far the median of all clocks is ahead of the local one, and how many of them,
// including that one, are close to the median.
func commonTime(others []id.Timestamp) (ahead id.Timestamp, votes int) {
	all := append(slices.Clone(others), 0)
	ahead = median(all)
	for _, t := range all {
		if withinSkew(t, ahead) {
			votes++
		}
	}
	return ahead, votes
}

func withinSkew(a, b id.Timestamp) bool { return max(a-b, b-a) <= maxClockSkew }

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
	if ahead, _ := commonTime(others); withinSkew(ahead, 0) {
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
	if v := s.clocks.verdict.Load(); v != nil && a.ages.Load() && a.leads.Load() != 0 {
		return v.problem
	}
	return ""
}

// clockProblem returns that message once for all partitions. A lasting skew is a problem even if it
// pauses nothing here.
func (n *Node) clockProblem() string {
	if v := n.shared.clocks.verdict.Load(); v != nil && v.settled && !v.unheard {
		return v.problem
	}
	for _, a := range n.routing.published.Load().liveAddresses() {
		if p := n.shared.retentionPaused(a); p != "" {
			return p
		}
	}
	return ""
}
