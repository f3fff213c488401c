package oracle

import (
	"cmp"
	"slices"

	"troupe/partitions/id"
)

// Check returns the first violation of the invariants of queues, or nil:
//
//	queue-two-holders  A record has one holder at a time.
//	queue-returned     A record does not return after a confirmed accept or reject, unless it is rewound.
//	queue-count        Delivery counts rise, and stay within the limit.
//	queue-unfinished   In the end every record is accepted, rejected, exhausted or removed, and lag is 0.
//	queue-dead-letter  Exactly the rejected and the exhausted records have dead letters.
//	queue-dropped      Without a dead-letter topic, exactly the exhausted records are kept.
//	queue-early        With sound clocks, no lock expires and no delay ends early.
//	queue-key-order    With key order, no record is locked before its predecessors are finished.
//	queue-inherited    A queue's totals count only what its own workers did.
//	queue-invented     A queue delivers only the partition's records, and no hidden ones.
//
// Workers do not see the deliveries whose responses are lost, so counts may skip numbers.
func (h *QueueHistory) Check() *Violation {
	records, v := h.byRecord()
	if v != nil {
		return v
	}
	for _, check := range []func(*recordHistory) *Violation{
		(*recordHistory).checkPairs, (*recordHistory).checkEach, (*recordHistory).checkLetters,
	} {
		for _, r := range records {
			if v := check(r); v != nil {
				return v
			}
		}
	}
	if v := checkKeyOrder(records); v != nil || h.End == nil {
		return v
	}
	return cmp.Or(h.checkTotals(records), h.checkFinished(records), h.checkMissingLetters(records), h.checkKept(records))
}

// byRecord splits the history by record.
func (h *QueueHistory) byRecord() ([]*recordHistory, *Violation) {
	all := slices.Concat(h.forgotten.awaited, h.Records)
	records, at := make([]*recordHistory, len(all)), make(map[id.Offset]*recordHistory, len(h.Records))
	for i, r := range all {
		records[i] = &recordHistory{QueueRecord: r, queue: h}
		at[r.Offset] = records[i]
	}
	for _, d := range h.Deliveries {
		r := at[d.Offset]
		if r == nil || r.Hidden || r.Value != d.Value {
			return nil, NewViolation("queue-invented", "%s: %v has value %d at offset %d, but the partition has no "+
				"deliverable record with that value at that offset", h.Name, d, d.Value, d.Offset)
		}
		r.deliveries = append(r.deliveries, d)
	}
	for _, a := range h.Acks {
		if r := at[a.Offset]; r != nil {
			r.acks = append(r.acks, a)
		}
	}
	for _, l := range h.Letters {
		r := at[l.Offset]
		if r == nil && l.Offset < h.forgotten.below {
			continue
		}
		if r == nil || r.Hidden {
			return nil, NewViolation("queue-dead-letter", "%s: a dead letter refers to offset %d, which holds no "+
				"deliverable record", h.Name, l.Offset)
		}
		r.letters = append(r.letters, l)
	}
	for _, r := range records {
		slices.SortStableFunc(r.acks, func(a, b *QueueAck) int { return cmp.Compare(a.Invoked, b.Invoked) })
	}
	return records, nil
}

// checkPairs checks that every two deliveries of the record can have happened in some order.
func (r *recordHistory) checkPairs() *Violation {
	for i, a := range r.deliveries {
		for _, b := range r.deliveries[i+1:] {
			if a.Lock != 0 && a.Lock == b.Lock || a.precedes(b) && b.precedes(a) {
				return r.violation("queue-two-holders", "%v and %v have equal or out-of-order lock numbers", a, b)
			}
			first, second := a, b
			if b.precedes(a) || !a.precedes(b) && b.Count < a.Count {
				first, second = b, a
			}
			v := r.checkSuccession(first, second)
			if v != nil && (first.precedes(second) || r.checkSuccession(second, first) != nil) {
				return v
			}
		}
	}
	return nil
}

