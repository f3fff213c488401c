package oracle

import (
	"slices"

	"troupe/partitions/queues"
)

// checkKept checks that a queue without a dead-letter topic keeps every record that no worker has accepted
// or rejected, and none that a worker has.
func (h *QueueHistory) checkKept(records []*recordHistory) *Violation {
	if !h.KeepsExhausted {
		return nil
	}
	for _, r := range records {
		kept := slices.ContainsFunc(h.End.Kept, func(s queues.Span) bool { return s.First <= r.Offset && r.Offset < s.Next })
		if since, owed := r.owedSince(); !kept && owed && !r.mayHave((*QueueAck).finishes, since) {
			return r.violation("queue-dropped", "since %v, no worker accepted or rejected the record, but the queue "+
				"has no dead-letter topic and keeps only the offsets %v", since, h.End.Kept)
		}
		if a := r.certainly((*QueueAck).finishes); kept && a != nil && !r.mayBeRewound(a.Invoked, Never) {
			return r.violation("queue-dropped", "the queue keeps the record as exhausted, although %v succeeded", a)
		}
	}
	return nil
}
