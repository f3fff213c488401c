package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// sourceError drops the type of err, so that callers do not attribute it to the target.
func sourceError(err error) error { return fmt.Errorf("cannot read the source's queues: %v", err) }

func listQueues(ctx context.Context, c *client.Client) (map[string]client.QueueInfo, error) {
	listed, err := c.ListQueues(ctx)
	if errors.Is(err, protocol.CodeUpgradeNeeded) { // a source from before queues
		return nil, nil
	}
	all := map[string]client.QueueInfo{}
	for _, q := range listed {
		all[q.Queue] = q
	}
	return all, err
}

// CopyQueues makes the queues of some topics equal the source's. mirrors returns those topics, which must
// not be cut over. A failure of one queue does not hold up the others.
func (p *Pass) CopyQueues(ctx context.Context, mirrors func() (map[string]bool, error)) error {
	// In this order, a queue that a client creates after a cut-over is not mistaken for a copy.
	targets, err := listQueues(ctx, p.Target)
	if err != nil {
		return err
	}
	sources, err := listQueues(ctx, p.Source)
	if err != nil {
		return sourceError(err)
	} else if len(sources)+len(targets) == 0 {
		return nil
	}
	mirrored, err := mirrors()
	if err != nil {
		return err
	}
	cluster, err := p.Target.DescribeCluster(ctx)
	if err != nil {
		return err
	}
	overrides, err := p.queueOverrides(ctx)
	if err != nil {
		return err
	}
	c := queueCopier{p, mirrored, cluster.Level >= int64(catalog.SafeDefaults)}
	for name, q := range targets {
		if !slices.Contains(p.ExcludeGroups, name) {
			err = cmp.Or(err, c.followDeletion(ctx, q, sources[name]))
		}
	}
	for name, q := range sources {
		switch {
		case len(c.mirrorsAmong(slices.Concat(q.Topics, q.Unread))) == 0:
		case slices.Contains(p.ExcludeGroups, name):
			if catalog.Scheduled(q.Settings) {
				mirror.Addf(&p.Notes, "the excluded queue %q is scheduled; create it with its schedule before its workers "+
					"start, or they run jobs before they are due", name)
			}
		default:
			settings := maps.Clone(overrides)
			maps.Copy(settings, q.Settings)
			q.Settings = settings
			err = cmp.Or(err, c.copy(ctx, q, targets[name]))
		}
	}
	if c.kept {
		err = cmp.Or(err, c.copyDeadLetterUsers(ctx, sources))
	}
	return err
}

// queueOverrides returns the source's defaults for queues where the target's differ. Under a lower
// delivery limit or a shorter lock, a queue could skip records after a failover.
func (p *Pass) queueOverrides(ctx context.Context) (map[string]string, error) {
	source, err := clusterSettings(ctx, p.Source)
	if err != nil {
		return nil, sourceError(err)
	}
	target, err := clusterSettings(ctx, p.Target)
	return catalog.QueueOverrides(source, target), err
}

// clusterSettings falls back to the costlier export for an administrator without describe-configs.
func clusterSettings(ctx context.Context, c *client.Client) (map[string]string, error) {
	settings, err := c.ClusterSettings(ctx, nil, nil)
	if !errors.Is(err, protocol.CodeNotAuthorized) {
		return settings, err
	}
	all, err := c.ExportMetadata(ctx, false)
	if err != nil {
		return nil, err
	}
	return all.Settings, nil
}

type queueCopier struct {
	*Pass
	mirrored map[string]bool
	kept     bool // the target can restore the dead records that a queue keeps, and delays
}

func (c queueCopier) mirrorsAmong(topics []string) []string {
	return slices.DeleteFunc(slices.Clone(topics), func(t string) bool { return !c.mirrored[t] })
}

// followDeletion removes a queue from the mirrors that it no longer reads or holds in the source.
func (c queueCopier) followDeletion(ctx context.Context, q, want client.QueueInfo) error {
	req, all := client.DeleteQueueRequest{Queue: q.Queue}, slices.Concat(q.Topics, q.Unread)
	req.Topics = slices.DeleteFunc(c.mirrorsAmong(all), func(t string) bool {
		return slices.Contains(want.Topics, t) || slices.Contains(want.Unread, t) && slices.Contains(q.Unread, t)
	})
	if len(req.Topics) == 0 {
		return nil
	} else if len(req.Topics) == len(all) && len(want.Topics) == 0 {
		req.Topics = nil
	}
	return c.apply(func() error { return c.Target.DeleteQueue(ctx, req) }, "the deletion of queue %q", q.Queue)
}

