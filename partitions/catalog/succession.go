package catalog

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Succeed is the command that continues the catalog from one replica, in a new epoch, after the
// majority of its own partition is permanently lost. It is never proposed, because there is no
// leader. It is appended offline to the log that the heir inherits, and is the first record of the
// epoch.
//
// The lost replicas may have had records that the survivor lacks. To avoid conflicts with them, IDs
// continue far above any that could have been allocated, as offsets and terms do (see
// partitions.Inheritance). Every assignment also gets a new version: a partition may have followed
// a lost one, and would otherwise ignore future assignments.
type Succeed struct {
	Epoch    id.Epoch
	Survivor id.Replica
	At       id.Timestamp
}

// InheritedIDs is the assumed limit on the topic, replica or producer IDs that the lost majority
// allocated without the survivor's knowledge. At a million per second, it lasts twelve days.
const InheritedIDs = 1 << 40

func (c Succeed) apply(next *State) (Result, error) {
	a, ok := next.Assignment(Partition())
	if !ok || c.Epoch.Number() <= next.Epoch.Number() {
		return Result{}, fmt.Errorf("cannot switch to catalog epoch %v from the current epoch %v: %w",
			c.Epoch, next.Epoch, ErrInvalidCommand)
	}
	whole := a.Whole()
	at := slices.IndexFunc(whole, func(p partitions.Placed) bool { return p.Replica == c.Survivor })
	if at < 0 {
		return Result{}, fmt.Errorf("replica %d is not a replica of the catalog: %w",
			c.Survivor, partitions.ErrNotRecoverable)
	}
	next.Epoch = c.Epoch
	next.NextTopic += InheritedIDs
	next.NextReplica += InheritedIDs
	next.NextProducer += InheritedIDs
	if next.Level >= NodeLevels {
		next.NextNumber = min(next.NextNumber+maxNodes, MostNumber+1) // the lost replicas may have enlisted more brokers
	}
	if next.Level >= Queues {
		next.LastQueue += InheritedIDs
	}
	next.restartDeleted(c.At)
	for was := range next.StoredTopics() {
		t := *was
		t.Partitions = slices.Clone(t.Partitions)
		for n := range t.Partitions {
			t.Partitions[n].renew(next.Version)
		}
		next.add(&t)
	}
	return Result{Topic: next.recoverFrom(Partition(), a, whole[at], c.At)}, nil
}

// renew gives an assignment a new version, and preserves whether it is reached.
func (a *Assignment) renew(version id.Offset) {
	if !a.Moving() {
		a.Settled = version
	}
	a.Version = version
}
