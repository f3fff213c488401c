package real

import (
	"cmp"
	"context"
	"errors"
	"syscall"
	"time"
)

// fault is something that happens to one broker. Strike does it and undoes it; while it lasts the others are a quorum.
type fault struct {
	name string
	// damaging faults take bytes away: they wait until every replica has everything, before and after.
	damaging bool
	// needs names what else the fault cannot do without, as a key of Report.Skipped; "" for nothing.
	needs  string
	strike func(*run, context.Context, *broker) error
}

// faults are all that there are. A run set in which one never fired has tested less than it says.
var faults = []fault{
	{name: "kill", strike: (*run).kill},
	{name: "kill twice", strike: (*run).killTwice},
	{name: "pause", strike: (*run).pause},
	{name: "stop", strike: (*run).stop},
	{name: "restart", strike: (*run).restart},
	{name: "move", strike: (*run).move},
	{name: "cut both ways", needs: "cut", strike: (*run).cutBoth},
	{name: "cut what it sends", needs: "cut", strike: (*run).cutSending},
	{name: "cut what it hears", needs: "cut", strike: (*run).cutHearing},
	{name: "cut from one", needs: "cut", strike: (*run).cutPair},
	{name: "full disk", needs: "full disk", strike: (*run).fillDisk},
	{name: "wiped", damaging: true, strike: (*run).wipe},
	{name: "flipped byte", damaging: true, strike: (*run).flip},
	{name: "compacted file damage", damaging: true, needs: needsCompaction, strike: (*run).damageCompacted},
	{name: "lost journal", damaging: true, needs: currentOnly, strike: (*run).loseJournal},
	{name: "twin", damaging: true, strike: (*run).twin},
	{name: "rolling restart", damaging: true, needs: currentOnly, strike: (*run).roll},
	{name: "rolling wipe", damaging: true, needs: currentOnly, strike: (*run).rollWithWipe},
	{name: "unmounted disk", damaging: true, needs: currentOnly, strike: (*run).startOnEmptyDirectory},
	{name: "stale copy", damaging: true, needs: currentOnly, strike: (*run).startStaleCopy},
}

// faultLabels are what the text output calls the faults whose names, which are keys in JSON, do not explain themselves.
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

// label names the fault for people.
func (f *fault) label() string { return cmp.Or(faultLabels[f.name], f.name) }

// currentOnly is the need of faults that earlier releases do not withstand.
const currentOnly = "readiness and identity checks"

// The rest between two faults.
const restLeast, restMost = 500 * time.Millisecond, 2500 * time.Millisecond

// harm lets faults happen, one after the other, until the time is up: first each of them in some order, then any.
func (r *run) harm(ctx context.Context) {
	able := r.able(faults)
	order := r.random.Perm(len(able))
	for n := 0; r.chronicle.now() < r.config.Length && ctx.Err() == nil; n++ {
		f := able[r.random.IntN(len(able))]
		if n < len(order) {
			f = able[order[n]]
		}
		if !r.harmOne(ctx, f) {
			return
		}
		rest(ctx, r.between(restLeast, restMost))
	}
}

// able lists those of some faults that can be had here.
func (r *run) able(of []fault) (able []*fault) {
	for i := range of {
		if _, skipped := r.report.Skipped[of[i].needs]; !skipped {
			able = append(able, &of[i])
		}
	}
	return able
}

// harmOne lets a fault happen to some broker, and tells whether the run goes on.
func (r *run) harmOne(ctx context.Context, f *fault) bool {
	b := r.brokers[r.random.IntN(len(r.brokers))]
	if err := r.strike(ctx, f, b); err != nil {
		r.fail(ctx, f.label()+" of "+b.name, err)
		return false
	}
	r.report.Faults[f.name]++
	return true
}

// strike lets one fault happen.
func (r *run) strike(ctx context.Context, f *fault, b *broker) error {
	if f.damaging {
		if err := r.awaitWhole(ctx); err != nil {
			return err
		}
	}
	led := r.led(ctx, b)
	r.say(b.name, "%s; the broker leads %d partitions", f.label(), len(led))
	r.chronicle.falls(f.name, led)
	r.tell(f.name, b.name)
	if err := f.strike(r, ctx, b); err != nil {
		return err
	}
	if f.damaging {
		if err := r.awaitWhole(ctx); err != nil {
			return err
		}
	}
	r.say(b.name, "%s ended", f.label())
	return nil
}

