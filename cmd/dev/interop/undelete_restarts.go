package main

import (
	"context"
	"fmt"
	"time"
)

// recoveryTime is how long a part of a client may take to work again before it is restarted.
const recoveryTime = 40 * time.Second

// resume wakes the idle producer, and waits until the whole client works again. Like an operator, it
// restarts the parts that do not.
func (a *accident) resume(ctx context.Context) error {
	a.setProducers(0, 2)
	since := a.mark()
	producing := func(h *history) error { return h.checkAcked(since, wakeRecords) }
	consuming := func(h *history) error { return h.progressSince(since).checkPartitions(a.t.partitions) }
	if a.needsRestart(ctx, "producers", producing) {
		a.setProducers(2, 2) // the old ones stay open, and may still send what they hold
	}
	if since = a.mark(); a.needsRestart(ctx, "consumers", consuming) {
		if a.other != "" && !a.advised && len(a.remedy) == 0 {
			a.fail(stalled, "the consumers need a restart, but the command did not name their group")
		}
		a.closeConsumers(ctx)
		a.join()
	}
	if o := a.failed(); o != nil && o.verdict == died {
		a.restarted = append(a.restarted, "the program, which had exited")
		if err := a.restart(ctx); err != nil {
			return err
		}
		a.join()
	}
	since = a.mark()
	a.update(func(h *history) { h.succeedFrom = since.key })
	for _, check := range []func(*history) error{producing, consuming} {
		a.await(ctx, a.t.timeout, "after the undeletion", func() error { return inspect(a.session, check) })
	}
	return nil
}

// needsRestart reports and notes that a part of a running client does not pass its check in time.
func (a *accident) needsRestart(ctx context.Context, part string, check func(*history) error) bool {
	err := retry(ctx, recoveryTime, func(context.Context) error {
		if a.failed() != nil {
			return nil
		}
		return inspect(a.session, check)
	})
	if err != nil {
		a.t.logf("%s: restarting the %s: %v", a.name, part, err)
		a.restarted = append(a.restarted, "the "+part)
	}
	return err != nil
}

func (a *accident) closeConsumers(ctx context.Context) {
	a.update(func(h *history) { h.left = false })
	a.command("leave")
	a.await(ctx, a.t.timeout, "closing the consumers", func() error { return inspect(a.session, (*history).checkLeft) })
}

// checkAcked returns an error unless n consecutive sends after a mark were acknowledged.
func (h *history) checkAcked(since mark, n int) error {
	run, lastErr := 0, "none"
	for _, s := range h.sends[since.key:] {
		if run++; s.state != acked {
			run = 0
		}
		if run == n {
			return nil
		}
		if s.state == failed {
			lastErr = s.err
		}
	}
	return fmt.Errorf("no %d consecutive sends were acknowledged; last error: %s", n, lastErr)
}
