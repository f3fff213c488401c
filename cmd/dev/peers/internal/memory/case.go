package memory

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"troupe/gateway/tools/task"
)

// runCase runs a mix on a new broker, kills the broker, and runs the mix again on its data.
func (p *plan) runCase(ctx context.Context, b *broker, m mix) (r result) {
	r = result{mix: m.name, limitMiB: b.limitMiB, procs: b.procs}
	began := time.Now()
	defer func() { r.err, r.elapsed = errors.Join(r.err, b.removeData()), time.Since(began) }()
	if r.err = b.create(); r.err != nil {
		return r
	}
	for _, name := range phaseNames {
		ph, prepared := p.runPhase(ctx, b, m)
		ph.name = name
		if r.phases = append(r.phases, ph); !prepared {
			break
		}
	}
	return r
}

// runPhase measures one broker process from its start to its kill. It reports whether the data of the
// loads was written, without which they cannot run after a restart either.
func (p *plan) runPhase(ctx context.Context, b *broker, m mix) (ph phase, prepared bool) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if ph.err = b.start(cancel); ph.err != nil {
		return ph, false
	}
	if ph.err = m.prepare(ctx, b); ph.err == nil {
		prepared, ph.tallies = true, p.drive(ctx, b, m)
	}
	if cause := context.Cause(ctx); cause != nil { // the broker is gone, which explains the clients' errors
		ph.err = cause
	}
	ph.peak = b.kill()
	return ph, prepared
}

// drive runs all clients for the duration of the mix, and then until each load has an outcome, or for the stall time.
// Large requests take turns, and on saturated processors a round of all kinds can take longer than that. So the loads
// that have had a success then stop, and each further one extends the wait for the others.
func (p *plan) drive(ctx context.Context, b *broker, m mix) (tallies []*tally) {
	ctx, stop := context.WithCancel(ctx)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	durations, decided := []time.Duration{p.duration}, make(chan context.CancelFunc, len(m.loads))
	for _, l := range m.loads {
		t := newTally(l.name)
		tallies, durations = append(tallies, t), append(durations, l.minDuration)
		ctx, stopLoad := context.WithCancel(ctx)
		for n := range l.clients {
			clients.Go(func() { t.run(ctx, b, l.connect, n) })
		}
		clients.Go(func() {
			select {
			case <-t.decided:
				decided <- stopLoad
			case <-ctx.Done():
				stopLoad()
			}
		})
	}
	stalled, easing := time.NewTimer(p.stall), false
	defer stalled.Stop()
	_ = task.Sleep(ctx, slices.Max(durations))
	for served := []context.CancelFunc{}; len(served) < len(m.loads); {
		select {
		case stopLoad := <-decided:
			served = append(served, stopLoad)
		case <-stalled.C:
			if easing || len(served) == 0 {
				return tallies
			}
			easing = true
			for _, t := range tallies {
				t.markStarved()
			}
		case <-ctx.Done():
			return tallies
		}
		if easing {
			for _, stopLoad := range served {
				stopLoad()
			}
			stalled.Reset(p.stall)
		}
	}
	return tallies
}

// prepareTimeout limits the wait for a broker and the writes of one mix's data.
const prepareTimeout = 3 * time.Minute

// prepare waits for the broker, and writes the data that the loads need.
func (m mix) prepare(ctx context.Context, b *broker) error {
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	if err := b.awaitReady(ctx); err != nil {
		return err
	}
	for _, l := range m.loads {
		if err := l.data.prepare(ctx, b); err != nil {
			return fmt.Errorf("prepare %s: %w", l.name, err)
		}
	}
	return nil
}