// copy copies one queue. have is zero if the target lacks it.
func (c queueCopier) copy(ctx context.Context, want, have client.QueueInfo) error {
	err := c.copySettings(ctx, want, have)
	unread := slices.DeleteFunc(c.mirrorsAmong(want.Unread), func(t string) bool { return slices.Contains(have.Unread, t) })
	if err == nil && c.kept && len(unread) > 0 {
		err = c.apply(func() error { return c.Target.RestoreAwaitedTopics(ctx, want.Queue, unread) }, "the hold of queue %q", want.Queue)
	}
	// A redrive makes a record unfinished before it passes the record's dead letter. Its position is read
	// first and written last, so that a failover can repeat it, but not lose it.
	names := []string{want.Queue}
	if c.mirrored[want.Settings[catalog.QueueDeadLetterTopic]] {
		names = []string{catalog.RedrivePrefix + want.Queue, want.Queue}
	}
	var exports [2][]protocol.QueuePartition
	for i, name := range names {
		var readErr error
		if exports[i], readErr = c.export(ctx, c.Source, name); readErr != nil {
			return sourceError(readErr)
		}
	}
	if len(names) == 1 && err == nil {
		err = c.noteStrandedLetters(ctx, want)
	}
	for i := len(names) - 1; i >= 0 && err == nil; i-- {
		err = c.copyPositions(ctx, names[i], exports[i])
	}
	for _, code := range []protocol.Code{
		protocol.CodeQueueInUse, protocol.CodeQueueLimit, protocol.CodeOtherGroupKind, protocol.CodeNotAuthorized,
	} {
		if errors.Is(err, code) {
			mirror.Addf(&c.Losses, "queue %q is not copied: %v; to leave it out, pass --exclude-group", want.Queue, err)
			return nil
		}
	}
	return err
}

func (c queueCopier) copySettings(ctx context.Context, want, have client.QueueInfo) error {
	if maps.Equal(want.Settings, have.Settings) {
		return nil
	} else if len(c.mirrorsAmong(have.Topics)) < len(have.Topics) {
		if catalog.DeliversSooner(want.Settings, have.Settings) {
			mirror.Addf(&c.Losses, "queue %q would deliver records before they are due, because it also reads other "+
				"topics in the target; give it the source's %s and %s", want.Queue, catalog.QueueSchedule, catalog.QueueDelay)
		}
		mirror.Addf(&c.Notes, "the settings of queue %q: it also reads other topics in the target, and keeps its own", want.Queue)
		return nil
	}
	return c.apply(func() error {
		if len(have.Settings) == 0 {
			return c.Target.RestoreGroup(ctx, client.ExportedGroup{Group: want.Queue, Settings: want.Settings})
		}
		req := client.AlterQueueRequest{Queue: want.Queue, Settings: maps.Clone(want.Settings)}
		for name, value := range have.Settings {
			if wanted, set := want.Settings[name]; !set {
				req.Unset = append(req.Unset, name)
			} else if wanted == value && name != catalog.QueueSharedTopics { // a new dead-letter topic would reset that
				delete(req.Settings, name)
			}
		}
		// The broker would create the dead-letter topic, and so take the name of its mirror.
		if topic := req.Settings[catalog.QueueDeadLetterTopic]; topic != "" && !c.mirrored[topic] {
			delete(req.Settings, catalog.QueueDeadLetterTopic)
			mirror.Addf(&c.Notes, "the new dead-letter topic of queue %q: topic %s is not selected, or has no mirror", want.Queue, topic)
		}
		_, err := c.Target.AlterQueue(ctx, req)
		return err
	}, "the config of queue %q", want.Queue)
}

// export returns a queue's state in the mirrored topics. It is empty if there is no such queue.
func (c queueCopier) export(ctx context.Context, from *client.Client, name string) ([]protocol.QueuePartition, error) {
	q, err := from.ExportWholeQueue(ctx, name)
	if errors.Is(err, protocol.CodeUnknownQueue) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(q.Partitions, func(p protocol.QueuePartition) bool { return !c.mirrored[p.Topic] }), nil
}

