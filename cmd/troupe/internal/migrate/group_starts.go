package migrate

import (
	"context"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/task"
)

// startsInterval is how often groupStarts are read. They change only with a group's subscriptions.
const startsInterval = 10 * time.Second

// groupStarts has the offsets at which a Troupe source would start its groups in partitions without a commit.
// Kafka's protocol does not show them, and a group would skip a topic in which it has not committed yet.
type groupStarts struct {
	byGroup map[string][]committed
	read    time.Time
}

// readStarts reads the starts again, if that is due. A group keeps its former ones if it cannot be read.
func (g *groupCopier) readStarts(ctx context.Context, groups []sourceGroup) {
	if !g.stable && time.Since(g.starts.read) < startsInterval {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	l, _ := g.link(ctx) // the copy of the ACLs reports a failure
	if l.client == nil {
		return
	}
	byGroup := map[string][]committed{}
	_ = task.All(groups, maxGroupCopies, func(group sourceGroup) error {
		offsets, err := l.client.GroupPosition(ctx, group.name, nil)
		var list []committed
		for _, o := range offsets {
			if o.Offset >= 0 && o.Time == protocol.NoTimestamp && g.Selection.Includes(o.Topic) {
				list = append(list, committed{partition: TopicPartition{o.Topic, o.Partition}, offset: o.Offset})
			}
		}
		if err != nil {
			list = g.starts.byGroup[group.name]
		}
		g.stateMu.Lock()
		defer g.stateMu.Unlock()
		byGroup[group.name] = list
		return nil
	})
	g.starts = groupStarts{byGroup, time.Now()}
}

// addTo adds a group's starts to its commits, in the topics that have none. In the others, the target starts
// a partition without a commit at its oldest record anyway.
func (s *groupStarts) addTo(commits []committed, group string) []committed {
	all := commits
	for _, start := range s.byGroup[group] {
		if !slices.ContainsFunc(commits, func(c committed) bool { return c.partition.Topic == start.partition.Topic }) {
			all = append(all, start)
		}
	}
	return all
}
