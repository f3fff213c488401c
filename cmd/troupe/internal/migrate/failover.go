package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/cmd/troupe/internal/schemacopy"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/gateway/tools/task"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// failover holds the offsets of the mirrors that fail over. Each partition gets a gap from copied to next,
// because the source may have assigned those offsets, and consumers may have saved them.
type failover struct {
	copied, next map[TopicPartition]id.Offset
	seen         time.Time // when the source last reported an offset
	problems     []string
}

// Failover makes the selected mirrors writable without contacting the source, which is lost. It refuses if
// the target is known to lack records or denials, unless o accepts that. It can be repeated after any
// failure.
func (m *Migration) Failover(ctx context.Context, o CutoverOptions) (done []CutoverTopic, err error) {
	if o.Step == nil {
		o.Step = func(string) {}
	}
	if _, err := m.mirrorsToCutOver(ctx); err != nil {
		return nil, err
	}
	f, done, err := m.planFailover(ctx)
	if err != nil || len(f.copied) == 0 {
		return done, err
	}
	targets, err := m.targetTopics(ctx)
	if err != nil {
		return done, err
	}
	left, err := m.storedOmissions(ctx, targets)
	if err != nil {
		return done, err
	}
	left.Losses = append(f.problems, left.Losses...)
	openRegistry, err := m.planRegistryFailover(ctx, &left, len(m.otherMirrors(targets)) == 0)
	if err != nil {
		return done, err
	}
	if f.seen.IsZero() {
		o.list(left, "an unknown number of records: no run has reported on the source")
	} else {
		o.list(left, fmt.Sprintf("all changes since the source was last seen, at %s (%v ago)",
			f.seen.UTC().Format(time.RFC3339), max(0, time.Since(f.seen)).Round(time.Second)),
			fmt.Sprintf("changes of users, ACLs and settings in the %v before that", slowIntervals*defaultInterval))
	}
	if len(left.Losses) > 0 && !o.AcceptGaps {
		err = fmt.Errorf("%w\nTo cut over regardless, pass --accept-gaps", lossError(left.Losses))
	}
	if err := errors.Join(err, o.checkDenials(left)); err != nil {
		return done, err
	}
	if err := openRegistry(); err != nil {
		return done, err
	}
	opened, err := m.open(ctx, f.copied, func(t client.ExportedTopic) error { return f.leaveGaps(ctx, m.Target, t) })
	return append(done, opened...), err
}

// planFailover also returns the topics that are cut over already.
func (m *Migration) planFailover(ctx context.Context) (f failover, done []CutoverTopic, err error) {
	status, err := (&Migration{Target: m.Target, Selection: m.Selection}).Status(ctx)
	if err != nil {
		return f, nil, err
	}
	stored, err := mirror.Read(ctx, m.Target)
	if err != nil {
		return f, nil, err
	}
	cutovers, err := m.readCutovers(ctx)
	f.copied, f.next = map[TopicPartition]id.Offset{}, map[TopicPartition]id.Offset{}
	for _, t := range status.Topics {
		if t.State == StateCutOver {
			done = append(done, t.cutoverTopic(true))
			continue
		}
		f.problems = append(f.problems, slices.Concat(t.problems(true), t.skips())...)
		if err := f.checkDueTimes(ctx, m.Target, t.Topic); err != nil {
			return f, nil, err
		}
		for _, p := range t.Partitions {
			name, end := TopicPartition{t.Topic, p.Partition}, stored[t.Topic][p.Partition].SourceEnd
			if c := cutovers[t.Topic]; c != nil && afterGap(c.ends[p.Partition], end) == p.Copied {
				p.Copied = c.ends[p.Partition] // an interrupted failover has left the gap
			}
			if f.copied[name], f.next[name] = p.Copied, afterGap(p.Copied, end); end > p.Copied {
				mirror.Addf(&f.problems, "%v: offsets %d to %d were not copied", name, p.Copied, end-1)
			}
			if !p.Updated.IsZero() && (f.seen.IsZero() || p.Updated.Before(f.seen)) {
				f.seen = p.Updated
			}
		}
	}
	return f, done, err
}

// checkDueTimes adds a problem if a topic has records that are not due, and no queue that waits for them. Records
// are copied at once, and the settings of queues only every few seconds.
func (f *failover) checkDueTimes(ctx context.Context, target *client.Client, topic string) error {
	described, err := target.DescribeTopic(ctx, topic)
	if err != nil || described.DueTimes != string(catalog.DueTimesUnscheduled) {
		return err
	}
	const clockSkew = time.Minute
	listed, err := target.ListOffsets(ctx, topic, client.FromTime(time.Now().Add(clockSkew)))
	if slices.ContainsFunc(listed, func(l protocol.ListedOffset) bool { return l.Err == nil && l.Offset < l.HighWatermark }) {
		mirror.Addf(&f.problems, "topic %s has records with future timestamps, but no scheduled queue; if they are jobs, "+
			"schedule their queue before its workers start", topic)
	}
	return err
}

// afterGap returns the first offset after a failover. The gap is a multiple of a recovery's, so that
// counts of records leave it out. It also passes the recoveries that the source is known to have had.
func afterGap(copied, sourceEnd id.Offset) id.Offset {
	return (max(copied, sourceEnd)/id.RecoveryGap+1)*id.RecoveryGap + copied%id.RecoveryGap
}

func (f *failover) leaveGaps(ctx context.Context, target *client.Client, t client.ExportedTopic) error {
	const running = "stop `troupe migrate run` if it still copies, and run the command again"
	var requests []*client.RestoreRecordsRequest
	for i := range t.Partitions {
		name := TopicPartition{t.Topic, i}
		if f.next[name] == 0 {
			return fmt.Errorf("%v was added during the failover; %s", name, running)
		}
		requests = append(requests, &client.RestoreRecordsRequest{
			Topic: t.Topic, TopicID: t.TopicID, Partition: i, From: f.copied[name], Next: f.next[name],
		})
	}
	return task.All(requests, maxTopicChanges, func(req *client.RestoreRecordsRequest) error {
		if _, err := target.RestoreRecords(ctx, req); err != nil {
			return fmt.Errorf("%w; %s", err, running)
		}
		return nil
	})
}

// planRegistryFailover returns the step that keeps the registry from reusing the source's IDs, and adds a
// note unless it fails over too. last reports that no mirror will remain.
func (m *Migration) planRegistryFailover(ctx context.Context, left *mirror.Omissions, last bool) (func() error, error) {
	nothing := func() error { return nil }
	if m.Native != nil && m.Native.NoSchemas {
		return nothing, nil
	}
	copier := schemacopy.New(nil, m.Target.CallRegistry)
	switch state, err := copier.Reserve(ctx, true); {
	case err != nil:
		return nil, fmt.Errorf("%w; to leave the registry alone, pass --no-schemas", err)
	case state == schemacopy.StatePending:
		left.Notes = append(left.Notes, "schemas, if the source had any: the registry skips the IDs that records may carry")
		return func() error { _, err := copier.Reserve(ctx, false); return err }, nil
	case state == schemacopy.StateMirroring && left.Registry && last:
		return func() error { _, err := copier.Failover(ctx); return err }, nil
	case state == schemacopy.StateMirroring:
		left.Notes = append(left.Notes, registryStays+", with --without-source if its source is lost too")
	}
	return nothing, nil
}
