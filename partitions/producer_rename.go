package partitions

import (
	"fmt"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// checkRenamed rejects a producer epoch that last wrote under an earlier name of the topic. Clients count
// sequences by name, so its new batches would be acknowledged as duplicates, and lost.
func (r *Replica) checkRenamed(h *batch.Header) error {
	if !r.applied.producers.predates(h, r.options.Settings.Renamed) {
		return nil
	}
	return fmt.Errorf("producer %d wrote to this topic under its former name, and needs a new epoch or ID: %w",
		h.Producer, ErrOutOfOrderSequence)
}

// predates reports whether the sequences of a batch's epoch are from before a rename, which is 0 if there was none.
func (p *producers) predates(h *batch.Header, renamed id.Timestamp) bool {
	if renamed == 0 || p.byID[h.Producer] == nil {
		return false
	}
	s := p.byID[h.Producer].Value.(*trackedProducer)
	return s.Epoch == h.Epoch && len(s.Last) > 0 && s.usedAt <= renamed
}
