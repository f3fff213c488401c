package simulation

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// streamsTask is a task of the application.
type streamsTask struct {
	subtopology string
	partition   int32
}

// String returns the name that Kafka Streams gives the task.
func (t streamsTask) String() string { return fmt.Sprintf("%s_%d", t.subtopology, t.partition) }

// taskAssignment has the tasks of one member, in order.
type taskAssignment struct{ active, standby []streamsTask }

func (a taskAssignment) equal(other taskAssignment) bool {
	return slices.Equal(a.active, other.active) && slices.Equal(a.standby, other.standby)
}

// has reports whether the assignment has a task in a role.
func (a taskAssignment) has(t streamsTask, active bool) bool {
	if active {
		return slices.Contains(a.active, t)
	}
	return slices.Contains(a.standby, t)
}

// encodeTasks never returns nil, which would mean that the tasks are unchanged.
func encodeTasks(tasks []streamsTask) []kmsg.TaskIDs {
	ids := []kmsg.TaskIDs{}
	for i, t := range tasks {
		if i == 0 || t.subtopology != tasks[i-1].subtopology {
			ids = append(ids, kmsg.TaskIDs{SubtopologyID: t.subtopology})
		}
		last := &ids[len(ids)-1]
		last.Partitions = append(last.Partitions, t.partition)
	}
	return ids
}

func decodeTasks(ids []kmsg.TaskIDs) (tasks []streamsTask) {
	for _, of := range ids {
		for _, n := range of.Partitions {
			tasks = append(tasks, streamsTask{of.SubtopologyID, n})
		}
	}
	slices.SortFunc(tasks, func(a, b streamsTask) int {
		return cmp.Or(cmp.Compare(a.subtopology, b.subtopology), cmp.Compare(a.partition, b.partition))
	})
	return tasks
}
