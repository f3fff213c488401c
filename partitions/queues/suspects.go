package queues

import "slices"

// suspects are the records that may be killing their native workers: their locks have expired, and
// they have few deliveries left. A worker that dies fails all the records that it holds, so these
// are delivered one by one, with Answer.Suspect.
//
// Only the leader knows them. The spans are in no order and may overlap. They are bounded, because
// each expiry of locks drops the finished ones.
type suspects []Span

func (s suspects) overlap(with Span) bool {
	return slices.ContainsFunc(s, func(o Span) bool { return o.First < with.Next && with.First < o.Next })
}

// fewDeliveriesLeft reports whether the delivery after count failed ones is the last, or else the
// last but one and not the first retry. A suspect can die innocently while it waits for its worker's
// other records to finish, so it gets two chances.
func (c *Config) fewDeliveriesLeft(count int16) bool {
	left := c.DeliveryLimit - int(count)
	return count >= 1 && left <= 1 || count >= 2 && left == 2
}

// isSuspect reports whether a native worker must run some of the records alone.
func (q *queue) isSuspect(s Span, count int16) bool {
	return q.config.IsolateSuspects && q.config.fewDeliveriesLeft(count) && q.suspects.overlap(s)
}

// inheritSuspects suspects every record that has failed, unless no lock has ever expired. The state
// does not say how a delivery failed.
func (q *queue) inheritSuspects() {
	if q.Totals.Expired == 0 {
		return
	}
	for _, r := range q.Ranges {
		if r.Count > 0 && (r.Phase == Available || r.Phase == Delayed) || r.Count > 1 && r.Phase == Locked {
			q.suspects = appendSpan(q.suspects, r.Span)
		}
	}
}

// dropFinishedSuspects forgets the spans in which no record can be retried.
func (q *queue) dropFinishedSuspects() {
	q.suspects = slices.DeleteFunc(q.suspects, func(s Span) bool {
		for r := range q.cover(s) {
			if r.Count > 0 && r.Phase != Dead {
				return false
			}
		}
		return true
	})
}