// checkSuccession checks that the record can have been locked for b after it was locked for a.
func (r *recordHistory) checkSuccession(a, b *Delivery) *Violation {
	rewound := r.mayBeRewound(a.Invoked, b.Completed)
	timed := r.queue.sound(a.Invoked, b.Completed) || a.Term != 0 && a.Term == b.Term
	for _, ack := range r.acks {
		switch {
		case !r.applied(ack, a):
		case ack.Invoked > b.Completed && ack.Lock != 0:
			return r.violation("queue-two-holders", "%v succeeded, but its lock had been replaced by %v", ack, b)
		case ack.finishes() && ack.Invoked <= b.Completed && !r.mayBeRewound(ack.Invoked, b.Completed):
			return r.violation("queue-returned", "%v happened after %v had succeeded", b, ack)
		}
	}
	held := timed && b.Completed < r.heldUntil(a, nil)
	switch {
	case held && b.Count <= a.Count:
		return r.violation("queue-two-holders", "%v happened while the record was still locked for %v", b, a)
	case held:
		return r.violation("queue-early", "%v happened too early: the lock of %v could not expire before %v",
			b, a, r.heldUntil(a, nil))
	case rewound:
	case b.Count < a.Count || b.Count == a.Count && !r.mayBeReturned(a):
		return r.violation("queue-count", "the delivery count did not increase: %v followed %v", b, a)
	case timed && b.Completed < r.availableFrom(a, b.Completed):
		return r.violation("queue-early", "%v happened too early: the retry delay after %v could not end before %v",
			b, a, r.availableFrom(a, b.Completed))
	}
	return nil
}

// checkEach checks each delivery of the record against the limit and the acknowledgements.
func (r *recordHistory) checkEach() *Violation {
	for _, d := range r.deliveries {
		if _, limit := r.queue.weakestSettings(0, d.Completed); d.Count < 1 || d.Count > limit {
			return r.violation("queue-count", "%v has a delivery count outside the range 1 to %d", d, limit)
		}
		for _, a := range r.acks {
			// Even if a member's acknowledgement had no effect, the record was finished by then.
			if a.finishes() && a.Outcome == OutcomeAcknowledged && a.Completed < d.Invoked &&
				!r.mayBeRewound(a.Invoked, d.Completed) {
				return r.violation("queue-returned", "%v happened after %v had succeeded", d, a)
			}
			if a.LockLost && a.Lock == d.Lock && !r.Removable && r.queue.sound(d.Invoked, a.Completed) &&
				a.Completed < r.heldUntil(d, nil) {
				return r.violation("queue-early", "%v failed with a lost lock, but the lock of %v could not expire before %v",
					a, d, r.heldUntil(d, nil))
			}
		}
	}
	return nil
}

// checkLetters checks that the record has a dead letter only if it may be rejected or exhausted.
func (r *recordHistory) checkLetters() *Violation {
	weakest, _ := r.queue.weakestSettings(0, Never)
	for _, l := range r.letters {
		if l.Value != 0 && l.Value != r.Value || l.Deleted && !r.Removable {
			return r.violation("queue-dead-letter", "the dead letter %+v does not contain the record's value %d", l, r.Value)
		}
		if l.Count < weakest.DeliveryLimit && !r.mayHave((*QueueAck).rejects, 0) {
			return r.violation("queue-dead-letter", "the record has a dead letter after only %d of %d allowed "+
				"deliveries, but no worker rejected the record", l.Count, weakest.DeliveryLimit)
		}
		if r.mayBeRewound(0, Never) {
			continue
		}
		if a := r.certainly((*QueueAck).accepts); a != nil {
			return r.violation("queue-dead-letter", "the record has a dead letter, although %v succeeded", a)
		}
		for _, d := range r.deliveries {
			if l.Count < d.Count && !r.mayBeReturned(d) {
				return r.violation("queue-dead-letter", "the dead letter has delivery count %d, which is lower than that of %v",
					l.Count, d)
			}
		}
	}
	return nil
}

// keyWindow is how many delivered predecessors a record is compared with. It keeps the check linear.
const keyWindow = 8

func checkKeyOrder(records []*recordHistory) *Violation {
	earlier := map[string][]*recordHistory{}
	for _, r := range records {
		if r.Keyless || len(r.deliveries) == 0 {
			continue
		}
		predecessors := earlier[r.Key]
		for _, d := range r.deliveries {
			if weakest, _ := r.queue.weakestSettings(d.Invoked, d.Completed); !weakest.KeyOrder {
				continue
			}
			for _, p := range predecessors[max(0, len(predecessors)-keyWindow):] {
				if witness := p.unfinishedDuring(d); witness != nil {
					return r.violation("queue-key-order", "%v happened while offset %d with the same key %q was "+
						"unfinished, as shown by that offset's %v", d, p.Offset, r.Key, witness)
				}
			}
		}
		earlier[r.Key] = append(predecessors, r)
	}
	return nil
}

