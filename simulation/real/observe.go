package real

import (
	"context"
	"slices"
	"time"
)

// Moment is when a fault begins, or is over.
type Moment struct {
	Fault, Broker string            // both "": from now on there is none; the last moment is when the brokers are about to stop
	Metrics       map[string]string // where each broker, by its name, tells what it counts
}

const (
	// observedTime is how long faults last that somebody observes, longer than gossip needs to call a broker down; observedCalm comes after each.
	observedTime, observedCalm = 15 * time.Second, 7 * time.Second
	// observedRate is how many records a second are written then: little, so that only the faults are felt.
	observedRate = 100
	// farMoves is more often than a broker moves: the ports there are free.
	farMoves = 100
)

var (
	// troubles are what only an observer is to notice, beside the faults.
	troubles = []fault{
		{name: "certificate ends", strike: (*run).ageCertificate},
		{name: "disk fills", needs: "full disk", strike: (*run).nearlyFillDisk},
	}
	// worst come last: what brokers count of the first stays until they start again, and without most of them the others do not go on.
	worst = []fault{
		{name: "rot", strike: (*run).rot},
		{name: "quorum lost", strike: (*run).killMost},
	}
)

// show has each fault and trouble happen once, in any order, with calm around it, and at last the worst.
func (r *run) show(ctx context.Context) {
	all := append(r.able(faults), r.able(troubles)...)
	// These faults are sequences of restarts and wipes, which are shown on their own. An observed run
	// has no compacted topic.
	all = slices.DeleteFunc(all, func(f *fault) bool { return f.needs == currentOnly || f.needs == needsCompaction })
	r.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	r.tell("", "")
	rest(ctx, observedCalm)
	for _, f := range append(all, r.able(worst)...) {
		if ctx.Err() != nil || !r.harmOne(ctx, f) {
			return
		}
		r.tell("", "")
		rest(ctx, observedCalm)
	}
	r.tell("", "")
}

// tell tells whoever observes the run of a moment.
func (r *run) tell(fault, on string) {
	if r.config.Observe == nil {
		return
	}
	m := Moment{Fault: fault, Broker: on, Metrics: map[string]string{}}
	for _, b := range r.brokers {
		m.Metrics[b.name] = b.http
	}
	r.config.Observe(m)
}

// killMost kills a broker and another, and starts them again after a while: nothing can be acknowledged meanwhile.
func (r *run) killMost(ctx context.Context, b *broker) error {
	both := []*broker{b}
	for _, other := range r.brokers {
		if other != b {
			both = append(both, other)
			break
		}
	}
	_ = atOnce(both, func(b *broker) error { b.kill(); return nil })
	rest(ctx, observedTime)
	return atOnce(both, func(b *broker) error { return b.start(ctx) })
}
