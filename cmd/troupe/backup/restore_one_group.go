package backup

import (
	"context"
	"fmt"
	"slices"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

// RestoreGroup restores one consumer group's settings, and its offsets in topics that the cluster still
// has. It returns those offsets. If the group has different ones, it fails and changes nothing. Of the
// options, it uses Selection, DryRun and Observer.
func RestoreGroup(ctx context.Context, c *client.Client, m *Manifest, name string,
	o RestoreOptions) ([]GroupOffset, error) {
	o.Observer = orSilent(o.Observer)
	r := &restoration{RestoreOptions: o, client: c, manifest: m, ids: map[string]client.TopicID{}}
	g, err := r.planGroup(ctx, name)
	if err == nil {
		err = r.checkGroupUnused(ctx, g)
	}
	if err != nil {
		return nil, fmt.Errorf("nothing was restored: %w", err)
	}
	if o.DryRun {
		return g.Offsets, nil
	}
	if err := r.restoreGroupSettings(ctx, g); err != nil {
		return g.Offsets, err
	}
	return g.Offsets, r.restoreGroup(ctx, g)
}

// planGroup returns a group of the backup, with the offsets to commit for it.
func (r *restoration) planGroup(ctx context.Context, name string) (Group, error) {
	i := slices.IndexFunc(r.manifest.Groups, func(g Group) bool { return g.Name == name && len(g.Offsets) > 0 })
	if i < 0 {
		return Group{}, fmt.Errorf("backup %d has no offsets of consumer group %q; select an earlier backup with --number",
			r.manifest.Number, name)
	}
	saved := map[string][]GroupOffset{}
	for _, o := range r.manifest.Groups[i].Offsets {
		saved[o.Topic] = append(saved[o.Topic], o)
	}
	topics := slices.DeleteFunc(slices.Clone(r.manifest.Topics), func(t Topic) bool { return saved[t.Name] == nil })
	topics, err := choose(r.Selection, topics, func(t Topic) string { return t.Name }, "the group's backup", r.Observer)
	if err != nil {
		return Group{}, err
	}
	if len(topics) == 0 {
		return Group{}, fmt.Errorf("--exclude-topic leaves out every topic of group %q", name)
	}
	if r.target, err = r.client.ExportMetadata(ctx, false); err != nil {
		return Group{}, err
	}
	g := Group{Name: name, Settings: r.manifest.Groups[i].Settings}
	for _, t := range pointers(topics) {
		offsets, err := r.planOffsets(ctx, t, saved[t.Name])
		if err != nil {
			return Group{}, err
		}
		g.Offsets = append(g.Offsets, offsets...)
	}
	return g, nil
}

// planOffsets returns an offset for each partition of the cluster's topic that has t's records. As in
// a full restore, a partition without a saved offset gets its log start offset.
func (r *restoration) planOffsets(ctx context.Context, t *Topic, saved []GroupOffset) ([]GroupOffset, error) {
	i := slices.IndexFunc(r.target.Topics, func(e protocol.ExportedTopic) bool {
		return e.TopicID == t.ID && e.Created == t.Created || e.Topic == t.Name && e.Backup == r.manifest.ID
	})
	if i < 0 {
		return nil, fmt.Errorf("topic %s is missing, or is not the one in backup %d, so the saved offsets do not apply; "+
			"skip it with --exclude-topic", t.Name, r.manifest.Number)
	}
	current := r.target.Topics[i]
	r.ids[current.Topic] = current.TopicID
	bounds, err := r.client.ListOffsets(ctx, current.Topic, client.FromEnd())
	if err != nil {
		return nil, err
	}
	byPartition := map[int32]GroupOffset{}
	for _, o := range saved {
		if current.Backup == r.manifest.ID {
			o.Offset = t.Partitions[o.Partition].position(o.Offset)
		}
		byPartition[o.Partition] = o
	}
	var all []GroupOffset
	for _, p := range bounds {
		o, found := byPartition[p.Partition]
		switch end := max(p.HighWatermark, p.LogEnd); { // Kafka's consumers commit beyond transaction markers
		case o.Offset > end:
			return nil, fmt.Errorf("%s/%d ends at offset %d, before the saved offset %d; skip the topic with --exclude-topic",
				current.Topic, p.Partition, end, o.Offset)
		case found && o.Offset < p.LogStart:
			r.Observer.Warn(fmt.Sprintf("%s/%d no longer has offset %d; using its start, %d", current.Topic, p.Partition,
				o.Offset, p.LogStart))
		}
		o.Topic, o.Partition, o.Offset = current.Topic, p.Partition, max(o.Offset, p.LogStart)
		all = append(all, o)
	}
	return all, nil
}

// checkGroupUnused fails if the group has members in the cluster, or offsets that differ from g's.
func (r *restoration) checkGroupUnused(ctx context.Context, g Group) error {
	members, _, err := r.listReaders(ctx)
	if err != nil {
		return err
	}
	if members[g.Name] > 0 {
		return groupInUse(g.Name)
	}
	current, err := r.client.GroupOffsets(ctx, g.Name, nil)
	for _, have := range current {
		if slices.ContainsFunc(g.Offsets, func(o GroupOffset) bool {
			return o.Partition == have.Partition && o.Topic == have.Topic && o.Offset != have.Offset
		}) {
			return fmt.Errorf("group %q has other offsets in topic %s, and a restore never replaces any; remove them with "+
				"`troupe group delete`, or skip the topic with --exclude-topic", g.Name, have.Topic)
		}
	}
	return err
}