// fail makes a violation of what a step could not do, unless the run is over anyway.
func (r *run) fail(ctx context.Context, what string, err error) {
	if ctx.Err() != nil {
		return
	}
	invariant := "no-recovery"
	switch {
	case errors.Is(err, errNotWhole):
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
	case errors.Is(err, errTwin):
		invariant = "twin-let-in"
	}
	for _, b := range r.brokers {
		b.signal(syscall.SIGQUIT) // the Go runtime writes what every goroutine waits for into the log, and ends the process
	}
	r.chronicle.violate(invariant, what+": "+err.Error())
}

// between draws a time.
func (r *run) between(least, most time.Duration) time.Duration {
	return least + time.Duration(r.random.Int64N(int64(most-least)+1))
}

// lasting draws how long a fault lasts: up to so long, and less in a short run, or only few would have a turn.
func (r *run) lasting(most time.Duration) time.Duration {
	if r.config.Observe != nil {
		return observedTime
	}
	return r.between(time.Second/5, min(most, max(time.Second, r.config.Length/20)))
}

// rest waits, unless the run ends.
func rest(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// kill ends the process without a word, and starts it again after a while.
func (r *run) kill(ctx context.Context, b *broker) error {
	b.kill()
	rest(ctx, r.lasting(10*time.Second))
	return b.start(ctx)
}

// killTwice kills the process again while it starts.
func (r *run) killTwice(ctx context.Context, b *broker) error {
	b.kill()
	if err := b.spawn(); err != nil {
		return err
	}
	rest(ctx, r.between(0, 300*time.Millisecond))
	b.kill()
	return b.start(ctx)
}

// move kills the process, and starts it where other brokers have to find it first.
func (r *run) move(ctx context.Context, b *broker) error {
	b.kill()
	killed := r.chronicle.now()
	var err error
	b.moves++
	if _, b.peer, b.gossip, err = b.site.addresses(b.moves); err != nil { // clients know no other gateway
		return err
	}
	if err := b.start(ctx, "--join", r.seeds(b)); err != nil {
		return err
	}
	if err := r.awaitWhole(ctx); err != nil {
		return err
	}
	r.say(b.name, "caught up at its new address; it was killed %v ago",
		(r.chronicle.now() - killed).Round(time.Millisecond))
	return nil
}

// pause stops the process where it is, and lets it go on as if nothing had been.
func (r *run) pause(ctx context.Context, b *broker) error {
	b.signal(syscall.SIGSTOP)
	defer b.signal(syscall.SIGCONT)
	length := r.between(time.Second/2, min(20*time.Second, max(2*time.Second, r.config.Length/10)))
	if r.config.Observe != nil {
		length = observedTime
	}
	rest(ctx, length)
	return nil
}

// stop asks the process to end in order, and starts it again after a while.
func (r *run) stop(ctx context.Context, b *broker) error {
	if err := b.stop(); err != nil {
		return err
	}
	rest(ctx, r.lasting(10*time.Second))
	return b.start(ctx)
}

// restart is what an upgrade does.
func (r *run) restart(ctx context.Context, b *broker) error {
	if err := b.stop(); err != nil {
		return err
	}
	return b.start(ctx)
}

// link is a direction between two brokers.
type link struct{ from, to *broker }

// cut loses everything on some links for a while.
func (r *run) cut(ctx context.Context, links []link) (err error) {
	for _, l := range links {
		if err := r.network.cut(l.from.site, l.to.site); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, r.network.mend(l.from.site, l.to.site)) }()
	}
	rest(ctx, r.lasting(20*time.Second))
	return nil
}

// links are those between a broker and the others.
func (r *run) links(b *broker, sending, hearing bool) (all []link) {
	for _, other := range r.brokers {
		if other != b && sending {
			all = append(all, link{b, other})
		}
		if other != b && hearing {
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

func (r *run) cutHearing(ctx context.Context, b *broker) error {
	return r.cut(ctx, r.links(b, false, true))
}

// cutPair keeps two brokers from each other, in one direction or both, that both still see the third.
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
