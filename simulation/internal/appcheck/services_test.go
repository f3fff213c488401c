package appcheck_test

import (
	"testing"
	"time"

	"troupe/partitions"
	"troupe/simulation/internal/appcheck"
)

func TestServiceGivesUp(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	c.Service = true
	c.process(0, 1, 1)
	c.commit(2)
	c.leave()
	w.expect(atLeastOnce, "consumer-gave-up: orders/0 offset 2...worker left at", "(processed-twice)")
	w.expect(appcheck.Rules{Allow: []appcheck.Kind{appcheck.NeverCaughtUp}}, "(processed-twice)", "(consumer-gave-up)")
	if got := w.checker.Totals().Describe(); got != "5 produced, 3 processed, 2 committed" || w.checker.Pending() == "" {
		t.Errorf("%s; pending: %q", got, w.checker.Pending())
	}
}

func TestServiceWithoutAGroupGivesUp(t *testing.T) {
	w := newWorld(t)
	c := w.start("cache")
	c.Service = true
	c.produce("a")
	c.fetch(0)
	c.process(0)
	c.produce("b")
	w.expect(atLeastOnce, `consumer-gave-up: orders/0 offset 1 (key "b") was never fetched`)
	c.fetch(1)
	w.expect(atLeastOnce)
}

func TestSkipAfterWaitingAtTheEnd(t *testing.T) {
	for wait, want := range map[time.Duration][]string{0: nil, time.Second: {`skipped: orders/0 offset 0 (key "a")`}} {
		w := newWorld(t)
		c := w.start("worker")
		c.join()
		await(w, func(done func(partitions.OffsetAnswer)) {
			c.broker.ListOffsets(c.partition("orders"), partitions.ListOffsets{At: partitions.OffsetLatest}, done)
		})
		w.sleep(wait)
		c.Crash()
		w.start("shop").produce("ab")
		w.successor("worker", c, 1).commit(2)
		w.expect(atLeastOnce, want...)
	}
}

func TestCrashBeforeTheFirstCommit(t *testing.T) {
	for wait, want := range map[time.Duration][]string{time.Second: nil, 7 * time.Second: {neverCommitted}} {
		w := newWorld(t)
		c := w.consumer()
		c.process(0, 1, 2, 3, 4)
		w.sleep(wait)
		c.Crash()
		w.expect(atLeastOnce, want...)
	}
}
