package real

import (
	"cmp"
	"context"
	"errors"
	"syscall"
	"time"

	"troupe/simulation/timeline"
)

// fault is a fault of one broker. strike injects it and undoes it. Meanwhile the other brokers are
// a quorum.
type fault struct {
	name string
	// damaging faults destroy data. They wait, before and after, until every replica has caught up.
	damaging bool
	// compound faults are sequences of restarts and wipes, which are also faults of their own.
	compound bool
	// needs names the fault's prerequisite as a key of Report.Skipped, or is "".
	needs  string
	strike func(*run, context.Context, *broker) error
}

// faults lists all faults. A set of runs in which one never happened has not tested everything.
var faults = []fault{
	{name: "kill", strike: (*run).kill},
	{name: "kill twice", strike: (*run).killTwice},
	{name: "pause", strike: (*run).pause},
	{name: "stop", strike: (*run).stop},
	{name: "restart", strike: (*run).restart},
	{name: "move", strike: (*run).move},
	{name: "cut both ways", needs: "cut", strike: (*run).cutBoth},
	{name: "cut what it sends", needs: "cut", strike: (*run).cutSending},
	{name: "cut what it hears", needs: "cut", strike: (*run).cutReceiving},
	{name: "cut from one", needs: "cut", strike: (*run).cutPair},
	{name: "packet delay", needs: needsTunnels, strike: (*run).delayPackets},
	{name: "packet loss", needs: needsTunnels, strike: (*run).losePackets},
	{name: "lasting slow links", needs: needsTunnels, strike: (*run).degradeLinks},
	{name: "lasting broken link", needs: needsTunnels, strike: (*run).breakLink},
	{name: "full disk", needs: "full disk", strike: (*run).fillDisk},
	{name: "wiped", damaging: true, strike: (*run).wipe},
	{name: "flipped byte", damaging: true, strike: (*run).flip},
	{name: "compacted file damage", damaging: true, needs: needsCompaction, strike: (*run).damageCompacted},
	{name: "lost journal", damaging: true, compound: true, strike: (*run).loseJournal},
	{name: "twin", damaging: true, strike: (*run).twin},
	{name: "rolling restart", damaging: true, compound: true, strike: (*run).roll},
	{name: "rolling wipe", damaging: true, compound: true, strike: (*run).rollWithWipe},
	{name: "unmounted disk", damaging: true, compound: true, strike: (*run).startOnEmptyDirectory},
	{name: "stale copy", damaging: true, compound: true, strike: (*run).startStaleCopy},
}

// faultLabels has the text output's labels for the faults whose names, which are keys in JSON, are
// not self-explanatory.
var faultLabels = map[string]string{
	"kill twice":        "double kill",
	"stop":              "graceful stop",
	"move":              "address change",
	"cut":               "network faults",
	"cut both ways":     "network isolation",
	"cut what it sends": "outbound packet loss",
	"cut what it hears": "inbound packet loss",
	"cut from one":      "single-link failure",
	"wiped":             "disk wipe",
	"flipped byte":      "byte corruption",
	"twin":              "duplicate start",
}

// label returns the fault's name for text output.
func (f *fault) label() string { return cmp.Or(faultLabels[f.name], f.name) }

// eventKinds returns how a timeline shows the start and the end of the fault.
func (f *fault) eventKinds() (begins, ends timeline.Kind) {
	switch {
	case f.needs == "cut":
		return timeline.KindIsolate, timeline.KindRejoin
	case f.name == "pause":
		return timeline.KindPause, timeline.KindResume
	case f.name == "full disk" || f.needs == needsTunnels || f.damaging:
		return timeline.KindFault, timeline.KindInfo
	}
	return timeline.KindDown, timeline.KindUp
}

// The range of the pause between two faults.
const minFaultGap, maxFaultGap = 500 * time.Millisecond, 2500 * time.Millisecond

