package simulation

import (
	"fmt"
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/simulation/oracle"
)

// appliedEntry is an index in a partition's log.
type appliedEntry struct {
	partition id.Partition
	index     id.Index
}

// checkReplica compares a replica's queues with those of all replicas that have applied the same entries.
func (x *queueWorkload) checkReplica(l *recordedLog, applied id.Index) {
	w := x.world
	if !x.started || applied == l.checkedQueues || w.damageMap.sole(l.partition) != nil {
		return
	}
	if h := w.compaction.histories[l.partition]; h == nil || h.Unknown {
		return
	}
	l.checkedQueues = applied
	// The states are compared in memory, so that the check also covers their encoding in checkpoints.
	at, table := appliedEntry{l.partition, applied}, l.shown.QueueState()
	if other, known := x.states[at]; !known {
		x.states[at] = copyStates(table)
	} else if !slices.EqualFunc(table, other, sameState) {
		w.violate(oracle.NewViolation("queue-state-differs", "after entry %d of %v, replica %d has the queue state %+v, "+
			"but another replica had %+v after the same entry", applied, l.partition, l.replica, copyStates(table), other))
	}
	for _, status := range l.shown.QueueStatuses() {
		if status.Problem != "" {
			w.marks.count(MarkQueueDeadLetterWaited)
		}
	}
}

func copyStates(table queues.Table) []queues.State {
	states := make([]queues.State, len(table))
	for i, s := range table {
		states[i] = *s
		states[i].Ranges = slices.Clone(s.Ranges)
	}
	return states
}

func sameState(a *queues.State, b queues.State) bool {
	return a.Queue == b.Queue && a.Next == b.Next && a.LastLock == b.LastLock && a.Totals == b.Totals &&
		slices.Equal(a.Ranges, b.Ranges)
}

// leftover describes the state of a deleted queue that a partition's leader still has, or returns "".
func (x *queueWorkload) leftover(s *catalog.State, p id.Partition) string {
	if _, leader := x.world.cluster.leads(p); leader != nil {
		for _, state := range leader.shown.QueueState() {
			if _, deleted := s.QueueConfig(state.Queue); deleted {
				return fmt.Sprintf("%v still has the state of the deleted queue %d", p, state.Queue)
			}
		}
	}
	return ""
}
