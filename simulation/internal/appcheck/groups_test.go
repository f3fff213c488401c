package appcheck_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/simulation/internal/appcheck"
	"troupe/simulation/timeline"
)

func TestCommitBeforeCrashLosesRecords(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	c.process(0, 1)
	c.commit(5)
	c.Crash()
	w.successor("worker", c, 5)
	w.expect(atLeastOnce, `lost: orders/0 offset 2 (key "c") was never processed: worker committed offset 5 `+
		`for group "billing" at ...s and crashed at ...s (and 2 more like it)`)

	e := w.checker.Findings(atLeastOnce, true)[0].Event()
	if e.Kind != timeline.KindViolation || e.Partition != "orders/0" || e.Offset != 2 || e.Count != 1 {
		t.Errorf("the violation does not identify the record: %+v", e)
	}
	for _, want := range []timeline.Event{
		{Kind: timeline.KindProduce, Source: "shop", Partition: "orders/0", Count: 5, Detail: `key "a"`},
		{Kind: timeline.KindRebalance, Source: "worker", What: "joins", Group: "billing"},
		{Kind: timeline.KindAssign, Source: "worker", Partition: "orders/0", Group: "billing"},
		{Kind: timeline.KindFetch, Source: "worker", Partition: "orders/0", Count: 5},
		{Kind: timeline.KindProcess, Source: "worker", Partition: "orders/0", Offset: 1, Count: 1},
		{Kind: timeline.KindCommit, Source: "worker", Partition: "orders/0", Group: "billing", Offset: 5},
	} {
		if !slices.Contains(w.events, want) {
			t.Errorf("missing event %+v", want)
		}
	}
}

func TestCommitBeforeProcessing(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	c.process(0, 1, 2, 3)
	c.commit(5)
	if got := w.checker.Pending(); got != `worker has not processed orders/0 offset 4 (key "e")` {
		t.Errorf("Pending() = %q", got)
	}
	w.sleep(50 * time.Millisecond)
	c.process(4)
	w.expect(atLeastOnce, `committed-before-processed: a crash would have lost orders/0 offset 4 (key "e")...only at`)
	w.expect(appcheck.Rules{Slack: 100 * time.Millisecond})
	w.expect(appcheck.Rules{Allow: []appcheck.Kind{appcheck.CommittedBeforeProcessed}}, "(committed-before-processed)")
}

func TestWithoutReportsOnlyRequestsAreChecked(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	c.commit(5)
	w.expect(exactlyOnce)
	c.commit(6)
	w.expect(atLeastOnce, "commit-beyond-fetched: orders/0 offset 5 was skipped: worker committed offset 6")
}

func TestRedeliveryFailsOnlyExactlyOnce(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	c.process(0)
	c.Crash()
	next := w.successor("other", c, 0)
	next.process(0, 1, 2, 3, 4)
	next.commit(5)
	w.expect(atLeastOnce, "(processed-twice)")
	w.expect(exactlyOnce, `processed-twice: orders/0 offset 0 (key "a") was processed twice in group "billing": `+
		"by worker at ...before it crashed at ...and by other at")
}

func TestUnnoticedExpiryIsNoRevocation(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	next := w.successor("other", c, 0)
	next.process(0, 1, 2, 3, 4)
	c.process(0)
	w.expect(appcheck.Rules{Forbid: []appcheck.Kind{appcheck.ProcessedAfterRevocation}}, "(processed-twice)", neverCommitted)
}

func TestWorkAfterRevocation(t *testing.T) {
	for name, join := range map[string]func(*client){"classic": (*client).joinClassic, "consumer": (*client).join} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.start("shop").produce("ab")
			c, next := w.start("worker"), w.start("other")
			join(c)
			c.fetch(0)
			c.leave()
			c.process(0) // the partition has no other owner yet
			join(next)
			next.fetch(0)
			c.process(1)
			w.expect(exactlyOnce, "(processed-after-revocation)", neverCommitted)
			w.expect(appcheck.Rules{Forbid: []appcheck.Kind{appcheck.ProcessedAfterRevocation}},
				`processed-after-revocation: orders/0 offset 1 (key "b") was processed by worker at ...assigned it to other`, neverCommitted)
			next.process(1)
			w.expect(exactlyOnce, "processed-twice", "processed-after-revocation", neverCommitted)
		})
	}
}

// revocations returns the number of times that a member has released a partition.
func (w *world) revocations() (n int) {
	for _, e := range w.events {
		if e.Kind == timeline.KindRevoke && e.What == "" {
			n++
		}
	}
	return n
}

func TestHeartbeatReleasesOnlyWithdrawnPartitions(t *testing.T) {
	w := newWorldWith(t, "topic orders partitions 2")
	c, other := w.consumer(), w.start("other")
	both := c.heartbeat() // it has not begun to read them
	other.member, other.epoch = "other", 0
	other.heartbeat()
	kept := both
	for ; len(kept) == 2; w.sleep(time.Second) {
		kept = c.heartbeat(both...)
	}
	if c.heartbeat(both...); w.revocations() != 0 {
		t.Fatal("a partition counts as released while the member still reads it")
	}
	if c.heartbeat(kept...); w.revocations() != 1 {
		t.Errorf("got %d revocations, want 1", w.revocations())
	}
}

func TestClassicJoinReleasesUnlessCooperative(t *testing.T) {
	for assignor, want := range map[string]int{"range": 1, "cooperative-sticky": 0} {
		t.Run(assignor, func(t *testing.T) {
			w := newWorld(t)
			c := w.start("worker")
			c.joinWith(assignor)
			if c.joinWith(assignor); w.revocations() != want {
				t.Errorf("got %d revocations, want %d", w.revocations(), want)
			}
		})
	}
}

