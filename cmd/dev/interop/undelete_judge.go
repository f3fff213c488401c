package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// nameHistory says, in terms of a client's keys, when the original topic had its name.
type nameHistory struct {
	deleted int // Keys from here on were sent after the deletion.
	// If the name has returned: keys from returned on were sent afterwards, and ackedAway has those that
	// were both sent and acknowledged in between.
	returned  int
	ackedAway map[int]bool
	// If the topic was renamed instead: history.deliveredFrom for it, and the group's final offsets there.
	renamed          bool
	oldDeliveredFrom map[int]int
	oldCommitted     map[int]int64
}

// beforeReturn must be called just before the name may return.
func (n *nameHistory) beforeReturn(h *history) {
	n.ackedAway = map[int]bool{}
	for key := n.deleted; key < len(h.sends); key++ {
		n.ackedAway[key] = h.sends[key].state == acked
	}
}

// misplacedRecords finds records in a topic that did not have the name at any time between their send
// and their acknowledgement. live has the name at the end.
func (n *nameHistory) misplacedRecords(h *history, live, other topicLog) (violations []string) {
	lostName := n.returned
	if n.renamed {
		lostName = n.deleted
	}
	inLive, inOther := copies(h, live), copies(h, other)
	for key := range h.sends {
		if inLive[key] > 0 && n.ackedAway[key] || inOther[key] > 0 && key >= lostName {
			violations = append(violations, fmt.Sprintf("record %d is in a topic that did not have the name then", key))
		}
	}
	return violations
}

// skippedInRenamed finds records of a renamed topic that the group has neither received nor left as lag.
func (n *nameHistory) skippedInRenamed(h *history, log topicLog) []string {
	passed := make(topicLog, len(log))
	for p, records := range log {
		committed, ok := n.oldCommitted[p]
		if !ok {
			return []string{fmt.Sprintf("the group has lost its offset in partition %d of the renamed topic", p)}
		}
		passed[p] = slices.DeleteFunc(slices.Clone(records), func(r stored) bool { return r.offset >= committed })
	}
	return skippedRecords(&history{deliveries: h.deliveries, deliveredFrom: n.oldDeliveredFrom}, passed)
}

// judge applies the rules that involve both topics, and then the usual ones to the live topic.
func (n *nameHistory) judge(h *history, live, other topicLog, g guarantees) outcome {
	for _, c := range []check{
		{misplaced, true, n.misplacedRecords(h, live, other)},
		{lost, g.durable, lostRecords(h, slices.Concat(live, other))},
		{skipped, n.renamed, n.skippedInRenamed(h, other)},
		{skipped, n.renamed, skippedRecords(&history{deliveries: h.deliveries}, live)},
	} {
		if c.applies && len(c.violations) > 0 {
			return c.failure()
		}
	}
	own := *h // without what went through the other topic
	own.sends, own.deliveries, own.committedAt = slices.Clone(h.sends), nil, mark{}
	own.startsOver = n.renamed
	for key, count := range copies(h, other) {
		if count > 0 {
			own.sends[key].state = pending
		}
	}
	for i, d := range h.deliveries {
		if r := d.position().stored; other != nil && slices.Contains(other[d.partition], r) &&
			!slices.Contains(live[d.partition], r) {
			continue
		}
		own.deliveries = append(own.deliveries, d)
		if i < h.committedAt.delivery {
			own.committedAt.delivery++
		}
	}
	return judge(&own, live, g)
}

// judge reads both topics, and returns the client's outcome. A restart excuses no violation.
func (a *accident) judge(ctx context.Context) (outcome, error) {
	if o := a.failed(); o != nil {
		return *o, nil
	}
	live, err := a.t.cluster.readLog(ctx, a.name, a.t.partitions)
	if err != nil {
		return outcome{}, err
	}
	other, err := a.readOther(ctx)
	if err != nil {
		return outcome{}, err
	}
	o := inspect(a.session, func(h *history) outcome { return a.names.judge(h, live, other, a.defaults) })
	if a.advised {
		o.detail += "; stopped the consumers as advised"
	}
	if a.missed > 0 && len(a.remedy) > 0 {
		o.detail += fmt.Sprintf("; the printed reset recovered %d skipped records", a.missed)
	}
	if len(a.restarted) > 0 {
		o.detail += "; restarted " + strings.Join(a.restarted, " and ")
		if o.verdict == pass {
			o.verdict = restartNeeded
		}
	}
	return o, nil
}

// readOther returns the log of the second topic, or nil, and notes the group's offsets there.
func (a *accident) readOther(ctx context.Context) (_ topicLog, err error) {
	if a.other == "" {
		return nil, nil
	}
	c := a.t.cluster
	if a.names.oldCommitted, err = c.committedOffsets(ctx, a.name, a.other); err != nil {
		return nil, err
	}
	if err := c.appendRecords(ctx, a.other, a.t.partitions, endKey, 1); err != nil {
		return nil, err
	}
	return c.readLog(ctx, a.other, a.t.partitions)
}
