package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"troupe/gateway/tools/task"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

const (
	// FollowedPartitions is the number of partitions in each topic of a Following.
	FollowedPartitions = 10
	// commitEvery is the default auto.commit.interval.ms of Kafka's consumers.
	commitEvery = 5 * time.Second
	// sampledGroups is the number of groups whose lag is polled under load. Polling all would cost as
	// much as copying them.
	sampledGroups = 40
	committers    = 32 // concurrent commits
)

// Following loads a source cluster, and measures how far a copy of it stays behind. Every partition gets
// a record per second. Every group commits all partitions of one topic every five seconds.
type Following struct {
	Topics, Groups int
	source, target *kgo.Client
	targetSeeds    []string
	written        atomic.Int64 // records in each partition

	mu      sync.Mutex
	commits [][]commit // by group, in order
}

// commit is an offset that the source acknowledged for all partitions of a group.
type commit struct {
	offset int64
	at     time.Time
}

// Lag is the result of a Following, in seconds.
type Lag struct {
	Records int `json:"records"`
	// The time from a record's creation until a consumer of the target has it.
	RecordMedian float64 `json:"record_median_seconds"`
	RecordMax    float64 `json:"record_max_seconds"`
	// GroupMax is the longest time for which a commit of a sampled group was missing in the target.
	GroupMax float64 `json:"group_max_seconds"`
	// AllGroups is the time from the last commit until every group had its offsets in the target.
	AllGroups float64 `json:"all_groups_seconds"`
}

func followedTopic(i int) string { return "followed-" + strconv.Itoa(i) }
func followedGroup(i int) string { return "group-" + strconv.Itoa(i) }

// Open creates the topics and groups in the source, with one record in each partition. The caller must
// call Close, even after an error.
func (f *Following) Open(ctx context.Context, source, target []string) (err error) {
	f.targetSeeds, f.commits = target, make([][]commit, f.Groups)
	// Up to Kafka 3.9, OffsetCommit identifies topics by name.
	f.source, err = kgo.NewClient(kgo.SeedBrokers(source...), kgo.DisableClientMetrics(), kgo.MaxVersions(kversion.V3_9_0()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(linger))
	if err != nil {
		return err
	}
	if f.target, err = newAdmin(target, nil); err != nil {
		return err
	}
	err = task.Range(ctx, f.Topics, committers, func(_ context.Context, i int) error {
		return Topic{Name: followedTopic(i), Partitions: FollowedPartitions, Replicas: 1}.Create(ctx, source)
	})
	if err != nil {
		return err
	}
	if err := f.write(ctx); err != nil {
		return err
	}
	return task.Range(ctx, f.Groups, committers, func(_ context.Context, g int) error { return retry(ctx, func() error { return f.commit(ctx, g) }) })
}

// Close closes the clients.
func (f *Following) Close() {
	for _, c := range []*kgo.Client{f.source, f.target} {
		if c != nil {
			c.Close()
		}
	}
}

// write appends one record to every partition.
func (f *Following) write(ctx context.Context) error {
	var records []*kgo.Record
	for i := range f.Topics * FollowedPartitions {
		records = append(records, &kgo.Record{
			Topic: followedTopic(i / FollowedPartitions), Partition: int32(i % FollowedPartitions), Value: make([]byte, 100),
		})
	}
	err := f.source.ProduceSync(ctx, records...).FirstErr()
	f.written.Add(1)
	return err
}

// commit commits the end offsets of a group's topic in the source.
func (f *Following) commit(ctx context.Context, group int) error {
	offset, topic := f.written.Load(), kmsg.OffsetCommitRequestTopic{Topic: followedTopic(group % f.Topics)}
	for n := range int32(FollowedPartitions) {
		topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: n, Offset: offset, LeaderEpoch: -1})
	}
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group, request.Topics = followedGroup(group), []kmsg.OffsetCommitRequestTopic{topic}
	response, err := request.RequestWith(ctx, f.source)
	if err != nil {
		return err
	}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return fmt.Errorf("commit for %s: %w", request.Group, err)
			}
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.commits[group] = append(f.commits[group], commit{offset, time.Now()})
	return nil
}

