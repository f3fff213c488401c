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
	if !x.started || applied == l.checkedQueues {
		return
	}
	if h := w.compaction.histories[l.partition]; h == nil || h.Unknown {
		return
	}
	l.checkedQueues = applied
	// The states are compared in memory, so that the check also covers their encoding in checkpoints.
	at, table := appliedEntry{l.partition, applied}, l.owner.Queues().State()
	if other, known := x.states[at]; !known {
		x.states[at] = copyTable(table)
	} else if !slices.EqualFunc(table.States, other.states, sameState) || !slices.Equal(table.Dropped, other.dropped) {
		w.violate(oracle.NewViolation("queue-state-differs", "after entry %d of %v, replica %d has the queue state %+v, "+
			"but another replica had %+v after the same entry", applied, l.partition, l.replica, copyTable(table), other))
	}
	if len(l.owner.Holds()) > 0 {
		w.marks.count(MarkQueueHeld)
	}
	for _, status := range l.owner.Queues().Statuses() {
		if status.Problem != "" {
			w.marks.count(MarkQueueDeadLetterWaited)
		}
	}
}

// queueTableCopy is a queues.Table that shares no memory with its replica.
type queueTableCopy struct {
	states  []queues.State
	dropped []queues.ID
}

func copyTable(table queues.Table) queueTableCopy {
	states := make([]queues.State, len(table.States))
	for i, s := range table.States {
		states[i] = *s
		states[i].Ranges = slices.Clone(s.Ranges)
		states[i].Zones, states[i].Kept = slices.Clone(s.Zones), slices.Clone(s.Kept)
	}
	return queueTableCopy{states, slices.Clone(table.Dropped)}
}

func sameState(a *queues.State, b queues.State) bool {
	return a.Queue == b.Queue && a.Next == b.Next && a.LastLock == b.LastLock && a.Totals == b.Totals &&
		slices.Equal(a.Ranges, b.Ranges) && slices.Equal(a.Zones, b.Zones) && slices.Equal(a.Kept, b.Kept)
}

// leftover describes the state of a deleted queue that a partition's leader still has, or returns "".
func (x *queueWorkload) leftover(s *catalog.State, p id.Partition) string {
	if _, leader := x.world.cluster.leads(p); leader != nil {
		for _, state := range leader.owner.Queues().State().States {
			if _, deleted := s.QueueConfig(state.Queue); deleted {
				return fmt.Sprintf("%v still has the state of the deleted queue %d", p, state.Queue)
			}
		}
	}
	return ""
}
