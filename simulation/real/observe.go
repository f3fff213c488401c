package real

import (
	"context"
	"slices"
	"time"
)

// Moment describes the start or end of a fault.
type Moment struct {
	Fault, Broker string            // both "" while there is no fault; the last Moment comes just before the brokers stop
	Metrics       map[string]string // each broker's metrics address, by name
}

const (
	// observedTime is the duration of an observed fault, which is longer than gossip needs to
	// declare a broker down. observedCalm follows each.
	observedTime, observedCalm = 15 * time.Second, 7 * time.Second
	// observedRate is the records per second in an observed run. It is low, so that only the faults
	// show.
	observedRate = 100
	// farMoves is more than a broker ever moves, so the ports for that move are free.
	farMoves = 100
)

var (
	// troubles are additional conditions that only an observer should notice.
	troubles = []fault{
		{name: "certificate ends", strike: (*run).ageCertificate},
		{name: "disk fills", needs: "full disk", strike: (*run).nearlyFillDisk},
	}
	// finalFaults come last. The first leaves counters that stay until a restart, and the second
	// makes the cluster unavailable.
	finalFaults = []fault{
		{name: "rot", strike: (*run).rot},
		{name: "quorum lost", strike: (*run).killMajority},
	}
)

// injectObserved injects each of faults and troubles once, in random order and with a quiet time
// around it, and then finalFaults.
func (r *run) injectObserved(ctx context.Context) {
	all := append(r.available(faults), r.available(troubles)...)
	// The parts of compound faults are shown on their own. An observed run has no compacted topic. A
	// demotion for slowness would outlast the quiet time.
	all = slices.DeleteFunc(all, func(f *fault) bool {
		return f.compound || f.needs == needsCompaction || f.needs == needsTunnels
	})
	r.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	r.notify("", "")
	sleep(ctx, observedCalm)
	for _, f := range append(all, r.available(finalFaults)...) {
		if ctx.Err() != nil || !r.injectFault(ctx, f) {
			return
		}
		r.notify("", "")
		sleep(ctx, observedCalm)
	}
	r.notify("", "")
}

// notify reports a Moment to the run's observer, if it has one.
func (r *run) notify(fault, on string) {
	if r.config.Observe == nil {
		return
	}
	m := Moment{Fault: fault, Broker: on, Metrics: map[string]string{}}
	for _, b := range r.brokers {
		m.Metrics[b.name] = b.http
	}
	r.config.Observe(m)
}

// killMajority kills two brokers and restarts them after a while. Nothing can be acknowledged
// meanwhile.
func (r *run) killMajority(ctx context.Context, b *broker) error {
	both := []*broker{b}
	for _, other := range r.brokers {
		if other != b {
			both = append(both, other)
			break
		}
	}
	_ = concurrently(both, func(b *broker) error { b.kill(); return nil })
	sleep(ctx, observedTime)
	return concurrently(both, func(b *broker) error { return b.start(ctx) })
}