func TestWorkOutlivesItsTopic(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	w.must(await(w, func(done func(error)) { c.broker.DeleteTopic(c.partition("orders").Topic, done) }))
	c.connect()
	c.process(0)
	w.expect(exactlyOnce, neverCommitted)
}

func TestStaleCommitIsHarmless(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	c.process(0, 1, 2, 3, 4)
	c.commit(5)
	c.commit(2)
	w.expect(exactlyOnce, `(commit-went-back): orders/0 offset 2 (key "c") can be delivered again...after offset 5`)
	w.expect(appcheck.Rules{Forbid: []appcheck.Kind{appcheck.CommitWentBack}}, "commit-went-back")
}

func TestStartAtLatestOffset(t *testing.T) {
	w := newWorld(t)
	shop, c := w.start("shop"), w.start("worker")
	shop.produce("ab")
	c.join()
	await(w, func(done func(partitions.OffsetAnswer)) {
		c.broker.ListOffsets(c.partition("orders"), partitions.ListOffsets{At: partitions.OffsetLatest}, done)
	})
	w.expect(exactlyOnce)
	shop.produce("cd")
	c.fetch(2)
	c.process(2)
	c.Crash() // before the first commit, so the next instance starts at the end again
	next := w.successor("worker", c, 4)
	next.listEnd()
	shop.produce("ef")
	next.fetch(4)
	next.process(4)
	next.commit(5)
	const skipped = `skipped: orders/0 offset 3 (key "d")...began to read at offset 2...started again at offset 4`
	w.expect(exactlyOnce, skipped)
	next.commit(6)
	w.expect(exactlyOnce, "lost: orders/0 offset 5", skipped)
}

func TestToolMovesOffsets(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	c.process(0)
	c.commit(1)
	c.leave()
	w.start("shop").produce("fg")
	w.start("tool").commit(7)
	w.expect(exactlyOnce)
}

func TestDeletedRecordsAreNotLost(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	c.process(0, 1, 2, 3, 4)
	c.commit(5)
	c.produce("fgh")
	p := c.partition("orders")
	w.must(await(w, func(done func(partitions.DeleteAnswer)) {
		c.broker.DeleteRecords(p, partitions.DeleteRecords{Before: 7}, done)
	}).Err)
	c.fetch(8) // it resets to the end
	c.commit(8)
	w.expect(exactlyOnce)
}

func TestTwoGroupsInOneProcess(t *testing.T) {
	w := newWorld(t)
	billing := w.consumer()
	audit := billing.inGroup("audit")
	audit.join()
	billing.process(0, 0) // once for each group, without saying so
	billing.commit(5)
	audit.commit(5)
	w.expect(exactlyOnce, "(ambiguous-group): orders/0 offset 0...must name the group")
}

func TestReportsThatNameTheirGroup(t *testing.T) {
	w := newWorld(t)
	billing := w.consumer()
	audit := billing.inGroup("audit")
	audit.join()
	for offset := range int64(5) {
		w.must(billing.Processed("billing", "orders", 0, offset))
	}
	w.must(audit.Processed("audit", "orders", 0, 0))
	billing.commit(5)
	audit.commit(5)
	w.expect(exactlyOnce, `lost: orders/0 offset 1...group "audit"`)
}

func TestCompactionExcusesOnlyRemovableRecords(t *testing.T) {
	w := newWorldWith(t, "topic orders compacted")
	w.start("shop").produce("abac")
	c := w.start("worker")
	c.join()
	c.fetch(0)
	c.process(1, 2)
	c.commit(4)
	w.expect(atLeastOnce, `lost: orders/0 offset 3 (key "c")`)
}

func TestNeverCaughtUp(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	c.commit(3)
	if got := w.checker.Pending(); got != `group "billing" has not consumed orders/0 offset 3 (key "d")` {
		t.Errorf("Pending() = %q", got)
	}
	if findings := w.checker.Findings(atLeastOnce, false); len(findings) > 0 {
		t.Errorf("findings before the end: %v", findings)
	}
	w.expect(atLeastOnce, `never-caught-up: orders/0 offset 3 (key "d")...lag of 2: worker was assigned...offset is 3`)
	c.produce("f") // after the goal
	c.commit(5)
	if got := w.checker.Pending(); got != "" {
		t.Errorf("Pending() = %q after the group has reached the goal", got)
	}
}

func TestGroupsThatNeedNotCatchUp(t *testing.T) {
	for name, test := range map[string]struct {
		end  func(*world, *client)
		want string
	}{
		"exit":             {func(_ *world, c *client) { c.Exit() }, "(never-caught-up)"},
		"leave":            {func(_ *world, c *client) { c.leave() }, "(never-caught-up)"},
		"exit for restart": {func(_ *world, c *client) { c.leave(); c.ExitForRestart() }, "never-caught-up"},
		"restart":          {func(w *world, c *client) { c.Crash(); w.start("worker") }, "never-caught-up"},
		"restart in a new group": {func(w *world, c *client) {
			c.Crash()
			next := w.start("worker").inGroup("new")
			next.join()
			next.fetch(0)
			next.commit(5)
		}, "(never-caught-up)"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			c := w.consumer()
			c.commit(3)
			test.end(w, c)
			w.expect(atLeastOnce, test.want)
		})
	}
}

func TestReportsOfRecordsThatDoNotExist(t *testing.T) {
	c := newWorld(t).consumer()
	for want, err := range map[string]error{
		`unknown topic "order"`:  c.Processed("", "order", 0, 0),
		"partitions are 0 to 0":  c.Processed("", "orders", 1, 0),
		"ends before offset 5":   c.Processed("", "orders", 0, 5),
		"orders/0 offset -1, bu": c.Processed("", "orders", 0, -1),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
