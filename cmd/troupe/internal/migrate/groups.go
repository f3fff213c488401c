package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/gateway/tools/task"
	"troupe/partitions/id"
)

const (
	// maxGroupCopies limits the groups that are read and committed in the target at a time.
	maxGroupCopies = 128
	// Unchanged groups are copied again after groupRecheckInterval, so that their offsets do not expire.
	groupRecheckInterval = time.Hour
)

// groupCopier copies the committed offsets of consumer groups.
type groupCopier struct {
	*Migration
	starts    groupStarts
	warnings  *warner
	ends      func() map[TopicPartition]copiedEnd // the partitions to copy
	final     bool                                // a cut-over follows, so groups that still run are reported
	stable    bool                                // an offset in an open transaction is an error
	dryRun    bool
	rechecked time.Time

	stateMu sync.Mutex
	reset   map[string]bool // groups whose offsets may still be lowered
	// done has what was last copied for each group. A group whose offsets are the same is skipped.
	done map[string][]groupCommit
}

// groupCommit is an offset of the source. After a cut-over, it is limited to what was copied.
type groupCommit struct {
	committed
	topicID id.TopicID
}

// copiedEnd describes a partition's copy at the start of a round.
type copiedEnd struct {
	topicID id.TopicID
	end     id.Offset // only after the cut-over
	known   bool
	cutOver bool
}

func newGroupCopier(m *Migration, w *warner, ends func() map[TopicPartition]copiedEnd, reset []string) *groupCopier {
	g := &groupCopier{
		Migration: m, warnings: w, ends: ends, rechecked: time.Now(), reset: map[string]bool{}, done: map[string][]groupCommit{},
	}
	for _, name := range reset {
		g.reset[name] = true
	}
	return g
}

// count returns the number of groups whose offsets have been copied.
func (g *groupCopier) count() int {
	g.stateMu.Lock()
	defer g.stateMu.Unlock()
	return len(g.done)
}

// groupsOnce returns a carrier for the groups' offsets in the live mirrors, which needs no run.
func (m *Migration) groupsOnce(final, stable bool) carrier {
	return carrier{name: "group offsets", carry: func(ctx context.Context, dryRun bool) (o mirror.Omissions, err error) {
		mirrors, err := m.liveMirrors(ctx)
		if err != nil || len(mirrors) == 0 {
			return o, err
		}
		ends := map[TopicPartition]copiedEnd{}
		for _, t := range mirrors {
			for i := range t.Partitions {
				ends[TopicPartition{t.Topic, i}] = copiedEnd{topicID: t.TopicID, known: true}
			}
		}
		g := newGroupCopier(m, &warner{warnf: m.warnf}, func() map[TopicPartition]copiedEnd { return ends }, nil)
		g.final, g.stable = final, stable
		return g.carry(ctx, dryRun)
	}}
}

// atLevel reports whether the target has reached a feature level.
func (m *Migration) atLevel(ctx context.Context, level id.Level) (bool, error) {
	cluster, err := m.Target.DescribeCluster(ctx)
	return err == nil && cluster.Level >= int64(level), err
}

// carry runs one round. A failure for some groups does not hold up the others.
func (g *groupCopier) carry(ctx context.Context, dryRun bool) (sum mirror.Omissions, err error) {
	g.dryRun = dryRun
	groups, err := g.selectedGroups(ctx, false)
	var hidden []string
	g.forget(groups, err == nil)
	g.readStarts(ctx, groups)
	var copies sync.WaitGroup
	errs := make([]error, (len(groups)+groupsPerFetch-1)/groupsPerFetch)
	for i := range errs {
		// The next offsets are fetched while the previous ones are committed.
		some := groups[i*groupsPerFetch : min((i+1)*groupsPerFetch, len(groups))]
		fetching, cancel := context.WithTimeout(ctx, pollTimeout)
		offsets, denied, fetchErr := g.Source.groupOffsets(fetching, some, g.Selection.Includes, g.stable)
		cancel()
		for name, commits := range offsets {
			offsets[name] = g.starts.addTo(commits, name)
		}
		hidden = append(hidden, denied...)
		copies.Wait()
		ends := g.ends()
		copies.Go(func() {
			some := slices.DeleteFunc(slices.Clone(some), func(s sourceGroup) bool { return len(offsets[s.name]) == 0 })
			errs[i] = cmp.Or(fetchErr, task.All(some, maxGroupCopies, func(group sourceGroup) error {
				o, err := g.copyGroup(ctx, group, offsets[group.name], ends)
				g.stateMu.Lock()
				defer g.stateMu.Unlock()
				sum.Losses, sum.Notes = append(sum.Losses, o.Losses...), append(sum.Notes, o.Notes...)
				sum.Pending = append(sum.Pending, o.Pending...)
				return err
			}))
		})
	}
	copies.Wait()
	if len(hidden) > 0 {
		sum.Notes = append(sum.Notes, hiddenText(hidden))
	}
	return sum, cmp.Or(err, cmp.Or(errs...), g.reportActive(ctx, groups))
}

// forget drops the groups that no longer exist, and all groups when it is time to check them again.
func (g *groupCopier) forget(groups []sourceGroup, complete bool) {
	g.stateMu.Lock()
	defer g.stateMu.Unlock()
	if time.Since(g.rechecked) > groupRecheckInterval {
		g.rechecked = time.Now()
		clear(g.done)
	}
	for name := range g.done {
		_, exists := slices.BinarySearchFunc(groups, name, func(s sourceGroup, name string) int {
			return cmp.Compare(s.name, name)
		})
		if complete && !exists {
			delete(g.done, name)
		}
	}
}

