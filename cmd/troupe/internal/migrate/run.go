package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/gateway/tools/task"
)

const (
	defaultInterval = 2 * time.Second
	// Settings, ACLs and quotas are copied once in slowIntervals intervals.
	slowIntervals = 15
	// pollTimeout limits a periodic request to the source, so that a broker that is down does not hold up
	// the partitions of the others.
	pollTimeout = 10 * time.Second
	// fetchTimeout allows for a large response on a slow link.
	fetchTimeout = time.Minute
	// checkInterval is how often a wait for the copy checks the state in memory.
	checkInterval = 20 * time.Millisecond
)

// RunOptions configure [Migration.Run].
type RunOptions struct {
	Rate int64 // max bytes per second from the source; 0 is no limit
	// Recopy lists mirrors to delete first, so that they are copied from the start.
	Recopy []string
	// ResetGroups lists groups whose offsets are set to the source's once, even if that lowers them.
	ResetGroups []string
	// SkipRejected leaves out the records that the target rejects, instead of stopping their partitions.
	SkipRejected bool
	// UntilCaughtUp ends the run when the records that the source had at the start are copied.
	UntilCaughtUp bool
	// Interval is the period of the checks for topics, offsets and groups. The default is 2 seconds.
	Interval time.Duration
	// Report is called once per interval. It may be nil.
	Report func(*Status)
	// Extra are further periodic tasks.
	Extra []Task
}

// Task is a periodic job of a run. Its errors are reported as warnings, and it is repeated. With
// UntilCaughtUp, it runs once more at the end and must then succeed.
type Task struct {
	Name  string // such as "copy schemas"
	Every time.Duration
	Do    func(context.Context) error
}

// runner is the state of one run.
type runner struct {
	*Migration
	interval     time.Duration
	warnings     *warner
	fetchers     *fetchers
	groups       *groupCopier
	omissions    *omissionLog
	skipRejected bool
	// revived names retired topics to copy again. Only followTopics uses it.
	revived []string

	ctx     context.Context // ends with the run
	cancel  context.CancelCauseFunc
	running sync.WaitGroup
	writes  chan struct{} // a semaphore
	resumes chan struct{} // a semaphore
	refresh chan struct{} // capacity 1: a partition needs new metadata

	// progressMu is held from reading the progress to committing it, so that commits stay in order.
	progressMu sync.Mutex

	mu     sync.Mutex
	topics map[string]*mirrorTopic
	// waiting has the selected topics that are not mirrored, with the reason.
	waiting        map[string]error
	records, bytes int64 // written by this run
}

// Run copies the selected topics and follows the source until ctx is done. It retries all failures of
// either cluster. It ends early if a topic is written in the source after its cut-over, or if no topic
// can be copied. It returns the last status, if it got that far, and a *LossError if that has problems.
func (m *Migration) Run(ctx context.Context, o RunOptions) (*Status, error) {
	cluster, err := m.Describe(ctx)
	if err != nil {
		return nil, err
	}
	if err := m.checkGroupsExist(ctx, o.ResetGroups); err != nil {
		return nil, err
	}
	if err := m.deleteMirrors(ctx, cluster, o.Recopy); err != nil {
		return nil, err
	}
	// Schemas precede the records that need them. The periodic task reports a failure.
	_, _ = m.carrySchemas(ctx, false)
	r, err := m.start(ctx, o)
	if err != nil {
		return nil, err
	}
	tasks := slices.Concat([]Task{
		{"copy settings", slowIntervals * r.interval, r.copySettings}, {"copy quotas", slowIntervals * r.interval, r.copyQuotas},
	}, r.omissions.tasks(m.carriers(carrier{"group offsets", 1, r.groups.carry}, m.shareGroups())), o.Extra)
	for _, t := range tasks {
		r.repeat(t)
	}
	if o.Report != nil {
		r.repeat(Task{"report", r.interval, func(context.Context) error { o.Report(r.status()); return nil }})
	}
	if o.UntilCaughtUp {
		err = r.catchUp(r.ctx)
	} else {
		<-r.ctx.Done()
	}
	stuck := errors.Is(context.Cause(r.ctx), errStuck)
	r.stop()
	if o.UntilCaughtUp && err == nil {
		err = r.finish(ctx, tasks)
	}
	status := r.status()
	if loss := status.Err(); loss != nil && (err == nil || stuck) {
		return status, loss
	}
	return status, err
}

// errStuck is the cause with which a run ends itself. Its status then has the problems.
var errStuck = errors.New("the copy cannot continue")