// unfinishedDuring returns a delivery which proves that the record was unfinished when another record
// was locked for d, or nil.
func (r *recordHistory) unfinishedDuring(d *Delivery) *Delivery {
	for _, own := range r.deliveries {
		if !own.precedes(d) && r.mayBeRewound(d.Invoked, own.Completed) {
			continue
		}
		timed := !r.Removable && (r.queue.sound(own.Invoked, d.Completed) || d.Term != 0 && d.Term == own.Term)
		acked := slices.ContainsFunc(r.acks, func(a *QueueAck) bool {
			return a.Invoked > d.Completed && r.applied(a, own)
		})
		if d.precedes(own) || d.Lock != 0 && d.Lock == own.Lock || acked || timed && d.Completed < r.heldUntil(own, nil) {
			return own
		}
	}
	return nil
}

// checkTotals checks the totals that only the queue's own workers can raise.
func (h *QueueHistory) checkTotals(records []*recordHistory) *Violation {
	totals := h.End.Totals
	if totals == nil {
		return nil
	}
	accepts, rejects := h.forgotten.accepts, h.forgotten.rejects
	for _, r := range records {
		accepted, rejected := r.countAcks()
		accepts, rejects = accepts+accepted, rejects+rejected
	}
	if totals.Accepted > accepts || totals.Rejected > rejects {
		return NewViolation("queue-inherited", "%s has the totals %+v, but its workers sent only %d accepts and %d "+
			"rejects", h.Name, *totals, accepts, rejects)
	}
	return nil
}

// checkFinished checks that every record that no worker has finished can be exhausted. The deliveries
// that this needs, beyond those that workers saw, must fit into the queue's totals.
func (h *QueueHistory) checkFinished(records []*recordHistory) *Violation {
	if h.End.Lag != 0 {
		return NewViolation("queue-unfinished", "%s ends with a lag of %d", h.Name, h.End.Lag)
	}
	weakest, _ := h.weakestSettings(0, Never)
	var (
		exhausted []id.Offset
		unseen    int64
		delivered = h.forgotten.deliveries + int64(len(h.Deliveries))
	)
	for _, r := range records {
		since, owed := r.owedSince()
		if !owed || r.mayHave((*QueueAck).finishes, since) {
			continue
		}
		seen := 0
		for _, d := range r.deliveries {
			if d.Completed >= since {
				seen++
			}
		}
		exhausted, unseen = append(exhausted, r.Offset), unseen+int64(max(0, weakest.DeliveryLimit-seen))
		totals := h.End.Totals
		if totals != nil && (int64(len(exhausted)) > totals.Exhausted || unseen > totals.Delivered-delivered) {
			return NewViolation("queue-unfinished", "%s: no worker accepted or rejected the offsets %v, and they "+
				"cannot all have reached the delivery limit: workers saw %d deliveries, and the queue's totals are %+v",
				h.Name, exhausted, delivered, *totals)
		}
		if totals == nil && weakest.DeadLetters && len(r.letters) == 0 && seen < weakest.DeliveryLimit {
			return r.violation("queue-unfinished", "since %v, the record was not accepted or rejected and did not "+
				"reach the delivery limit: workers saw %d of %d allowed deliveries", since, seen, weakest.DeliveryLimit)
		}
	}
	return nil
}

// checkMissingLetters checks that every rejected or exhausted record has a dead letter.
func (h *QueueHistory) checkMissingLetters(records []*recordHistory) *Violation {
	if weakest, _ := h.weakestSettings(0, Never); !weakest.DeadLetters {
		return nil
	}
	for _, r := range records {
		if len(r.letters) > 0 {
			continue
		}
		if a := r.certainly((*QueueAck).rejects); a != nil && !r.mayBeRewound(a.Invoked, Never) {
			return r.violation("queue-dead-letter", "the record has no dead letter, although %v succeeded", a)
		}
		if since, owed := r.owedSince(); owed && !r.mayHave((*QueueAck).accepts, since) {
			return r.violation("queue-dead-letter", "the record was never accepted, but has no dead letter")
		}
	}
	return nil
}
