package appcheck_test

import (
	"testing"

	"troupe/partitions/queues"
)

func TestRetryWithoutIdempotence(t *testing.T) {
	w := newWorld(t)
	c := w.start("shop")
	c.produce("a")
	c.produce("b")
	c.connect()
	c.produce("bc")
	w.expect(atLeastOnce, "(appended-twice)")
	w.expect(exactlyOnce, `appended-twice: orders/0 offset 2 (key "b") is a copy of offset 1: shop sent...without idempotence`)
}

func TestEqualRecordsAreNoRetries(t *testing.T) {
	w := newWorld(t)
	c := w.start("clock")
	c.produce("t")
	c.produce("t")
	c.produce("u")
	c.connect()
	c.produce("u")
	w.start("one").produce("v")
	w.start("two").produce("v")
	w.expect(exactlyOnce)
}

func TestAbortedWorkIsNoDuplicate(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	c.initTransactions()
	c.process(0, 1)
	c.copy(2, abort)
	c.process(0, 1) // the client abandons this attempt before its first write
	c.process(0, 1)
	c.copy(2, commit)
	c.process(2)
	c.write("invoices", "x")
	c.Crash()
	next := w.successor("worker", c, 2)
	next.initTransactions()
	next.process(2, 3, 4)
	next.copy(5, commit)
	w.expect(exactlyOnce)
}

func TestAbortWithoutRewindLosesRecords(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	c.initTransactions()
	c.process(0, 1)
	c.copy(2, abort)
	c.process(2, 3, 4)
	c.copy(5, commit)
	w.expect(atLeastOnce, `lost: orders/0 offset 0 (key "a") was processed only in an aborted transaction...1 more`)
}

func TestOtherWaysToReportTransactionalWork(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	c.initTransactions()
	c.process(0)
	c.copy(1, abort)
	c.copy(1, commit) // a retry with the same results
	c.copy(3, commit)
	c.process(1, 2) // after the commit
	c.copy(5, commit)
	c.Crash() // before the report
	w.expect(exactlyOnce)
}

func TestTransactionCommitsRecordsAgain(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	c.initTransactions()
	c.process(0, 1, 2, 3, 4)
	c.copy(5, commit)
	c.process(3)
	c.copy(4, commit)
	w.expect(exactlyOnce, "processed-twice: orders/0 offset 3", "commit-went-back: orders/0 offset 4")
}

func TestOutputInTransactionWithPlainCommit(t *testing.T) {
	w := newWorld(t)
	c := w.consumer()
	c.initTransactions()
	for _, outcome := range []bool{abort, commit} {
		c.process(0, 1, 2, 3, 4)
		c.write("invoices", "x")
		c.end(outcome)
	}
	w.expect(exactlyOnce, neverCommitted)
	c.process(4)
	c.write("invoices", "x")
	c.end(commit)
	w.expect(exactlyOnce, "processed-twice: orders/0 offset 4", neverCommitted)
}

func TestMarkersAndAbortedRecordsNeedNoWork(t *testing.T) {
	w := newWorld(t)
	shop, c := w.start("shop"), w.start("worker")
	shop.initTransactions()
	shop.write("orders", "a")
	shop.end(abort)
	shop.write("orders", "b") // offset 2
	shop.end(commit)
	shop.write("orders", "c") // offset 4
	shop.Crash()
	w.start("other").produce("d") // hidden behind the open transaction
	c.join()
	c.fetch(0)
	c.process(2)
	c.commit(3)
	w.expect(exactlyOnce)
}

func TestTransactionLeftOpen(t *testing.T) {
	w := newWorld(t)
	c := w.start("shop")
	c.initTransactions()
	c.write("orders", "a")
	if got := w.checker.Pending(); got != "shop has an open transaction" {
		t.Errorf("Pending() = %q", got)
	}
	w.expect(atLeastOnce, `transaction-left-open: orders/0 offset 0 (key "a")...shop began it with transactional id "shop"`)
	c.Disturbed()
	w.expect(atLeastOnce, "(transaction-left-open)")
	c.end(commit)
	c.write("orders", "b") // after the goal
	w.expect(atLeastOnce)
}

func TestQueue(t *testing.T) {
	w := newWorld(t)
	w.start("shop").produce("abcd")
	c := w.start("worker")
	lock := c.acquire(4)
	c.process(0)
	c.acknowledge(lock, queues.AckAccept, 0, 1)
	c.acknowledge(lock, queues.AckReject, 1, 2)
	c.acknowledge(lock, queues.AckAccept, 2, 3)
	w.expect(exactlyOnce, `lost: orders/0 offset 2 (key "c") was never processed: worker accepted it in queue "jobs"`,
		`never-caught-up: orders/0 offset 3 (key "d") was not consumed by queue "jobs"`)
	c.process(2, 3, 3)
	w.expect(exactlyOnce, "committed-before-processed", "processed-twice: orders/0 offset 3")
}