func (r *runner) copiedEnds() map[TopicPartition]copiedEnd {
	r.mu.Lock()
	defer r.mu.Unlock()
	ends := map[TopicPartition]copiedEnd{}
	for _, t := range r.topics {
		for _, p := range t.partitions {
			switch {
			case t.cutover != nil:
				if end, known := t.cutover.ends[p.name.Partition]; known {
					ends[p.name] = copiedEnd{t.targetID, end, true, true}
				}
			case t.copying(): // the offsets of a diverged topic may mean other records
				ends[p.name] = copiedEnd{topicID: t.targetID, known: p.resumed}
			}
		}
	}
	return ends
}

func (g *groupCopier) copyGroup(ctx context.Context, group sourceGroup, offsets []committed,
	ends map[TopicPartition]copiedEnd) (left mirror.Omissions, err error) {
	wanted, complete := make([]groupCommit, 0, len(offsets)), true
	for _, o := range offsets {
		switch e, mirrored := ends[o.partition]; {
		case !e.known:
			complete = complete && !mirrored
		case o.offset > e.end && e.cutOver: // the metadata belongs to the later offset
			wanted = append(wanted, groupCommit{committed{partition: o.partition, offset: e.end}, e.topicID})
		default:
			wanted = append(wanted, groupCommit{o, e.topicID})
		}
	}
	g.stateMu.Lock()
	done, reset := g.done[group.name], g.reset[group.name]
	g.stateMu.Unlock()
	if len(wanted) == 0 || !reset && slices.Equal(wanted, done) {
		return left, nil
	}
	if g.stable && group.active() {
		g.warnings.once("group %q still has members in the source; keep `troupe migrate run` going until they have "+
			"stopped, so that their last offsets are copied", group.name)
	}
	left, err = g.copyOffsets(ctx, group.name, wanted, reset)
	switch {
	case errors.Is(err, protocol.CodeStaleMember): // a rebalance; the next round tries again
		return left, errors.New(err.Error())
	case errors.Is(err, protocol.CodeGroupInUse), errors.Is(err, protocol.CodeUnknownMember),
		errors.Is(err, protocol.CodeTopicSubscribed):
		left.Losses = append(left.Losses, uncopiedGroupText(group.name, "it has members in the target; stop them"))
		return left, nil
	case isPermanent(err):
		left.Losses = append(left.Losses, uncopiedGroupText(group.name, err))
		return left, nil
	case err != nil:
		return left, err
	}
	g.stateMu.Lock()
	defer g.stateMu.Unlock()
	if g.done[group.name] = wanted; complete {
		delete(g.reset, group.name)
	}
	return left, nil
}

func uncopiedGroupText(group string, reason any) string {
	return fmt.Sprintf("the offsets of group %q cannot be copied (--exclude-group leaves it out): %v", group, reason)
}

// copyOffsets has the target decide which offsets to take. It tries all, and returns the first error.
func (g *groupCopier) copyOffsets(ctx context.Context, group string, wanted []groupCommit,
	reset bool) (o mirror.Omissions, first error) {
	for some := range slices.Chunk(wanted, commitsPerRequest) {
		req := client.CopyOffsetsRequest{Group: group, Force: reset, DryRun: g.dryRun}
		for _, c := range some {
			req.Offsets = append(req.Offsets, client.OffsetCommit{
				Topic: c.partition.Topic, TopicID: c.topicID, Partition: c.partition.Partition, Offset: c.offset,
				Metadata: c.metadata,
			})
		}
		results, err := g.Target.CopyOffsets(ctx, req)
		if err != nil {
			return o, err
		} else if len(results) != len(some) {
			return o, errNoResult
		}
		for i, result := range results {
			switch {
			case result.Offset == some[i].offset:
			case result.Own && !reset:
				if g.final || g.dryRun {
					mirror.Addf(&o.Notes, "the offsets of group %q in topic %s: it has committed others in the target, and "+
						"keeps them", group, some[i].partition.Topic)
				}
			case result.Err != nil:
				first = cmp.Or(first, error(result.Err))
			case g.dryRun: // otherwise, only a concurrent run can have stored another offset
				o.Pending = append(o.Pending, some[i].differenceText(group, result.Offset))
			}
		}
	}
	return o, first
}

func (c groupCommit) differenceText(group string, target id.Offset) string {
	text := fmt.Sprintf("group %q is at offset %d of %v in the source, but ", group, c.offset, c.partition)
	if target < 0 {
		return text + "has no offset in the target"
	}
	return text + fmt.Sprintf("at %d in the target", target)
}

// reportActive warns about groups that have members in both clusters.
func (g *groupCopier) reportActive(ctx context.Context, groups []sourceGroup) error {
	active := map[string]bool{}
	for _, group := range groups {
		if group.active() {
			active[group.name] = true
		}
	}
	if len(active) == 0 {
		return nil
	}
	listed, err := g.Target.ListGroups(ctx)
	for _, group := range listed {
		if group.Members > 0 && active[group.Group] {
			g.warnings.once("group %q has members in both clusters, so records may be processed twice", group.Group)
		}
	}
	return err
}
