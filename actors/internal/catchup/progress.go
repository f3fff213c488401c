package catchup

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// A catch-up cannot finish if the follower takes no more bytes than producers add. A leader's broker
// judges that by the sum over all partitions in which another broker is behind, because they take turns.
const (
	// A broker is reported after stuckPeriods in a row without gaining ground.
	progressPeriod = 30 * time.Second
	stuckPeriods   = 2
	SampleTicks    = 20 // between two samples of a partition
	// sampleTime is the same as a time. progressGap without one ends a catch-up.
	sampleTime  = SampleTicks * env.TickTime
	progressGap = 3 * sampleTime
)

// progressSample is what happened to followers that are behind, in some span of time.
type progressSample struct {
	written, acked int64 // bytes
	// unacked and inTransit are the bytes that are sent and not durable, and those of them that have
	// not arrived. Both are summed once per sampleTime.
	unacked, inTransit int64
	advanced           bool          // an entry was acknowledged
	throttled          bool          // by Kafka's replication throttle
	behindFor          time.Duration // the longest of any follower
}

func (s *progressSample) add(o progressSample) {
	s.written, s.acked, s.unacked = s.written+o.written, s.acked+o.acked, s.unacked+o.unacked
	s.advanced, s.throttled = s.advanced || o.advanced, s.throttled || o.throttled
	s.behindFor = max(s.behindFor, o.behindFor)
}

func (s *progressSample) gains() bool { return s.acked > s.written || s.written == 0 && s.advanced }

// Progress sums the samples for one other broker. It is safe for concurrent use.
type Progress struct {
	mu             sync.Mutex
	began, sampled time.Duration // the start of the current period, and the last sample
	current, last  progressSample
	losing         int // periods in a row without a gain, up to last
}

func (c *Progress) add(s progressSample, now time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case now-c.sampled > progressGap:
		c.began, c.current, c.losing = now, progressSample{}, 0
	case now-c.began >= progressPeriod:
		c.began, c.last, c.current = now, c.current, progressSample{}
		if c.losing++; c.last.gains() {
			c.losing = 0
		}
	}
	c.sampled = now
	c.current.add(s)
}

// TickInTransit counts the bytes that are in transit during one tick.
func (c *Progress) TickInTransit(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.current.inTransit += bytes / SampleTicks
}

// stuck returns the last period, and whether to report it. Followers that each fall behind briefly are not.
func (c *Progress) stuck(now time.Duration) (progressSample, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last, now-c.sampled <= progressGap && c.losing >= stuckPeriods && c.last.behindFor > progressPeriod
}

// Link is what else is known about the other broker.
type Link struct {
	Node      id.Node
	RoundTrip time.Duration
	Full      bool // its disk
}

// Problem returns a message for operators if the other broker cannot catch up, and otherwise "".
func (c *Progress) Problem(now time.Duration, link func() Link) string {
	last, stuck := c.stuck(now)
	if !stuck {
		return ""
	}
	l := link()
	perSecond := func(bytes int64) float64 { return float64(bytes) / 1e6 / progressPeriod.Seconds() }
	return fmt.Sprintf("broker %v cannot catch up on partitions that this broker leads: it copies "+
		"%.2f MB/s while producers add %.2f MB/s; %s",
		l.Node, perSecond(last.acked), perSecond(last.written), l.bottleneck(last))
}

// bottleneck names what limits a catch-up, and the remedy. Bytes pile up in front of the slowest stage.
func (l Link) bottleneck(s progressSample) string {
	const remedy = "; reduce the write rate, or "
	// By Little's law, this much is unacknowledged although neither the network nor the follower has a queue.
	unqueued := float64(s.acked) * float64(env.TickTime+l.RoundTrip) / float64(sampleTime)
	starved := float64(s.unacked) <= unqueued
	switch {
	case l.Full:
		return "its disk is full; free or add space there"
	case starved && s.throttled:
		return "the replication throttle is too low; raise or remove " + catalog.LeaderThrottledRate + " and " +
			catalog.FollowerThrottledRate
	case starved && !s.advanced:
		return "it responds, but takes no entries; check the problems and logs of both brokers"
	case starved:
		return "this broker reads its logs too slowly" + remedy + "give this broker a faster disk"
	case 2*s.inTransit > s.unacked:
		return "the network between the two is too slow" + remedy + "add bandwidth"
	}
	return "its disk is too slow" + remedy + "give it a faster disk or fewer replicas"
}

// Followers samples the followers of one partition that are behind, including learners.
type Followers struct {
	all     []*behindFollower
	written int64 // the replica's Counts.Bytes at the last sample
}

type behindFollower struct {
	replica   id.Replica
	match     id.Index
	behindFor time.Duration
	unacked   []sentAppend // in order
}

type sentAppend struct {
	first id.Index
	bytes int64
}

func (b *Followers) find(r id.Replica) *behindFollower {
	if i := slices.IndexFunc(b.all, func(f *behindFollower) bool { return f.replica == r }); i >= 0 {
		return b.all[i]
	}
	return nil
}

// Sending notes a message of the leader. An append replaces those whose entries it sends again.
func (b *Followers) Sending(m replica.Message) {
	f, first := b.find(m.To), m.FirstEntry()
	if f == nil || first == 0 {
		return
	}
	for len(f.unacked) > 0 && f.unacked[len(f.unacked)-1].first >= first {
		f.unacked = f.unacked[:len(f.unacked)-1]
	}
	f.unacked = append(f.unacked, sentAppend{first, int64(m.Size())})
}

// sample returns what has happened since the last call.
func (f *behindFollower) sample(match id.Index) progressSample {
	f.behindFor += sampleTime
	s := progressSample{advanced: match > f.match, behindFor: f.behindFor}
	f.match = match
	f.unacked = slices.DeleteFunc(f.unacked, func(a sentAppend) bool {
		if a.first > match {
			s.unacked += a.bytes
			return false
		}
		s.acked += a.bytes
		return true
	})
	return s
}

// Sample is called every sampleTime. It leaves out followers that do not respond, and those that may
// be copying compacted segments: both are reported elsewhere.
func (b *Followers) Sample(s *Sender, followers []partitions.PeerStatus, progress func(id.Node) *Progress) {
	p := s.host
	written := p.Replica().Counts().Bytes
	var behind []*behindFollower
	for _, status := range followers {
		trimmed := status.Match+1 < p.Replica().RaftStatus().First
		if !status.Active || status.Node == 0 || !trimmed && status.State != partitions.StateBehind ||
			trimmed && partitions.ManifestOf(p.Log()).Through > 0 {
			continue
		}
		f := b.find(status.Replica)
		if f == nil {
			behind = append(behind, &behindFollower{replica: status.Replica, match: status.Match})
			continue
		}
		sample := f.sample(status.Match)
		sample.written, sample.throttled = max(written-b.written, 0), s.quota.Throttled()
		progress(status.Node).add(sample, s.quota.flow.broker.Now().Elapsed)
		behind = append(behind, f)
	}
	b.all, b.written = behind, written
}
