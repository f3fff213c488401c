package demotion

import (
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	// maxStrikes bounds the doubling of Detector.PromoteAfter, to 32 minutes by default. The seven
	// periods add up to more than an hour.
	maxStrikes = 7
	// strikeMemory is how long a demotion counts after its end.
	strikeMemory = time.Hour
	// A broker is not judged for warmUpFactor times Detector.DemoteAfter after its start, nor until it has
	// caught up or maxWarmUp has passed.
	warmUpFactor = 3
	maxWarmUp    = 5 * time.Minute
)

// Detector decides when a broker is demoted for slowness, and when it returns. Every broker runs one,
// so that a new leader of the catalog continues where the last one stopped.
type Detector struct {
	DemoteAfter  time.Duration // how long a broker must be slow
	PromoteAfter time.Duration // how long it must be healthy after the cluster's first recent demotion

	brokers map[id.Node]*history
}

// history summarizes the rounds in which a broker was compared.
type history struct {
	uptime time.Duration
	warm   bool
	// slowFor rises in each slow round and falls in any other, within 0 and DemoteAfter.
	slowFor time.Duration
	// healthyFor adds up the healthy rounds since the broker was last slow for half of DemoteAfter.
	healthyFor time.Duration
	last       comparison // zero if the last round had none
}

// Observe takes one round of the given length into account. reports has the current report of each
// broker that has one.
func (d *Detector) Observe(s *catalog.State, reports []*Report, round time.Duration) {
	if d.brokers == nil {
		d.brokers = map[id.Node]*history{}
	}
	latencies := measure(reports)
	for n, node := range s.Nodes { // any order: they are independent
		if node.State == catalog.Gone {
			delete(d.brokers, n)
			continue
		}
		if d.brokers[n] == nil {
			d.brokers[n] = &history{}
		}
		h := d.brokers[n]
		h.last = comparison{}
		i := slices.IndexFunc(reports, func(r *Report) bool { return r.Node == n })
		if i < 0 {
			continue // a broker that keeps stalling is often silent, which must not count in its favor
		}
		d.warmUp(h, reports[i], reports)
		var known bool
		if h.last, known = compare(latencies, n); known {
			d.count(h, round)
		}
		if node.Demotion.Cause != partitions.DemotedSlow {
			h.healthyFor = 0
		}
	}
}

// warmUp notices a broker's restart, and when it has recovered from it.
func (d *Detector) warmUp(h *history, r *Report, reports []*Report) {
	if r.Uptime < h.uptime {
		h.warm, h.slowFor = false, 0
	}
	behind := slices.ContainsFunc(reports, func(leader *Report) bool { return leader.Peer(r.Node).Behind })
	h.uptime = r.Uptime
	h.warm = h.warm || r.Uptime >= maxWarmUp || r.Uptime >= d.DemoteAfter && !behind
}

// count adds the last comparison to a history.
func (d *Detector) count(h *history, round time.Duration) {
	if h.last.slow() && h.warm && h.uptime >= warmUpFactor*d.DemoteAfter {
		h.slowFor = min(h.slowFor+round, d.DemoteAfter)
	} else {
		h.slowFor = max(h.slowFor-round, 0)
	}
	if 2*h.slowFor > d.DemoteAfter {
		h.healthyFor = 0
	} else if h.last.healthy() {
		h.healthyFor += round
	}
}

// Next returns the command that is due, if there is one. It follows Observe with the same state.
//
// Strikes are counted for the whole cluster, because a hot partition makes whichever broker leads it
// slow. A broker without recent strikes need not wait for another's return, if that one is no longer slow.
func (d *Detector) Next(s *catalog.State, now id.Timestamp) (c catalog.MarkSlow, due bool) {
	demoted := s.SlowBroker()
	if !s.DemotesSlowBrokers() || len(d.brokers) < 3 {
		return catalog.MarkSlow{At: now}, demoted != 0
	}
	slowest, strikes := id.Node(0), uint8(0)
	for _, n := range s.NodeIDs() {
		h, record := d.brokers[n], s.Nodes[n].Demotion
		recent := recentStrikes(record, now)
		strikes = max(strikes, recent)
		switch {
		case h == nil || h.slowFor < d.DemoteAfter || !h.last.slow() || record.Cause != partitions.NotDemoted:
		case demoted != 0 && (recent > 0 && d.brokers[demoted].last != comparison{} || d.brokers[demoted].last.slow()):
		case slowest == 0 || h.last.own.total() > d.brokers[slowest].last.own.total():
			slowest = n
		}
	}
	if slowest != 0 {
		evidence := d.brokers[slowest].last.evidence()
		return catalog.MarkSlow{Node: slowest, At: now, Evidence: evidence, Strikes: min(strikes+1, maxStrikes)}, true
	}
	due = demoted != 0 && d.brokers[demoted].healthyFor >= Probation(d.PromoteAfter, s.Nodes[demoted].Demotion)
	return catalog.MarkSlow{At: now}, due
}

// Probation returns how long a slow broker must be healthy before it leads again.
func Probation(promoteAfter time.Duration, d catalog.Demotion) time.Duration {
	return promoteAfter << (min(max(d.Strikes, 1), maxStrikes) - 1)
}

func recentStrikes(d catalog.Demotion, now id.Timestamp) uint8 {
	if d.Cause == partitions.DemotedSlow || int64(now-d.SlowUntil) < strikeMemory.Milliseconds() {
		return d.Strikes
	}
	return 0
}
