package oracle

import (
	"slices"

	"troupe/partitions/id"
)

// forgottenRecords is what a QueueHistory keeps of the records below an offset.
type forgottenRecords struct {
	below id.Offset
	// awaited are the rejected records whose dead letters are still due. They keep their history.
	awaited                      []QueueRecord
	deliveries, accepts, rejects int64
}

// Forget drops the deleted records below an offset from a history that has just passed Check. A
// delivery of one then counts as invented. It clears Records, which must start at that offset for the
// next Check.
func (h *QueueHistory) Forget(below id.Offset) {
	records, _ := h.byRecord()
	weakest, _ := h.weakestSettings(0, Never)
	f, kept := &h.forgotten, map[id.Offset]bool{}
	f.below, f.awaited = below, nil
	for _, r := range records {
		switch a := r.certainly((*QueueAck).rejects); {
		case r.Offset >= below:
		case a != nil && weakest.DeadLetters && len(r.letters) == 0 && !r.mayBeRewound(a.Invoked, Never):
			f.awaited, kept[r.Offset] = append(f.awaited, r.QueueRecord), true
		default:
			accepts, rejects := r.countAcks()
			f.deliveries, f.accepts, f.rejects = f.deliveries+int64(len(r.deliveries)), f.accepts+accepts, f.rejects+rejects
		}
	}
	h.Records = nil
	h.Deliveries = slices.Clone(slices.DeleteFunc(h.Deliveries, func(d *Delivery) bool {
		return d.Offset < below && !kept[d.Offset]
	}))
	h.Acks = slices.Clone(slices.DeleteFunc(h.Acks, func(a *QueueAck) bool { return a.Offset < below && !kept[a.Offset] }))
	if len(f.awaited) == 0 {
		h.Rewinds = slices.DeleteFunc(h.Rewinds, func(w *QueueRewind) bool { return w.Next <= below })
	}
}

// countAcks counts the accepts and rejects of the record that may have taken effect.
func (r *recordHistory) countAcks() (accepts, rejects int64) {
	for _, a := range r.acks {
		if a.Outcome != OutcomeFailed && a.accepts() {
			accepts++
		} else if a.Outcome != OutcomeFailed && a.rejects() {
			rejects++
		}
	}
	return accepts, rejects
}
