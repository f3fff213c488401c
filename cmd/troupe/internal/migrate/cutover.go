package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/task"
	"troupe/partitions/id"
)

// verifiedTail is the number of offsets at the end of each partition that a cut-over compares. Compacted
// topics are compared whole: a tombstone may have expired in the source before it was copied.
const verifiedTail = 1000

// CutoverOptions configure [Migration.Cutover].
type CutoverOptions struct {
	Fence                bool // deny writes in the source; otherwise the producers must have been stopped
	AcceptGaps           bool // proceed without records that the source has deleted, or that the target rejects
	AcceptDroppedDenials bool // proceed although the target lacks deny ACLs or revocations
	// Quiet is how long the source's end offsets must stay the same.
	Quiet time.Duration
	// Timeout limits the wait for that, and for the copy.
	Timeout  time.Duration
	Rate     int64         // as in RunOptions
	Interval time.Duration // as in RunOptions
	// Step announces what the cut-over does or waits for. It may be nil.
	Step func(message string)
}

// CutoverTopic is a topic that accepts writes in the target.
type CutoverTopic struct {
	Topic string `json:"topic"`
	// Already reports that an earlier command has cut it over.
	Already bool        `json:"already"`
	Ends    []id.Offset `json:"end_offsets"` // by partition, at the time of the cut-over
}

