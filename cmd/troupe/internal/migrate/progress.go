package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/gateway/tools/task"
	"troupe/partitions/id"
)

// commitsPerRequest is the number of offsets that fit in one commit, even with the longest metadata.
const commitsPerRequest = 256

func (r *runner) pollOffsets(ctx context.Context, topics []Topic) map[TopicPartition]Offsets {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	return r.Source.Offsets(ctx, topics)
}

// followOffsets reads the bounds of the source's partitions, follows their log starts, and stores the
// progress. It ends the run if that cannot continue.
func (r *runner) followOffsets(ctx context.Context) error {
	var topics []*mirrorTopic
	var sources []Topic
	r.mu.Lock()
	for _, t := range r.topics {
		if !t.missing {
			topics, sources = append(topics, t), append(sources, t.source)
		}
	}
	r.mu.Unlock()
	offsets, now := r.pollOffsets(ctx, sources), time.Now()
	var sourceErr error
	r.mu.Lock()
	for _, t := range topics {
		for _, p := range t.partitions {
			o, listed := offsets[p.name]
			if listed && o.Err == nil {
				p.observeLocked(o, now)
			} else if listed && t.copying() {
				sourceErr = fmt.Errorf("%v: %w", p.name, o.Err)
			}
		}
	}
	r.mu.Unlock()
	// Ending the run cancels its requests. It therefore ends only for what it has stored, or a divergence
	// that was found meanwhile would be forgotten, and a cut-over allowed.
	stuck := r.status().stuck()
	storeErr := r.storeProgress(ctx, r.partitionsToReport(now))
	err := cmp.Or(storeErr, r.followLogStarts(ctx, topics, offsets), sourceErr)
	if stuck && storeErr == nil {
		r.cancel(errStuck)
	}
	return err
}

// partitionsToReport returns the partitions that have diverged, or whose offsets were read at the given time.
func (r *runner) partitionsToReport(read time.Time) (partitions []*partition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range r.topics {
		for _, p := range t.partitions {
			if !t.missing && t.cutover == nil && (p.progress.Diverged || p.tracked && p.sourceSeen.Equal(read)) {
				partitions = append(partitions, p)
			}
		}
	}
	return partitions
}

// observeLocked takes in the source's offsets.
func (p *partition) observeLocked(o Offsets, now time.Time) {
	p.sourceSeen, p.progress.SourceEnd = now, id.Offset(o.End)
	p.progress.Start = min(id.Offset(o.Start), p.progress.Copied)
	p.progress.Blocked = o.Stable < o.End && p.progress.Copied == id.Offset(o.Stable)
	if p.progress.Oldest = 0; p.stream != nil {
		p.progress.Oldest = p.stream.oldest(p.lastCopied)
		if !p.progress.Diverged && p.progress.Copied >= id.Offset(o.Stable) {
			p.progress.Error = ""
		}
	}
}