// injectFaults injects one fault at a time until the time is up: first each kind once in random
// order, then random ones. A long run also resizes the cluster at intervals.
func (r *run) injectFaults(ctx context.Context) {
	enabled := r.available(faults)
	order := r.random.Perm(len(enabled))
	resizeAt := r.chronicle.now() + min(resizeGap, r.config.Length/4)
	for n := 0; r.chronicle.now() < r.faultsEnd && ctx.Err() == nil; n++ {
		f := enabled[r.random.IntN(len(enabled))]
		if n < len(order) {
			f = enabled[order[n]]
		}
		if !r.injectFault(ctx, f) {
			return
		}
		sleep(ctx, r.between(minFaultGap, maxFaultGap))
		if r.shape.long && r.chronicle.now() >= resizeAt {
			if err := r.resize(ctx); err != nil {
				r.fail(ctx, "resizing the cluster", err)
				return
			}
			resizeAt = r.chronicle.now() + resizeGap
		}
	}
}

// available returns the faults whose prerequisites are met.
func (r *run) available(of []fault) (available []*fault) {
	for i := range of {
		if _, skipped := r.report.Skipped[of[i].needs]; !skipped {
			available = append(available, &of[i])
		}
	}
	return available
}

// injectFault injects a fault into a random broker, and reports whether the run continues.
func (r *run) injectFault(ctx context.Context, f *fault) bool {
	b := r.brokers[r.random.IntN(len(r.brokers))]
	if err := r.strike(ctx, f, b); err != nil {
		r.fail(ctx, f.label()+" of "+b.name, err)
		return false
	}
	r.report.Faults[f.name]++
	return true
}

// strike injects one fault and waits for its end.
func (r *run) strike(ctx context.Context, f *fault, b *broker) error {
	if f.damaging {
		if err := r.awaitHealthy(ctx); err != nil {
			return err
		}
	}
	led := r.led(ctx, b)
	begins, ends := f.eventKinds()
	r.record(begins, b.name, "%s; the broker leads %d partitions", f.label(), len(led))
	r.chronicle.startOutage(f.name, led)
	r.notify(f.name, b.name)
	if err := f.strike(r, ctx, b); err != nil {
		return err
	}
	if f.damaging {
		if err := r.awaitHealthy(ctx); err != nil {
			return err
		}
	}
	r.record(ends, b.name, "%s ended", f.label())
	return nil
}

// fail records a failed step as a violation, unless the run has already ended.
func (r *run) fail(ctx context.Context, what string, err error) {
	if ctx.Err() != nil {
		return
	}
	invariant := "no-recovery"
	switch {
	case errors.Is(err, errNotHealthy):
		invariant = "not-whole"
	case errors.Is(err, errUneven):
		invariant = "uneven"
	case errors.Is(err, errSlowStop):
		invariant = "slow-stop"
	case errors.Is(err, errMajorityLost):
		invariant = "majority-lost"
	case errors.Is(err, errSecondCluster):
		invariant = "second-cluster"
	case errors.Is(err, errNotCompacted):
		invariant = "not-compacted"
	case errors.Is(err, errHanging):
		invariant = "hanging-transaction"
	case errors.Is(err, errBadCopies):
		invariant = "missing-copy"
	case errors.Is(err, errNotDrained):
		invariant = "queue-unfinished"
	case errors.Is(err, errNotTiered):
		invariant = "not-tiered"
	case errors.Is(err, errNotDeleted):
		invariant = "not-deleted"
	case errors.Is(err, errNotDelivered):
		invariant = "not-delivered"
	case errors.Is(err, errNotUndeleted):
		invariant = "not-undeleted"
	case errors.Is(err, errNotCovered):
		invariant = "not-covered"
	case errors.Is(err, errOrphans):
		invariant = "orphan-object"
	case errors.Is(err, errNotInjected):
		invariant = "not-injected"
	case errors.Is(err, errNoProgress):
		invariant = "no-progress"
	case errors.Is(err, errNewIdentity):
		invariant = "lost-identity"
	case errors.Is(err, errTwin):
		invariant = "twin-let-in"
	}
	for _, b := range r.members() {
		b.signal(syscall.SIGQUIT) // makes the Go runtime log all goroutine stacks and exit
	}
	r.chronicle.violate(invariant, what+": "+err.Error())
}

