package replica

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Clients count sequences by topic name, so they start at 0 again if a topic is undeleted under another
// name. Their batches would then be acknowledged as duplicates of those for the former name, and lost.
//
// So each batch says for which name it was sent (Produce.Renamed). The first one for a newer name makes the
// leader propose an EntryRename, which empties every producer's window. Epochs and transactions stay.
//
// The entry's payload and the checkpoint section are the same, little endian:
//
//	+-------------+
//	| renamed i64 |
//	+-------------+

// checkRenamed returns ErrNotReady unless the producers' windows belong to the name that a batch was sent for.
func (r *Replica) checkRenamed(renamed id.Timestamp, now partitions.Moment) error {
	switch newest := max(r.applied.renamed, r.leading.renamed); {
	case renamed < newest:
		return fmt.Errorf("the batch was sent to a former name of the topic: %w", partitions.ErrNotReady)
	case renamed > newest:
		payload := binary.LittleEndian.AppendUint64(nil, uint64(renamed))
		if _, err := r.proposeEntry(partitions.EntryRename, r.entryTime(now), payload); err != nil {
			return err
		}
		r.leading.renamed = renamed
		r.drain()
	case renamed == r.applied.renamed:
		return nil
	}
	return fmt.Errorf("the partition is recording the topic's new name: %w", partitions.ErrNotReady)
}

// stepRename applies an EntryRename.
func (a *applied) stepRename(e partitions.Entry) error {
	if len(e.Payload) != 8 {
		return fmt.Errorf("entry %d renames the topic, but has an invalid size (%d bytes): %w",
			e.Index, len(e.Payload), partitions.ErrDamaged)
	}
	a.renamed = id.Timestamp(binary.LittleEndian.Uint64(e.Payload))
	for p := a.producers.order.Front(); p != nil; p = p.Next() {
		p.Value.(*trackedProducer).Last = nil
	}
	return nil
}

// renameApplied empties the windows that pending markers have copied. No idempotent batch is pending,
// because checkRenamed has rejected them since the entry was proposed.
func (l *leading) renameApplied() {
	for _, f := range l.producers { // any order: each is changed alone
		f.state.Last = nil
	}
}