// followLogStarts deletes the records that the source has deleted, but never beyond the copied end.
func (r *runner) followLogStarts(ctx context.Context, topics []*mirrorTopic, offsets map[TopicPartition]Offsets) error {
	moved := map[string]*mirrorTopic{}
	starts := map[string]map[int32]id.Offset{}
	r.mu.Lock()
	for _, t := range topics {
		for _, p := range t.partitions {
			o, name := offsets[p.name], p.name.Topic
			start := min(id.Offset(o.Start), p.progress.Copied)
			if !t.copying() || !p.resumed || o.Err != nil || start <= p.logStart {
				continue
			}
			if moved[name] == nil {
				moved[name], starts[name] = t, map[int32]id.Offset{}
			}
			starts[name][p.name.Partition] = start
		}
	}
	r.mu.Unlock()
	if len(moved) == 0 {
		return nil
	}
	// Offsets are listed and deleted by name, so check that the names still mean the same topics.
	cluster, err := r.Source.Describe(ctx, r.Selection)
	if err != nil {
		return err
	}
	targets, err := r.targetTopics(ctx)
	if err != nil {
		return err
	}
	return task.All(cluster.Topics, maxTopicChanges, func(source Topic) error {
		t, target := moved[source.Name], targets[source.Name]
		if t == nil || target.TopicID != t.targetID || target.Backup != source.Origin ||
			target.Phase != protocol.RestoreLoading {
			return nil
		}
		if err := r.Target.RestoreLogStarts(ctx, source.Name, starts[source.Name]); err != nil {
			return err
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		for number, start := range starts[source.Name] {
			t.partitions[number].logStart = start
		}
		return nil
	})
}

// recordGap stores that offsets were deleted in the source before they were copied.
func (r *runner) recordGap(ctx context.Context, p *partition, first, next id.Offset) error {
	p.update(func() {
		p.progress.Gaps = mergeGaps(p.progress.Gaps, []mirror.Gap{{First: first, Next: next}})
		p.progress.SourceEnd = max(p.progress.SourceEnd, next)
	})
	r.warnings.once("%s", gapText(p.name, mirror.Gap{First: first, Next: next}))
	return r.storeProgress(ctx, []*partition{p})
}

func gapText(name TopicPartition, gap mirror.Gap) string {
	return fmt.Sprintf("%v: offsets %d to %d were deleted in the source before they were copied", name, gap.First,
		gap.Next-1)
}

// stopDiverged stops a topic for good.
func (r *runner) stopDiverged(p *partition, cause *divergedError) {
	text := divergedText(p.name, cause)
	p.update(func() { p.topic.diverged, p.progress.Diverged, p.progress.Error = true, true, text })
	p.topic.stop()
	r.warnings.once("%v: %s", p.name, text)
	if err := r.storeProgress(r.ctx, []*partition{p}); err != nil && r.ctx.Err() == nil {
		r.warnings.retrying("store the progress", err)
	}
}

// storeProgress commits the progress of partitions. It keeps the losses that another run has stored.
func (r *runner) storeProgress(ctx context.Context, partitions []*partition) error {
	if len(partitions) == 0 {
		return nil
	}
	r.progressMu.Lock()
	defer r.progressMu.Unlock()
	stored, err := r.Target.GroupOffsetsNoWait(ctx, mirror.ProgressGroup)
	if err != nil {
		return err
	}
	commits := make([]client.OffsetCommit, 0, len(partitions))
	r.mu.Lock()
	stored = slices.DeleteFunc(stored, func(o protocol.GroupOffset) bool {
		return r.topics[o.Topic] == nil || r.topics[o.Topic].targetID != o.TopicID
	})
	others := mirror.Decode(stored)
	for _, p := range partitions {
		if r.topics[p.name.Topic] != p.topic {
			continue
		}
		other := others[p.name.Topic][p.name.Partition]
		p.progress.Gaps = mergeGaps(p.progress.Gaps, other.Gaps)
		p.progress.Skipped = mergeGaps(p.progress.Skipped, other.Skipped)
		if other.Diverged && !p.progress.Diverged {
			p.topic.diverged, p.progress.Diverged, p.progress.Error = true, true, other.Error
			p.topic.stop()
		}
		progress := p.progress
		progress.Copied = max(progress.Copied, other.Copied)
		progress.Source = r.Source.address()
		commits = append(commits, progress.Commit(p.name.Topic, p.topic.targetID, p.name.Partition))
	}
	r.mu.Unlock()
	return r.commit(ctx, mirror.ProgressGroup, commits)
}

// mergeGaps returns the union of two lists of gaps.
func mergeGaps(a, b []mirror.Gap) []mirror.Gap {
	var merged mirror.Progress
	for _, gap := range slices.SortedFunc(slices.Values(slices.Concat(a, b)), func(a, b mirror.Gap) int {
		return cmp.Compare(a.First, b.First)
	}) {
		merged.AddGap(gap.First, gap.Next)
	}
	return merged.Gaps
}

// commit stores offsets of a group in the target. It tries all of them, and returns the first error.
func (m *Migration) commit(ctx context.Context, group string, commits []client.OffsetCommit) (first error) {
	for some := range slices.Chunk(commits, commitsPerRequest) {
		results, err := m.Target.CommitGroupOffsets(ctx, group, some)
		if err != nil {
			return err
		}
		for _, o := range results {
			if o.Err != nil && first == nil {
				first = fmt.Errorf("commit the offset of group %q for %s/%d: %w", group, o.Topic, o.Partition, o.Err)
			}
		}
	}
	return first
}