// behind returns those of the groups that lack a commit in the target, and the age of the oldest
// missing commit.
func (f *Following) behind(ctx context.Context, groups []int) (behind []int, age time.Duration, err error) {
	request, lowest := kmsg.NewPtrOffsetFetchRequest(), map[string]int64{}
	for _, g := range groups {
		request.Groups = append(request.Groups, kmsg.OffsetFetchRequestGroup{Group: followedGroup(g), MemberEpoch: -1})
	}
	response, err := request.RequestWith(ctx, f.target)
	if err != nil {
		return groups, 0, err
	}
	for _, g := range response.Groups {
		if len(g.Topics) == 1 && len(g.Topics[0].Partitions) == FollowedPartitions {
			lowest[g.Group] = g.Topics[0].Partitions[0].Offset
			for _, p := range g.Topics[0].Partitions {
				lowest[g.Group] = min(lowest[g.Group], p.Offset)
			}
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, g := range groups {
		has := lowest[followedGroup(g)]
		if i := slices.IndexFunc(f.commits[g], func(c commit) bool { return c.offset > has }); i >= 0 {
			behind, age = append(behind, g), max(age, time.Since(f.commits[g][i].at))
		}
	}
	return behind, age, nil
}

// everyNth returns the numbers of every nth group.
func (f *Following) everyNth(n int) (groups []int) {
	for g := 0; g < f.Groups; g += n {
		groups = append(groups, g)
	}
	return groups
}

// AwaitGroups waits until the target has the last commit of every group.
func (f *Following) AwaitGroups(ctx context.Context) error {
	missing := f.everyNth(1)
	return retry(ctx, func() (err error) {
		// Polling only a few while those are behind leaves the CPU to the copy.
		if few, _, err := f.behind(ctx, missing[:min(len(missing), sampledGroups)]); err != nil || len(few) > 0 {
			return errors.Join(fmt.Errorf("up to %d groups lack offsets in the target", len(missing)), err)
		}
		if missing, _, err = f.behind(ctx, missing); err == nil && len(missing) > 0 {
			err = fmt.Errorf("%d groups lack offsets in the target", len(missing))
		}
		return err
	})
}

// Run applies the load for some seconds. It returns once the target has every record and commit.
func (f *Following) Run(ctx context.Context, seconds int) (lag Lag, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	reader, err := f.openReader(ctx)
	if err != nil {
		return lag, err
	}
	defer reader.Close()
	var load, observers sync.WaitGroup
	start := func(in *sync.WaitGroup, do func() error) {
		in.Go(func() {
			if err := do(); err != nil {
				cancel(err)
			}
		})
	}
	began, done := time.Now(), new(atomic.Bool)
	start(&load, func() (err error) {
		for i := 0; i < seconds && err == nil; i++ {
			time.Sleep(time.Until(began.Add(time.Duration(i) * time.Second)))
			err = f.write(ctx)
		}
		return err
	})
	start(&load, func() error { return f.commitUntil(ctx, began, began.Add(time.Duration(seconds)*time.Second)) })
	start(&observers, func() error { return lag.timeRecords(ctx, reader, seconds*f.Topics*FollowedPartitions) })
	start(&observers, func() error {
		for sample := f.everyNth(max(1, f.Groups/sampledGroups)); !done.Load(); time.Sleep(100 * time.Millisecond) {
			_, age, err := f.behind(ctx, sample)
			if err != nil {
				return err
			}
			lag.GroupMax = max(lag.GroupMax, age.Seconds())
		}
		return nil
	})
	load.Wait()
	stopped := time.Now()
	err = f.AwaitGroups(ctx)
	lag.AllGroups = time.Since(stopped).Seconds()
	done.Store(true)
	observers.Wait()
	return lag, errors.Join(err, context.Cause(ctx))
}

// commitUntil lets the groups commit in turn, spread evenly over commitEvery.
func (f *Following) commitUntil(ctx context.Context, began, end time.Time) error {
	step := commitEvery / time.Duration(f.Groups)
	return task.Range(ctx, int(end.Sub(began)/step), committers, func(_ context.Context, i int) error {
		time.Sleep(time.Until(began.Add(time.Duration(i) * step)))
		return f.commit(ctx, i%f.Groups)
	})
}

// openReader returns a consumer of the target that has read the first record of every partition.
func (f *Following) openReader(ctx context.Context) (*kgo.Client, error) {
	var topics []string
	for i := range f.Topics {
		topics = append(topics, followedTopic(i))
	}
	reader, err := kgo.NewClient(kgo.SeedBrokers(f.targetSeeds...), kgo.ConsumeTopics(topics...), kgo.DisableClientMetrics())
	if err != nil {
		return nil, err
	}
	if err := new(Lag).timeRecords(ctx, reader, f.Topics*FollowedPartitions); err != nil {
		reader.Close()
		return nil, err
	}
	return reader, nil
}

// timeRecords reads n records, and sets the figures of their lag.
func (l *Lag) timeRecords(ctx context.Context, reader *kgo.Client, n int) error {
	var lags []float64
	for len(lags) < n {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("after %d of %d records: %w", len(lags), n, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { lags = append(lags, time.Since(r.Timestamp).Seconds()) })
	}
	slices.Sort(lags)
	l.Records, l.RecordMedian, l.RecordMax = len(lags), lags[len(lags)/2], lags[len(lags)-1]
	return nil
}
