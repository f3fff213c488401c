package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// groups returns the groups to restore, with the offsets to commit for them.
//
// A consumer without a valid offset starts at the end by default, and would skip records. So each
// offset is moved into the restored range, and a group that has offsets in a topic gets the log
// start offset for the topic's other partitions.
func (r *restoration) groups() (all []Group) {
	topics := map[string]*Topic{}
	for _, t := range pointers(r.topics) {
		topics[t.Name] = t
	}
	queues := map[string]bool{}
	for _, q := range r.queues() {
		queues[q.Name] = true
	}
	for _, g := range r.manifest.Groups {
		byTopic := map[string][]GroupOffset{}
		for _, o := range g.Offsets {
			t := topics[o.Topic]
			if t == nil {
				continue
			}
			if byTopic[o.Topic] == nil {
				for i, p := range t.Partitions {
					byTopic[o.Topic] = append(byTopic[o.Topic], GroupOffset{Topic: o.Topic, Partition: int32(i), Offset: p.Start})
				}
			}
			p := t.Partitions[o.Partition]
			o.Offset = p.position(o.Offset)
			byTopic[o.Topic][o.Partition] = o
		}
		g.Offsets = nil
		for _, name := range slices.Sorted(maps.Keys(byTopic)) {
			g.Offsets = append(g.Offsets, byTopic[name]...)
		}
		if len(g.Offsets) > 0 || len(g.Settings) > 0 && (len(r.Topics) == 0 || queues[g.Name]) {
			all = append(all, g)
		}
	}
	return all
}

// keepQueueDefaults gives new queues the defaults of the backup's cluster as their own settings, where
// this cluster's will differ. Under a lower delivery limit or a shorter lock, they could skip records.
func (r *restoration) keepQueueDefaults(ctx context.Context) error {
	after := map[string]string{}
	maps.Copy(after, r.target.Settings)
	maps.Copy(after, r.settings)
	overrides, queues := catalog.QueueOverrides(r.manifest.Settings, after), r.queues()
	if len(overrides) == 0 || len(queues) == 0 {
		return nil
	}
	_, existing, err := r.listReaders(ctx)
	if err != nil {
		return err
	}
	groups := slices.Clone(r.manifest.Groups)
	for _, q := range queues {
		if _, exists := existing[q.Name]; exists || q.internal() {
			continue
		}
		i := slices.IndexFunc(groups, func(g Group) bool { return g.Name == q.Name })
		if i < 0 {
			i, groups = len(groups), append(groups, Group{Name: q.Name})
		}
		settings := maps.Clone(overrides)
		maps.Copy(settings, groups[i].Settings)
		groups[i].Settings = settings
	}
	adjusted := *r.manifest
	adjusted.Groups, r.manifest = groups, &adjusted
	return nil
}

// restoreGroupSettings stores a group's settings, unless it has some in the cluster.
func (r *restoration) restoreGroupSettings(ctx context.Context, g Group) error {
	if len(g.Settings) == 0 {
		return nil
	}
	return r.client.RestoreGroup(ctx, r.exportedGroup(g))
}

// restoreGroup stores the offsets that a group does not have in the cluster.
func (r *restoration) restoreGroup(ctx context.Context, g Group) error {
	if len(g.Offsets) == 0 {
		return nil
	}
	commits, err := r.missingOffsets(ctx, g, r.Observer)
	if err != nil {
		return err
	}
	// A commit of this size fits a batch of the groups' log even with the longest metadata.
	const perCommit = 256
	for some := range slices.Chunk(commits, perCommit) {
		results, err := r.client.CommitGroupOffsets(ctx, g.Name, some)
		if errors.Is(err, protocol.CodeGroupInUse) || errors.Is(err, protocol.CodeUnknownMember) {
			return groupInUse(g.Name)
		} else if err != nil {
			return err
		}
		for _, o := range results {
			if o.Err != nil {
				return fmt.Errorf("cannot restore the offset of group %q for %s/%d: %w",
					g.Name, o.Topic, o.Partition, o.Err)
			}
		}
	}
	return nil
}

func groupInUse(name string) error {
	return fmt.Errorf("cannot restore the offsets of group %q, because it has members; "+
		"stop its consumers and run the restore again", name)
}

// missingOffsets returns the commits for the partitions in which a group has no offset yet.
func (r *restoration) missingOffsets(ctx context.Context, g Group,
	observer Observer) (commits []protocol.OffsetCommit, err error) {
	current, err := r.client.GroupOffsets(ctx, g.Name, nil)
	if err != nil {
		return nil, err
	}
	type key struct {
		topic     string
		partition int32
	}
	existing := map[key]protocol.GroupOffset{}
	for _, o := range current {
		existing[key{o.Topic, o.Partition}] = o
	}
	for _, o := range g.Offsets {
		switch committed, found := existing[key{o.Topic, o.Partition}]; {
		case !found:
			commits = append(commits, protocol.OffsetCommit{
				Topic: o.Topic, TopicID: r.ids[o.Topic], Partition: o.Partition, Offset: o.Offset, Metadata: string(o.Metadata),
			})
		case committed.Offset != o.Offset:
			observer.Warn(fmt.Sprintf("group %q has already committed offset %d for %s/%d, so the backup's offset "+
				"%d is not restored",
				g.Name, committed.Offset, o.Topic, o.Partition, o.Offset))
		}
	}
	return commits, nil
}
