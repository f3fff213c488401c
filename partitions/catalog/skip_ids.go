package catalog

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// SkipIDs is the command that leaves topic, replica, producer and queue IDs unused. A catalog that was
// restored from snapshots has forgotten the IDs that it issued later, but clients, the bucket and newer
// snapshots still have them. Unlike Succeed, it needs no new epoch.
type SkipIDs struct {
	Count int64 // from MinSkippedIDs to InheritedIDs
}

// MinSkippedIDs is the assumed limit on the IDs of each kind that were issued after a snapshot.
const MinSkippedIDs = 1 << 32

func (SkipIDs) kind() commandKind { return kindSkipIDs }

func (c SkipIDs) encode(b []byte) []byte { return binary.AppendVarint(b, c.Count) }

func (c SkipIDs) apply(next *State) (Result, error) {
	if c.Count < MinSkippedIDs || c.Count > InheritedIDs {
		return Result{}, fmt.Errorf("cannot skip %d IDs: %w", c.Count, ErrInvalidCommand)
	}
	next.NextTopic += id.TopicID(c.Count)
	next.NextReplica += id.Replica(c.Count)
	next.NextProducer += id.Producer(c.Count)
	next.LastQueue += queues.ID(c.Count)
	return Result{}, nil
}

// eraTopics is the number of topic IDs in an era. Once a broker has been readmitted, creating that many
// topics also starts a new era. That rejects valid cursors, but accepts no invalid one.
const eraTopics = 1 << 20

// Era returns a number that changes whenever offsets may repeat: with each readmission, which skips a random number
// of topic IDs. A recovery of the catalog does that too.
func (s *State) Era() uint64 {
	if next := uint64(s.NextTopic); next >= MinSkippedIDs {
		return next / eraTopics
	}
	return 0
}
