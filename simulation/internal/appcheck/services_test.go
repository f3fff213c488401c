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

func (c *client) listEnd() {
	await(c.w, func(done func(partitions.OffsetAnswer)) {
		c.broker.ListOffsets(c.partition("orders"), partitions.ListOffsets{At: partitions.OffsetLatest}, done)
	})
}

func TestSkipAfterWaitingAtTheEnd(t *testing.T) {
	for name, c := range map[string]struct {
		first func(*client)
		seeks bool
		want  []string
	}{
		"reset":         {func(c *client) { c.w.sleep(time.Second) }, false, []string{`skipped: orders/0 offset 0 (key "a")`}},
		"seek":          {func(c *client) { c.w.sleep(time.Second) }, true, []string{"(skipped)"}},
		"early record":  {first: func(*client) {}},
		"early crash":   {first: func(c *client) { c.Crash(); c.w.sleep(time.Second) }},
		"lost response": {first: func(c *client) { c.Disturbed(); c.w.sleep(time.Second) }},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			old, shop := w.start("worker"), w.start("shop")
			old.join()
			old.listEnd()
			c.first(old)
			shop.produce("a")
			w.sleep(time.Second)
			old.Crash()
			next := w.successor("worker", old, 1)
			if !c.seeks {
				next.listEnd()
			}
			next.commit(1)
			w.expect(atLeastOnce, c.want...)
		})
	}
}

func TestRestartedServiceNeverResumes(t *testing.T) {
	w := newWorld(t)
	c := w.start("cache")
	c.produce("a")
	c.fetch(0)
	c.process(0)
	c.Crash()
	next := w.start("cache")
	c.Service, next.Service = true, true
	next.produce("b")
	w.expect(atLeastOnce, "consumer-gave-up: orders/0 offset 1")
	next.listEnd()
	w.expect(atLeastOnce)
}

func TestReportsAfterAPreventedEffect(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	c.CutShort = true
	c.process(0, 1)
	c.Crash()
	next := w.successor("worker", c, 0)
	next.process(1, 2, 3, 4)
	next.commit(5)
	w.expect(exactlyOnce, `(lost): orders/0 offset 0 (key "a") may be half processed`)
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
