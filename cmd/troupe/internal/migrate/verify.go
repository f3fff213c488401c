package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/cmd/troupe/internal/migrate/compare"
	"troupe/cmd/troupe/internal/schemacopy"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/gateway/tools/task"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// verifyParallel is the number of partitions that are compared at a time.
const verifyParallel = 4

// VerifyOptions configure [Migration.Verify].
type VerifyOptions struct {
	// Tail, if positive, limits the comparison to the last offsets of partitions that are not compacted.
	Tail int64
	// Progress is called concurrently with the records and bytes that were read from the source. It may
	// be nil.
	Progress func(records, bytes int64)
	Interval time.Duration // as in RunOptions
}

// Verification is the result of comparing the source with the target.
type Verification struct {
	Partitions []*VerifiedPartition `json:"partitions"`
	// Problems describes every difference, with its partition and offsets.
	Problems []string `json:"problems"`
	// Warnings describes the differences that are not problems.
	Warnings []string `json:"warnings,omitempty"`
	// Schemas is set by the command if it also copies a schema registry.
	Schemas *schemacopy.Report `json:"schemas,omitempty"`
}

// VerifiedPartition is the result for one partition. The offsets from From to below To were compared.
type VerifiedPartition struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	From      id.Offset `json:"from_offset"`
	To        id.Offset `json:"to_offset"`
	// Lag is the number of the source's offsets that were not copied yet.
	Lag int64 `json:"lag"`
	compare.Result

	comparison compare.Comparison
}

// Err returns a *LossError if there are problems.
func (v *Verification) Err() error {
	if len(v.Problems) == 0 {
		return nil
	}
	return &LossError{Problems: v.Problems}
}

func (v *Verification) problemf(format string, values ...any) {
	v.Problems = append(v.Problems, fmt.Sprintf(format, values...))
}

// Verify compares the records of the selected topics, as far as they are copied, and then the other
// state. It returns an error only if it cannot compare them.
func (m *Migration) Verify(ctx context.Context, o VerifyOptions) (*Verification, error) {
	cluster, err := m.Describe(ctx)
	if err != nil {
		return nil, err
	}
	v, err := m.verify(ctx, cluster.Topics, o)
	if err != nil {
		return nil, err
	}
	progress, err := mirror.Read(ctx, m.Target)
	if err != nil {
		return nil, err
	}
	targets, err := m.targetTopics(ctx)
	if err != nil {
		return nil, err
	}
	for _, p := range v.Partitions {
		if targets[p.Topic].Phase != protocol.RestoreLoading {
			continue // the cut-over has accepted the gaps
		}
		stored := progress[p.Topic][p.Partition]
		if stored.Error != "" {
			v.problemf("%s/%d: %s", p.Topic, p.Partition, stored.Error)
		}
		for _, gap := range stored.OpenGaps() {
			v.problemf("%s/%d: offsets %d to %d: deleted in the source before they were copied",
				p.Topic, p.Partition, gap.First, gap.Next-1)
		}
	}
	return v, m.verifyState(ctx, v, cmp.Or(o.Interval, defaultInterval))
}

// verifyRounds is the number of intervals that a run gets to copy a change.
const verifyRounds = 5

// verifyState compares groups, queues, schemas and access. Clients may be running, so a pending change
// counts only if it stays the same for several rounds.
func (m *Migration) verifyState(ctx context.Context, v *Verification, interval time.Duration) error {
	var lasting []string
	for round := 0; ; round++ {
		o, err := carryAll(ctx, m.carriers(m.groupsOnce(false, false)), true, interval)
		if err != nil {
			return err
		}
		lasting = slices.DeleteFunc(o.Pending, func(line string) bool {
			_, found := slices.BinarySearch(lasting, line)
			return round > 0 && !found
		})
		if len(lasting) == 0 || round == verifyRounds {
			v.Problems = append(v.Problems, slices.Concat(o.Losses, o.Denials, lasting)...)
			v.Warnings = append(v.Warnings, o.Notes...)
			return nil
		}
		if err := task.Sleep(ctx, interval); err != nil {
			return err
		}
	}
}