func (c queueCopier) copyPositions(ctx context.Context, name string, wanted []protocol.QueuePartition) error {
	existing, err := c.export(ctx, c.Target, name)
	if err != nil {
		return err
	}
	have := map[string][]protocol.QueuePartition{}
	for _, p := range existing {
		have[p.Topic] = append(have[p.Topic], p)
	}
	for _, want := range wanted {
		var current protocol.QueuePartition
		if int(want.Partition) < len(have[want.Topic]) {
			current = have[want.Topic][want.Partition]
		} else if want.Partition == 0 && !c.DryRun {
			if err := c.Target.RestoreQueue(ctx, name, []string{want.Topic}); err != nil {
				return err
			}
		}
		err = cmp.Or(err, c.copyPosition(ctx, name, want, current))
	}
	return err
}

func (c queueCopier) copyPosition(ctx context.Context, name string, want, have protocol.QueuePartition) error {
	if want.Err != nil {
		return sourceError(want.Err)
	}
	if want.Locked > 0 && !c.DryRun {
		mirror.Addf(&c.Pending, "workers of queue %q still hold records of %s/%d in the source; stop them", name,
			want.Topic, want.Partition)
	}
	start := max(want.LogStart, have.LogStart)
	kept := spansFrom(start, want.KeptOffsets)
	if len(kept) > 0 && !c.kept {
		mirror.Addf(&c.Losses, "the dead records that queue %q keeps in %s/%d are not copied, because the target is below "+
			"feature level %d; upgrade it, or redrive or discard them", name, want.Topic, want.Partition, catalog.SafeDefaults)
		kept = nil
	}
	next, unfinished := positionFrom(start, want)
	zones, delays := zonesFrom(start, want), delaysFrom(start, want.Delays)
	if len(delays) > 0 && !c.kept {
		mirror.Addf(&c.Notes, "the retry delays of queue %q: the target is below feature level %d", name, catalog.SafeDefaults)
		delays = nil
	}
	if n, u := positionFrom(start, have); have.Started && n == next && slices.Equal(u, unfinished) &&
		slices.Equal(zonesFrom(start, have), zones) && slices.Equal(spansFrom(start, have.KeptOffsets), kept) &&
		slices.EqualFunc(delaysFrom(start, have.Delays), delays, sameDelay) {
		return nil
	}
	return c.apply(func() error {
		// The broker limits the position to the records that are copied. A later pass raises it.
		results, err := c.Target.ResetQueue(ctx, client.ResetQueueRequest{
			Queue: name, Topic: want.Topic, Partitions: []int32{want.Partition}, To: protocol.ResetOffset, Offset: next,
			Unfinished: unfinished, Zones: zones, KeptOffsets: kept, Delays: delays, MirrorOnly: true,
		})
		if err == nil && len(results) > 0 && results[0].Err != nil {
			return results[0].Err
		}
		return err
	}, "the position %d of queue %q in %s/%d", next, name, want.Topic, want.Partition)
}

// zonesFrom returns a queue's zones without the offsets below start.
func zonesFrom(start id.Offset, p protocol.QueuePartition) (zones []protocol.QueueZone) {
	if p.Schedule == nil {
		return nil
	}
	for _, z := range p.Schedule.Zones {
		if z.First = max(z.First, start); z.First < z.Next {
			z.Count = min(z.Count, int64(z.Next-z.First))
			zones = append(zones, z)
		}
	}
	return zones
}

// delaysFrom returns a queue's delays without the offsets below start.
func delaysFrom(start id.Offset, all []protocol.QueueDelay) (rest []protocol.QueueDelay) {
	for _, d := range all {
		if d.First = max(d.First, start); d.First < d.Next {
			rest = append(rest, d)
		}
	}
	return rest
}

// sameDelay reports whether have is a copy of want. A broker rounds the end of a delay up.
func sameDelay(have, want protocol.QueueDelay) bool {
	const slackMillis = 1000
	late := have.Until - want.Until
	have.Until = want.Until
	return have == want && late >= 0 && late < slackMillis
}

// positionFrom returns a queue's position without the offsets below start. As in a backup, a queue that
// has not started has finished nothing.
func positionFrom(start id.Offset, p protocol.QueuePartition) (next id.Offset, unfinished []protocol.OffsetSpan) {
	if !p.Started {
		return start, nil
	}
	return max(p.Next, start), spansFrom(start, p.Unfinished)
}

// spansFrom returns spans without the offsets below start.
func spansFrom(start id.Offset, spans []protocol.OffsetSpan) (rest []protocol.OffsetSpan) {
	for _, s := range spans {
		if s.First = max(s.First, start); s.First < s.Next {
			rest = append(rest, s)
		}
	}
	return rest
}
