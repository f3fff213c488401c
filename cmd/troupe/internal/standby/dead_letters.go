package standby

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

// copyDeadLetterUsers gives the copied queues the user that chose their dead-letter topic in the source.
// Otherwise they would have none, or this command's user, which may read every topic.
func (c queueCopier) copyDeadLetterUsers(ctx context.Context, sources map[string]client.QueueInfo) error {
	hasDeadLetters := func(q client.QueueInfo) bool { return q.Settings[catalog.QueueDeadLetterTopic] != "" }
	if !slices.ContainsFunc(slices.Collect(maps.Values(sources)), hasDeadLetters) {
		return nil
	}
	source, err := c.Source.ExportMetadata(ctx, false)
	if err != nil {
		return sourceError(err)
	}
	target, err := c.Target.ExportMetadata(ctx, false)
	if err != nil {
		return err
	}
	queues, err := listQueues(ctx, c.Target)
	if err != nil {
		return err
	}
	have := map[string]client.ExportedGroup{}
	for _, g := range target.Groups {
		have[g.Group] = g
	}
	for _, want := range source.Groups {
		g, topics := have[want.Group], queues[want.Group].Topics
		if g.ChosenBy == want.ChosenBy || slices.Contains(c.ExcludeGroups, want.Group) ||
			g.Settings[catalog.QueueDeadLetterTopic] != want.Settings[catalog.QueueDeadLetterTopic] ||
			len(topics) == 0 || len(c.mirrorsAmong(topics)) < len(topics) {
			continue
		}
		g.ChosenBy = want.ChosenBy
		err = cmp.Or(err, c.apply(func() error { return c.Target.RestoreGroup(ctx, g) },
			"the user that chose the dead-letter topic of queue %q", g.Group))
	}
	return err
}