// start begins to copy records. The caller must call stop.
func (m *Migration) start(ctx context.Context, o RunOptions) (*runner, error) {
	fetchClient, err := kgo.NewClient(append(m.Source.Options, kgo.RequestTimeoutOverhead(fetchTimeout))...)
	if err != nil {
		return nil, err
	}
	r := &runner{
		Migration: m, interval: cmp.Or(o.Interval, defaultInterval), warnings: &warner{warnf: m.warnf},
		writes: make(chan struct{}, maxWrites), resumes: make(chan struct{}, maxResumes), refresh: make(chan struct{}, 1),
		topics: map[string]*mirrorTopic{}, skipRejected: o.SkipRejected, revived: slices.Clone(o.Recopy),
	}
	r.fetchers = &fetchers{
		client: fetchClient, buffer: buffer{freed: make(chan struct{})}, throttle: task.Throttle{Rate: o.Rate},
		maxWait: min(idleFetchWait, r.interval), streams: map[int32][]*stream{},
	}
	r.groups = newGroupCopier(m, r.warnings, r.copiedEnds, o.ResetGroups)
	r.omissions = &omissionLog{r: r, latest: map[string]mirror.Omissions{}}
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	if err := r.followTopics(r.ctx); err != nil {
		r.stop()
		return nil, err
	}
	r.running.Go(r.keepFollowingTopics)
	r.repeat(Task{"follow the source's offsets", r.interval, r.followOffsets})
	return r, nil
}

// stop ends all goroutines. The runner's tasks can still be called directly.
func (r *runner) stop() {
	r.cancel(nil)
	r.running.Wait()
	r.fetchers.running.Wait()
	r.fetchers.client.Close()
}

// repeat starts a task. It runs at once, and then with its period.
func (r *runner) repeat(t Task) {
	r.running.Go(func() {
		for {
			began := time.Now()
			if err := t.Do(r.ctx); err != nil && r.ctx.Err() == nil {
				r.warnings.retrying(t.Name, err)
			}
			if task.Sleep(r.ctx, max(t.Every-time.Since(began), t.Every/10)) != nil {
				return
			}
		}
	})
}

// catchUp waits until each partition is copied up to the last stable offset that it has now, or has a
// problem.
func (r *runner) catchUp(ctx context.Context) error {
	goals := map[TopicPartition]int64{}
	for {
		var unknown []Topic
		done := true
		r.mu.Lock()
		for _, reason := range r.waiting {
			done = done && isRefusal(reason)
		}
		for _, t := range r.topics {
			for _, p := range t.partitions {
				goal, known := goals[p.name]
				if !t.copying() || p.progress.Error != "" || known && p.resumed && int64(p.progress.Copied) >= goal {
					continue
				}
				if done = false; !known {
					unknown = append(unknown, t.source)
					break
				}
			}
		}
		r.mu.Unlock()
		if done {
			return nil
		}
		pause := checkInterval
		for name, offsets := range r.pollOffsets(ctx, unknown) {
			if _, known := goals[name]; offsets.Err != nil {
				pause = r.interval
			} else if !known {
				goals[name] = offsets.Stable
			}
		}
		if err := task.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// finishAttempts is how often a task is tried at the end of a run or before a cut-over.
const finishAttempts = 5

// finish brings the log starts and the stored progress up to date, and then runs the tasks once.
func (r *runner) finish(ctx context.Context, tasks []Task) error {
	for _, t := range slices.Insert(tasks, 0, Task{Name: "follow the source's offsets", Do: r.followOffsets}) {
		err := t.Do(ctx)
		for attempt := 1; err != nil && attempt < finishAttempts && task.Sleep(ctx, r.interval) == nil; attempt++ {
			err = t.Do(ctx)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", t.Name, err)
		}
	}
	return nil
}

// copySettings copies the settings of the topics that are not cut over.
func (r *runner) copySettings(ctx context.Context) error {
	var topics []Topic
	r.mu.Lock()
	for _, t := range r.topics {
		if t.copying() {
			topics = append(topics, t.source)
		}
	}
	r.mu.Unlock()
	exports, err := r.exportTopics(ctx, topics)
	if err != nil {
		return err
	}
	targets, err := r.targetTopics(ctx)
	if err != nil {
		return err
	}
	return task.All(topics, maxTopicChanges, func(t Topic) error {
		export, target := exports[t.Name], targets[t.Name]
		if export.Err != nil || target.Backup != t.Origin || target.Phase != protocol.RestoreLoading {
			return export.Err
		}
		r.warnDropped(export)
		return r.syncSettings(ctx, export, target)
	})
}