// mirrorsToCutOver returns the selected mirrors. It fails if the selection names another topic.
func (m *Migration) mirrorsToCutOver(ctx context.Context) ([]client.ExportedTopic, error) {
	targets, err := m.targetTopics(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range m.Selection.Topics {
		if m.Selection.Includes(name) && !targets[name].Mirror {
			return nil, errNotMirrored(name)
		}
	}
	mirrors := m.selectedMirrors(targets)
	if len(mirrors) == 0 {
		return nil, errors.New("no selected topic has a mirror in the target; start with `troupe migrate run`")
	}
	return mirrors, nil
}

func errNotMirrored(topic string) error {
	return fmt.Errorf("topic %q has no mirror in the target; copy it with `troupe migrate run`, or leave it out", topic)
}

// Cutover makes the selected mirrors writable, once they equal the source. It copies the remaining
// records itself, so it works with or without a run. It opens no topic until all have passed the checks,
// and can be repeated after any failure. With an error, it still returns the topics that are cut over.
func (m *Migration) Cutover(ctx context.Context, o CutoverOptions) ([]CutoverTopic, error) {
	if o.Step == nil {
		o.Step = func(string) {}
	}
	o.Interval = cmp.Or(o.Interval, defaultInterval)
	cluster, err := m.Describe(ctx)
	if err != nil {
		return nil, err
	}
	status, err := m.Status(ctx)
	if err != nil {
		return nil, err
	}
	pending := m.withTopics()
	var done []CutoverTopic
	var late []string
	for _, t := range status.Topics {
		switch t.State {
		case StatePending:
			return nil, errNotMirrored(t.Topic)
		case StateDeleted:
			m.warnf("topic %s does not exist in the source, so it is not cut over; see --without-source", t.Topic)
		case StateCutOver:
			done, late = append(done, t.cutoverTopic(true)), append(late, t.problems(false)...)
		default:
			pending.Selection.Topics = append(pending.Selection.Topics, t.Topic)
		}
	}
	if len(cluster.Topics)+len(cluster.Retired) == 0 {
		return nil, errors.New("the source has no selected topic")
	} else if len(pending.Selection.Topics) == 0 {
		return done, lossError(late)
	}
	if err := checkLosses(status, o.AcceptGaps); err != nil {
		return done, err
	}
	if err := pending.prepare(ctx, o); err != nil {
		return done, err
	}
	if err := pending.fenceAll(ctx, o); err != nil {
		return done, err
	}
	opened, err := pending.cutOver(ctx, o)
	if o.Fence && len(opened) < len(pending.Selection.Topics) && err != nil {
		m.warnf("writes are still denied in the source; run the command again, or remove the fence with --abort")
	}
	return append(done, opened...), cmp.Or(err, lossError(late))
}

func (t *TopicStatus) cutoverTopic(already bool) CutoverTopic {
	c := CutoverTopic{Topic: t.Topic, Already: already}
	for _, p := range t.Partitions {
		c.Ends = append(c.Ends, p.Copied)
	}
	return c
}

// checkLosses returns a *LossError for the problems that prevent a cut-over.
func checkLosses(status *Status, acceptGaps bool) error {
	var problems, withoutGaps []string
	for _, t := range status.Topics {
		if t.State != StateCutOver && t.State != StateDeleted {
			problems = append(problems, t.problems(!acceptGaps)...)
			if !acceptGaps {
				problems = append(problems, t.skips()...)
			}
			withoutGaps = append(withoutGaps, t.problems(false)...)
		}
	}
	if len(problems) > 0 && len(withoutGaps) == 0 {
		return fmt.Errorf("%w\nTo cut over without these records, pass --accept-gaps", lossError(problems))
	}
	return lossError(problems)
}

// cutOver cuts over the topics in m.Selection, all of which are mirrors.
func (m *Migration) cutOver(ctx context.Context, o CutoverOptions) ([]CutoverTopic, error) {
	r, err := m.start(ctx, RunOptions{Rate: o.Rate, Interval: o.Interval, SkipRejected: o.AcceptGaps})
	if err != nil {
		return nil, err
	}
	ends, err := r.awaitQuiet(ctx, o)
	r.stop()
	if err != nil {
		return nil, err
	}
	o.Step("comparing records")
	cluster, err := m.Describe(ctx)
	if err != nil {
		return nil, err
	}
	verified, err := m.verify(ctx, cluster.Topics, VerifyOptions{Tail: verifiedTail})
	if err != nil {
		return nil, err
	} else if err := verified.Err(); err != nil {
		return nil, fmt.Errorf("%w\nTo copy a topic again, run `troupe migrate run --recopy TOPIC`", err)
	}
	o.Step("copying group offsets, settings and ACLs")
	err = r.finish(ctx, []Task{{Name: "copy settings", Do: r.copySettings}, {Name: "copy quotas", Do: r.copyQuotas}})
	if err = cmp.Or(err, checkLosses(r.status(), o.AcceptGaps)); err != nil {
		return nil, err
	}
	left, err := m.carryForCutover(ctx, o, true)
	if err != nil {
		return nil, err
	}
	o.list(left, verified.Warnings...)
	// The steps above can take long.
	if now, waitingFor := r.sourceEnds(ctx); waitingFor != "" || !maps.Equal(now, ends) {
		return nil, fmt.Errorf("the source has changed during the cut-over (%s); run the command again",
			cmp.Or(waitingFor, movedText(ends, now)))
	}
	if err := m.cutOverRegistry(ctx, left, o); err != nil {
		return nil, err
	}
	opened, err := m.open(ctx, ends, nil)
	if err != nil {
		return opened, err
	}
	status, err := m.Status(ctx)
	if err != nil {
		return opened, fmt.Errorf("the topics are cut over, but the last check for writes to the source failed: %w", err)
	}
	return opened, status.Err()
}

func (m *Migration) fenceAll(ctx context.Context, o CutoverOptions) error {
	if !o.Fence {
		return nil
	}
	o.Step("denying writes in the source")
	mirrors, err := m.mirrorsToCutOver(ctx)
	if err != nil {
		return err
	}
	cutovers, err := m.readCutovers(ctx)
	if err != nil {
		return err
	}
	return task.All(mirrors, maxTopicChanges, func(t client.ExportedTopic) error {
		return m.fence(ctx, t, cutovers[t.Topic] != nil && cutovers[t.Topic].fenced)
	})
}

// awaitQuiet waits until the target has all of the source's offsets, no transaction is open, and nothing
// has been written for o.Quiet. It returns the end offsets.
func (r *runner) awaitQuiet(ctx context.Context, o CutoverOptions) (map[TopicPartition]id.Offset, error) {
	o.Step(fmt.Sprintf("waiting until all records are copied and the source has had no writes for %v", o.Quiet))
	deadline := time.Now().Add(o.Timeout)
	var last map[TopicPartition]id.Offset
	var since, announced time.Time
	var lastWrite string
	for {
		began := time.Now()
		ends, waitingFor := r.sourceEnds(ctx)
		if !maps.Equal(ends, last) {
			if moved := movedText(last, ends); moved != "" {
				lastWrite = moved + "; stop its producers (super users bypass the fence)"
				waitingFor = cmp.Or(waitingFor, lastWrite)
			}
			last, since = ends, time.Now()
		}
		status := r.status()
		if err := cmp.Or(checkLosses(status, o.AcceptGaps), ctx.Err()); err != nil {
			return nil, err
		}
		if waitingFor == "" && began.Sub(since) >= o.Quiet {
			return ends, nil
		}
		expired := time.Now().After(deadline)
		if expired || waitingFor != "" && time.Since(announced) > pollTimeout {
			waitingFor = cmp.Or(waitingFor, lastWrite, "the quiet period has not passed")
			r.Source.nameTransactions(ctx, status)
			if waitingFor += blockedText(status); expired {
				return nil, fmt.Errorf("not ready for the cut-over after %v: %s", o.Timeout, waitingFor)
			}
			announced = time.Now()
			o.Step(waitingFor)
		}
		if err := task.Sleep(ctx, r.interval/4); err != nil {
			return nil, err
		}
	}
}

// sourceEnds returns the end offsets of the source. waitingFor is empty if the target has all of them and
// no transaction is open, and otherwise describes a partition that is not ready.
func (r *runner) sourceEnds(ctx context.Context) (ends map[TopicPartition]id.Offset, waitingFor string) {
	cluster, err := r.Describe(ctx)
	if err != nil {
		return nil, err.Error()
	}
	ends = map[TopicPartition]id.Offset{}
	offsets := r.pollOffsets(ctx, cluster.Topics)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, source := range cluster.Topics {
		t := r.topics[source.Name]
		if t == nil || t.source.Origin != source.Origin || len(t.partitions) != len(source.Partitions) {
			waitingFor = fmt.Sprintf("the mirror of topic %s lacks partitions, or the topic was recreated", source.Name)
			continue
		}
		for _, p := range t.partitions {
			o := offsets[p.name]
			if o.Err != nil {
				waitingFor = fmt.Sprintf("%v: %v", p.name, o.Err)
				continue
			}
			switch ends[p.name] = id.Offset(o.End); {
			case t.cutover != nil: // by another command
			case o.Stable < o.End:
				waitingFor = fmt.Sprintf("%v has an open transaction at offset %d", p.name, o.Stable)
			case !p.resumed:
				waitingFor = cmp.Or(waitingFor, fmt.Sprintf("%v has not been compared with the source yet", p.name))
			case p.progress.Copied != id.Offset(o.End):
				waitingFor = cmp.Or(waitingFor, fmt.Sprintf("%v is copied up to offset %d of %d", p.name,
					p.progress.Copied, o.End))
			}
		}
	}
	return ends, waitingFor
}

// movedText describes a partition whose end offset has changed, or returns "".
func movedText(before, after map[TopicPartition]id.Offset) string {
	for name, end := range after {
		if earlier, known := before[name]; known && earlier != end {
			return fmt.Sprintf("%v is still being written, at offsets %d to %d", name, earlier, end-1)
		}
	}
	return ""
}

func blockedText(status *Status) string {
	for _, t := range status.Topics {
		if i := slices.IndexFunc(t.Partitions, func(p PartitionStatus) bool { return p.Transaction != "" }); i >= 0 {
			return fmt.Sprintf(" (%s/%d waits for %s)", t.Topic, i, t.Partitions[i].Transaction)
		}
	}
	return ""
}

// open stores the end offsets of the selected mirrors, and then makes them writable. In between, it
// calls prepare for each, unless that is nil.
func (m *Migration) open(ctx context.Context, ends map[TopicPartition]id.Offset,
	prepare func(client.ExportedTopic) error) ([]CutoverTopic, error) {
	mirrors, err := m.mirrorsToCutOver(ctx)
	if err != nil {
		return nil, err
	}
	cutovers, err := m.readCutovers(ctx)
	if err != nil {
		return nil, err
	}
	mirrors = slices.DeleteFunc(mirrors, func(t client.ExportedTopic) bool { return t.Phase != protocol.RestoreLoading })
	err = task.All(mirrors, maxTopicChanges, func(t client.ExportedTopic) error {
		err := m.storeCutover(ctx, t, ends, cutovers[t.Topic] != nil && cutovers[t.Topic].fenced)
		if err == nil && prepare != nil {
			err = prepare(t)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	var opened []CutoverTopic
	for _, t := range mirrors {
		if err := m.Target.AdvanceRestore(ctx, t.Topic, t.TopicID, protocol.RestoreLoaded); err != nil {
			return opened, err
		}
		c := CutoverTopic{Topic: t.Topic}
		for i := range t.Partitions {
			c.Ends = append(c.Ends, ends[TopicPartition{t.Topic, i}])
		}
		opened = append(opened, c)
	}
	return opened, nil
}
