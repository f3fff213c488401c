package main

import (
	"fmt"
	"maps"
)

// verdict is the result of one client in one scenario.
type verdict string

const (
	pass       verdict = "pass"
	died       verdict = "dies"
	stalled    verdict = "stalls"
	lost       verdict = "loses records"
	reordered  verdict = "reorders"
	duplicated verdict = "duplicates"
	sendFailed verdict = "fails sends"
	skipped    verdict = "skips records"
	rewound    verdict = "rereads"
	misread    verdict = "misreads"
	spins      verdict = "spins"

	acceptsKeyless verdict = "accepts keyless"
	unclearError   verdict = "unclear error"

	transactionFailed verdict = "fails transactions"

	misplaced     verdict = "writes to the wrong topic"
	restartNeeded verdict = "needs a restart"
)

// outcome is a verdict with its evidence.
type outcome struct {
	verdict verdict
	detail  string
}

// The runner's own records have negative keys.
const (
	endKey     = -1 // It marks the end of a partition after the last send.
	paddingKey = -2
)

// stored is a record in a partition's log.
type stored struct {
	offset int64
	key    int
}

// topicLog holds each partition's records in offset order, as read by an independent consumer.
type topicLog [][]stored

// check is one rule and its violations.
type check struct {
	verdict    verdict
	applies    bool
	violations []string
}

func (c check) failure() outcome {
	return outcome{c.verdict, fmt.Sprintf("%d violations; the first: %s", len(c.violations), c.violations[0])}
}

// judge compares a finished history with the log. It returns the first violated rule that the
// guarantees include. A passing outcome lists the violations that the guarantees allow.
func judge(h *history, log topicLog, g guarantees) outcome {
	detail := fmt.Sprintf("%d sent, %d received", len(h.sends), len(h.deliveries))
	for _, c := range []check{
		{lost, g.durable, lostRecords(h, log)},
		{reordered, g.ordered, reorderedRecords(h, log)},
		{duplicated, g.idempotent, duplicatedRecords(h, log)},
		{misread, true, wrongDeliveries(h, log)},
		{skipped, true, skippedRecords(h, log)},
		{reordered, true, reorderedDeliveries(h)},
		{rewound, true, rewoundDeliveries(h)},
		{sendFailed, g.retries, failedSends(h)},
	} {
		switch n := len(c.violations); {
		case n > 0 && c.applies:
			return c.failure()
		case n > 0:
			detail += fmt.Sprintf("; %s, as its settings allow (%d)", c.verdict, n)
		}
	}
	return outcome{pass, detail}
}

// copies returns how often each sent record is in the log, indexed by key.
func copies(h *history, log topicLog) []int {
	n := make([]int, len(h.sends))
	for _, records := range log {
		for _, r := range records {
			if r.key >= 0 && r.key < len(n) {
				n[r.key]++
			}
		}
	}
	return n
}

func lostRecords(h *history, log topicLog) (violations []string) {
	for key, n := range copies(h, log) {
		if key >= h.storedFrom && n == 0 && h.sends[key].state == acked {
			violations = append(violations, fmt.Sprintf("record %d was acknowledged but is not in the log", key))
		}
	}
	return violations
}

func duplicatedRecords(h *history, log topicLog) (violations []string) {
	for key, n := range copies(h, log) {
		if key >= h.storedFrom && n > 1 {
			violations = append(violations, fmt.Sprintf("record %d is in the log %d times", key, n))
		}
	}
	return violations
}

// reorderedRecords checks the order of each producer's records within each partition. It ignores
// second copies and failed sends, since a request that timed out may still be written later.
func reorderedRecords(h *history, log topicLog) (violations []string) {
	seen := map[int]bool{}
	for partition, records := range log {
		latest := map[int]int{} // The highest key so far, by producer.
		for _, r := range records {
			if r.key < h.storedFrom || r.key >= len(h.sends) || h.sends[r.key].state != acked || seen[r.key] {
				continue
			}
			seen[r.key] = true
			producer := h.sends[r.key].producer
			if r.key < latest[producer] {
				violations = append(violations, fmt.Sprintf("record %d is at offset %d of partition %d, after record %d",
					r.key, r.offset, partition, latest[producer]))
			}
			latest[producer] = max(latest[producer], r.key)
		}
	}
	return violations
}

func failedSends(h *history) (violations []string) {
	for key, s := range h.sends {
		if key >= h.succeedFrom && s.state == failed {
			violations = append(violations, fmt.Sprintf("record %d failed: %s", key, s.err))
		}
	}
	return violations
}

// position identifies a record together with its place in the log.
type position struct {
	partition int
	stored
}

func (d delivery) position() position { return position{d.partition, stored{d.offset, d.key}} }

// wrongDeliveries finds received records that the log does not hold at that offset, such as
// uncommitted records that a new leader truncated.
func wrongDeliveries(h *history, log topicLog) (violations []string) {
	inLog := map[position]bool{}
	for partition, records := range log {
		for _, r := range records {
			inLog[position{partition, r}] = true
		}
	}
	for _, d := range h.deliveries {
		if d.key >= h.storedFrom && !inLog[d.position()] {
			violations = append(violations, fmt.Sprintf("record %d was received from offset %d of partition %d "+
				"but is not there", d.key, d.offset, d.partition))
		}
	}
	return violations
}

func skippedRecords(h *history, log topicLog) (violations []string) {
	delivered := map[position]bool{}
	for _, d := range h.deliveries {
		delivered[d.position()] = true
	}
	for partition, records := range log {
		for _, r := range records {
			if r.key >= h.deliveredFrom[partition] && !delivered[position{partition, r}] {
				violations = append(violations, fmt.Sprintf("record %d at offset %d of partition %d was never received",
					r.key, r.offset, partition))
			}
		}
	}
	return violations
}

// reorderedDeliveries finds records that the group first received after the same member had
// received a later offset. Receiving a record again after a rebalance is not reordering.
func reorderedDeliveries(h *history) (violations []string) {
	seen := map[position]bool{}
	latest := map[[2]int]int64{} // The highest offset so far, by member and partition.
	for _, d := range h.deliveries {
		if d.key < h.deliveredFrom[d.partition] || seen[d.position()] {
			continue
		}
		seen[d.position()] = true
		if h.startsOver && d.offset == 0 {
			maps.DeleteFunc(latest, func(reader [2]int, _ int64) bool { return reader[1] == d.partition })
		}
		reader := [2]int{d.member, d.partition}
		if d.offset < latest[reader] {
			violations = append(violations, fmt.Sprintf("offset %d of partition %d was first received after offset %d",
				d.offset, d.partition, latest[reader]))
		}
		latest[reader] = max(latest[reader], d.offset)
	}
	return violations
}

// rewoundDeliveries finds records received again although the group had committed past them.
func rewoundDeliveries(h *history) (violations []string) {
	for _, d := range h.deliveries[h.committedAt.delivery:] {
		if offset := h.committed[d.partition]; d.offset < offset {
			violations = append(violations, fmt.Sprintf("offset %d of partition %d was received after %d was committed",
				d.offset, d.partition, offset))
		}
	}
	return violations
}