// between returns a random duration in a range.
func (r *run) between(low, high time.Duration) time.Duration {
	return randomDuration(r.random, low, high)
}

// lasting draws a fault's duration of up to limit. It is lower in a short run, so that more faults
// fit.
func (r *run) lasting(limit time.Duration) time.Duration {
	if r.config.Observe != nil {
		return observedTime
	}
	return r.between(time.Second/5, min(limit, max(time.Second, r.config.Length/20)))
}

// sleep waits for d, or until the run ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// kill kills the process, and restarts it after a while.
func (r *run) kill(ctx context.Context, b *broker) error {
	b.kill()
	sleep(ctx, r.lasting(10*time.Second))
	return b.start(ctx)
}

// killTwice kills the process again while it starts.
func (r *run) killTwice(ctx context.Context, b *broker) error {
	b.kill()
	if err := b.spawn(); err != nil {
		return err
	}
	sleep(ctx, r.between(0, 300*time.Millisecond))
	b.kill()
	return b.start(ctx)
}

// move kills the process and restarts it at new peer and gossip addresses, which the others must
// discover.
func (r *run) move(ctx context.Context, b *broker) error {
	b.kill()
	killed := r.chronicle.now()
	var err error
	b.moves++
	if _, b.peer, b.gossip, err = b.site.addresses(b.moves); err != nil { // the gateway stays, because clients know no other
		return err
	}
	if err := b.start(ctx, "--join", r.seeds(b)); err != nil {
		return err
	}
	if err := r.awaitHealthy(ctx); err != nil {
		return err
	}
	r.tracef(b.name, "caught up at its new address; it was killed %v ago",
		(r.chronicle.now() - killed).Round(time.Millisecond))
	return nil
}

// pause suspends the process for a while.
func (r *run) pause(ctx context.Context, b *broker) error {
	b.signal(syscall.SIGSTOP)
	defer b.signal(syscall.SIGCONT)
	length := r.between(time.Second/2, min(20*time.Second, max(2*time.Second, r.config.Length/10)))
	if r.config.Observe != nil {
		length = observedTime
	}
	sleep(ctx, length)
	return nil
}

// stop stops the process gracefully, and restarts it after a while.
func (r *run) stop(ctx context.Context, b *broker) error {
	if err := b.stop(); err != nil {
		return err
	}
	sleep(ctx, r.lasting(10*time.Second))
	return b.start(ctx)
}

// restart restarts the process gracefully and immediately, as an upgrade does.
func (r *run) restart(ctx context.Context, b *broker) error {
	if err := b.stop(); err != nil {
		return err
	}
	return b.start(ctx)
}

// link is a direction between two brokers.
type link struct{ from, to *broker }

// cut drops all traffic on some links for a while.
func (r *run) cut(ctx context.Context, links []link) (err error) {
	for _, l := range links {
		if err := r.network.cut(l.from.site, l.to.site); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, r.network.heal(l.from.site, l.to.site)) }()
	}
	sleep(ctx, r.lasting(20*time.Second))
	return nil
}

// links returns a broker's outgoing and incoming links, as selected.
func (r *run) links(b *broker, sending, receiving bool) (all []link) {
	for _, other := range r.brokers {
		if other != b && sending {
			all = append(all, link{b, other})
		}
		if other != b && receiving {
			all = append(all, link{other, b})
		}
	}
	return all
}

func (r *run) cutBoth(ctx context.Context, b *broker) error {
	return r.cut(ctx, r.links(b, true, true))
}

func (r *run) cutSending(ctx context.Context, b *broker) error {
	return r.cut(ctx, r.links(b, true, false))
}

func (r *run) cutReceiving(ctx context.Context, b *broker) error {
	return r.cut(ctx, r.links(b, false, true))
}

// cutPair cuts the link between two brokers, in one or both directions. Both still reach the third.
func (r *run) cutPair(ctx context.Context, b *broker) error {
	all := r.links(b, true, r.random.IntN(2) == 0)
	other := all[r.random.IntN(len(all))]
	var between []link
	for _, l := range all {
		if l == other || l.from == other.to && l.to == other.from {
			between = append(between, l)
		}
	}
	return r.cut(ctx, between)
}