func (m *Migration) verify(ctx context.Context, topics []Topic, o VerifyOptions) (*Verification, error) {
	targets, err := m.targetTopics(ctx)
	if err != nil {
		return nil, err
	}
	commits, err := m.Target.GroupOffsetsNoWait(ctx, mirror.CutoverGroup)
	if err != nil {
		return nil, err
	}
	r := verifier{Migration: m, VerifyOptions: o, cutovers: map[TopicPartition]id.Offset{}}
	r.result = &Verification{Partitions: []*VerifiedPartition{}, Problems: []string{}}
	if r.stored, err = mirror.Read(ctx, m.Target); err != nil {
		return nil, err
	}
	for _, c := range commits {
		if c.Err == nil && c.Offset >= 0 && targets[c.Topic].Phase != protocol.RestoreLoading {
			r.cutovers[TopicPartition{c.Topic, c.Partition}] = c.Offset
		}
	}
	for _, t := range topics {
		if err := r.addTopic(ctx, t, targets[t.Name]); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	err = task.All(r.result.Partitions, verifyParallel, func(p *VerifiedPartition) (err error) {
		if p.Result, err = p.comparison.Run(ctx); err != nil {
			cancel(fmt.Errorf("verify %s/%d: %w", p.Topic, p.Partition, err))
		}
		p.comparison = compare.Comparison{} // releases the decompressors' buffers
		return err
	})
	if err != nil {
		return nil, context.Cause(ctx)
	}
	for _, p := range r.result.Partitions {
		unlisted := p.Different
		for _, d := range p.Differences {
			r.result.problemf("%s/%d: %v", p.Topic, p.Partition, d)
			unlisted -= d.Records
		}
		if unlisted > 0 {
			r.result.problemf("%s/%d: %d more records differ", p.Topic, p.Partition, unlisted)
		}
	}
	return r.result, nil
}

// verifier chooses the offsets to compare, and checks the bounds of the logs.
type verifier struct {
	*Migration
	VerifyOptions
	cutovers map[TopicPartition]id.Offset // the end offsets of the topics that are cut over
	result   *Verification
	stored   map[string]map[int32]mirror.Progress
}

func (r *verifier) addTopic(ctx context.Context, t Topic, target client.ExportedTopic) error {
	switch {
	case t.Err != nil:
		return sourceError("describe topic "+t.Name, t.Err)
	case target.Topic == "":
		r.result.problemf("%s: the topic does not exist in the target; copy it with `troupe migrate run`, or leave "+
			"it out with --exclude-topic", t.Name)
		return nil
	case target.Backup != t.Origin:
		r.result.problemf("%s: the target's topic is not a copy of this topic of the source", t.Name)
		return nil
	case int(target.Partitions) < len(t.Partitions):
		r.result.problemf("%s: the source has %d partitions, but the target has %d", t.Name, len(t.Partitions),
			target.Partitions)
	}
	// The target follows the source, so its bounds must be read first.
	copies, err := r.Target.ListOffsets(ctx, t.Name, client.FromEnd())
	if err != nil {
		return err
	}
	originals := r.sourceOffsets(ctx, t)
	for _, copied := range copies[:min(len(copies), len(t.Partitions))] {
		original := originals[TopicPartition{t.Name, copied.Partition}]
		if original.Err != nil {
			return fmt.Errorf("verify %s/%d: %w", t.Name, copied.Partition, original.Err)
		}
		p := r.chooseOffsets(target, original, copied)
		compacted := strings.Contains(effectiveSettings(target)[catalog.CleanupPolicy], "compact")
		if r.Tail > 0 && !compacted {
			p.From = max(p.From, p.To-id.Offset(r.Tail))
		}
		source := &verifiedSource{r.Source, t, p.Partition, t.Partitions[p.Partition].Leader, newDecompressor()}
		stored := r.stored[t.Name][p.Partition]
		for _, gap := range stored.OpenSkips() {
			r.result.Warnings = append(r.result.Warnings, skipText(TopicPartition{t.Name, p.Partition}, gap))
		}
		p.comparison = compare.Comparison{
			Source: withoutSkipped(r.counted(source.read), stored), From: p.From, To: p.To, Compacted: compacted,
			Target: withoutSkipped((&verifiedTarget{target: r.Target, topic: target, partition: p.Partition}).read, stored),
		}
		r.result.Partitions = append(r.result.Partitions, p)
	}
	return nil
}

// sourceOffsets lists a topic's offsets. Like the reads, it waits for a change of leader to end.
func (r *verifier) sourceOffsets(ctx context.Context, t Topic) map[TopicPartition]Offsets {
	for deadline := time.Now().Add(verifyTimeout); ; {
		all, again := r.Source.Offsets(ctx, []Topic{t}), false
		for _, o := range all {
			again = again || kerr.IsRetriable(o.Err)
		}
		if !again || time.Now().After(deadline) || task.Sleep(ctx, 100*time.Millisecond) != nil {
			return all
		}
	}
}

func (r *verifier) chooseOffsets(target client.ExportedTopic, original Offsets,
	copied protocol.ListedOffset) *VerifiedPartition {
	name := TopicPartition{target.Topic, copied.Partition}
	start, end := id.Offset(original.Start), id.Offset(original.End)
	p := &VerifiedPartition{Topic: name.Topic, Partition: name.Partition, To: copied.HighWatermark}
	if target.Phase == protocol.RestoreLoading {
		p.Lag = max(0, int64(end-p.To))
		if copied.LogStart > start {
			r.result.problemf("%v: offsets %d to %d: deleted in the target, but not in the source", name, start,
				copied.LogStart-1)
		} else if start > p.To && p.To > 0 && !isRepartitionTopic(target) {
			r.result.problemf("%v: offsets %d to %d: deleted in the source before they were copied", name, p.To, start-1)
		}
	} else if cutover, known := r.cutovers[name]; !known {
		p.To = min(p.To, end) // the commit has expired since the topic was confirmed
	} else if p.To = cutover; end > cutover {
		r.result.problemf("%v: offsets %d to %d: written to the source after the cut-over", name, cutover, end-1)
	}
	if p.To > end {
		r.result.problemf("%v: offsets %d to %d: copied to the target, but the source no longer reaches them", name,
			end, p.To-1)
	}
	p.To = min(p.To, id.Offset(original.Stable))
	p.From = min(max(start, copied.LogStart), p.To)
	return p
}

// counted reports the reads of a log as progress.
func (r *verifier) counted(log compare.Log) compare.Log {
	if r.Progress == nil {
		return log
	}
	return func(ctx context.Context, offset id.Offset) (compare.Chunk, error) {
		chunk, err := log(ctx, offset)
		size := 0
		for _, record := range chunk.Records {
			size += len(record.Key) + len(record.Value)
		}
		r.Progress(int64(len(chunk.Records)), int64(size))
		return chunk, err
	}
}
