package migrate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/gateway/client"
	"troupe/gateway/tools/mirror"
	"troupe/gateway/tools/task"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

const (
	// maxWrites and maxResumes limit the partitions that write, or check their history, at a time.
	maxWrites  = 64
	maxResumes = 32
	// The pause after a failure doubles from minRetryPause to maxRetryPause.
	minRetryPause = 50 * time.Millisecond
	maxRetryPause = 3 * time.Second
	// reportedFailures is the number of consecutive failures from which they are reported. Fewer are
	// normal after an election.
	reportedFailures = 5
)

var (
	errLeaderChanged = errors.New("the partition has a new leader in the source")
	errOvertaken     = errors.New("another run has copied further")
)

// partition copies one partition.
type partition struct {
	r     *runner
	topic *mirrorTopic
	name  TopicPartition

	// Only the partition's goroutine uses these.
	failures    int
	rebuilding  bool // the last write has raised repackBelow
	repackBelow id.Offset
	// The source's log must reach epochEnd within the leader epoch, which is -1 if unknown.
	epoch    int32
	epochEnd id.Offset

	// runner.mu guards the rest.
	leader   Partition
	stream   *stream // nil between streams
	progress mirror.Progress
	// tracked reports that the copy has begun, in this run or an earlier one. From then on, offsets that
	// the source deletes before they are copied are a gap.
	tracked bool
	// resumed reports that progress.Copied was read from the target, and agrees with the source.
	resumed    bool
	lastCopied id.Timestamp // of the last batch that was written
	logStart   id.Offset    // the target's log start is at least this
	sourceSeen time.Time    // when the source last reported the partition's offsets
}

// run copies the partition until ctx is done or the topic has diverged.
func (p *partition) run(ctx context.Context) {
	for {
		err := p.copy(ctx)
		if diverged, ok := errors.AsType[*divergedError](err); ok && ctx.Err() == nil {
			p.r.stopDiverged(p, diverged)
		}
		if ctx.Err() != nil {
			return
		}
		pause := p.r.interval // of two runs, the slower one only keeps watch
		if !errors.Is(err, errOvertaken) {
			pause = p.failed(err)
		}
		if task.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// failed reports an error if it persists, and returns how long to pause.
func (p *partition) failed(err error) time.Duration {
	p.failures++
	p.r.requestRefresh()
	switch {
	case p.failures < reportedFailures:
	case p.rebuilding && isRejection(err): // the next attempt differs
	case isPermanent(err):
		p.r.warnings.once("%v: cannot be copied: %v", p.name, err)
		p.update(func() {
			p.progress.Error, p.progress.Rejected = "cannot be copied: "+err.Error(), errors.As(err, new(*rejectedError))
		})
	default:
		p.r.warnings.retrying("copy records", fmt.Errorf("%v: %w", p.name, err))
	}
	return min(minRetryPause<<min(p.failures-1, 10), maxRetryPause)
}

func (p *partition) update(change func()) {
	p.r.mu.Lock()
	defer p.r.mu.Unlock()
	change()
}

// copy runs one stream, and returns the error that has ended it.
func (p *partition) copy(ctx context.Context) error {
	s, err := p.resume(ctx)
	if err != nil {
		return err
	}
	p.update(func() { p.stream, p.resumed = s, true })
	p.r.fetchers.add(p.r.ctx, s)
	for err == nil {
		if err = s.wait(ctx); err == nil {
			err = p.write(ctx, s)
		}
	}
	p.update(func() { p.stream = nil })
	if s.close() {
		p.failures = 0
	}
	return err
}

// resume returns a stream from the target's end offset.
func (p *partition) resume(ctx context.Context) (*stream, error) {
	s := &stream{
		buffer: &p.r.fetchers.buffer, name: p.name, topic: p.topic.sourceID, repackBelow: p.repackBelow,
		ready: make(chan struct{}, 1),
	}
	var tracked, compacted, purged bool
	p.r.resumes <- struct{}{}
	defer func() { <-p.r.resumes }()
	p.update(func() { s.leader, tracked, compacted, purged = p.leader, p.tracked, p.topic.compacted, p.topic.purged })
	if s.leader.Leader < 0 {
		return nil, sourceError("find the leader", kerr.LeaderNotAvailable)
	} else if s.leader.Epoch >= 0 && s.leader.Epoch < p.epoch { // a former leader would seem truncated
		return nil, sourceError("find the leader", kerr.FencedLeaderEpoch)
	}
	// Another run may be copying too, so the target's end must be read before the source's.
	end, err := p.restore(ctx, chunk{})
	if err != nil {
		return nil, err
	}
	h := history{Migration: p.r.Migration, stream: s, targetID: p.topic.targetID, end: end, compacted: compacted}
	start, err := h.check(ctx, p.epoch, p.epochEnd)
	if err != nil {
		return nil, err
	}
	switch {
	case start <= end || !tracked && end == 0:
	case purged:
		if p.r.warnings.due("purged "+p.name.Topic, 0) {
			p.r.warnf("%v: offsets %d to %d are skipped, because Kafka Streams has processed and deleted them; this is "+
				"normal for a repartition topic, and is not reported again", p.name, end, start-1)
		}
	default:
		if err := p.r.recordGap(ctx, p, end, start); err != nil {
			return nil, err
		}
	}
	if start > end {
		if _, err := p.restore(ctx, chunk{from: end, next: start}); err != nil {
			return nil, err
		}
	}
	s.fetchAt = max(start, end)
	p.update(func() { p.progress.Copied, p.tracked = s.fetchAt, true })
	return s, nil
}

// write sends the first queued batches to the target.
func (p *partition) write(ctx context.Context, s *stream) error {
	p.r.writes <- struct{}{}
	c := s.peek()
	end, err := p.restore(ctx, c)
	if isRejection(err) && c.from < s.repackBelow {
		end, err = p.isolate(ctx, c, s.repackBelow, err)
	}
	<-p.r.writes
	p.rebuilding = isRejection(err) && c.next > p.repackBelow && !errors.As(err, new(*rejectedError))
	if isRejection(err) {
		// Kafka stores batches that Troupe rejects, such as those with a very large zstd window.
		p.repackBelow = max(p.repackBelow, c.next)
	}
	if err != nil {
		return err
	}
	s.pop(c)
	var records, size int64
	var newest id.Timestamp
	for _, b := range c.batches {
		if h, _ := batch.ParseHeader(b); h.Records > 0 {
			records, size, newest = records+int64(h.Records), size+int64(len(b)), h.MaxTimestamp
		}
	}
	if p.failures = 0; c.epoch >= 0 && c.epoch <= s.leader.Epoch {
		p.epoch, p.epochEnd = c.epoch, c.next
	}
	p.update(func() {
		p.progress.Copied, p.lastCopied = c.next, max(p.lastCopied, newest)
		p.r.records, p.r.bytes = p.r.records+records, p.r.bytes+size
		if !p.progress.Diverged {
			p.progress.Error = ""
		}
	})
	if end > c.next {
		return errOvertaken
	}
	return nil
}

// restore writes a chunk, which may be empty, and returns the target's end offset.
func (p *partition) restore(ctx context.Context, c chunk) (id.Offset, error) {
	return p.r.Target.RestoreRecords(ctx, &client.RestoreRecordsRequest{
		Topic: p.name.Topic, TopicID: p.topic.targetID, Partition: p.name.Partition,
		From: c.from, Next: c.next, Batches: c.batches,
	})
}
