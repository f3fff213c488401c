package partitions

import (
	"fmt"

	"troupe/partitions/batch"
)

// checkRenamed rejects a producer epoch that last wrote under an earlier name of the topic. Clients count
// sequences by name, so its new batches would be acknowledged as duplicates, and lost.
func (r *Replica) checkRenamed(h *batch.Header) error {
	renamed := r.options.Settings.Renamed
	if renamed == 0 || r.applied.producers.byID[h.Producer] == nil {
		return nil
	}
	s := r.applied.producers.byID[h.Producer].Value.(*trackedProducer)
	if s.Epoch != h.Epoch || len(s.Last) == 0 || s.usedAt > renamed {
		return nil
	}
	return fmt.Errorf("producer %d wrote to this topic under its former name, and needs a new epoch or ID: %w",
		h.Producer, ErrOutOfOrderSequence)
}
