package streams

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
	"troupe/gateway/tools/task"
)

const (
	brokers = 3
	// stepTimeout bounds each wait for the application.
	stepTimeout = 2 * time.Minute
	// settle is how long the application is watched before the join, and after the tasks have
	// moved.
	settle = 3 * time.Second
	// afterKill is how long it is watched at least after the kill: over two heartbeat intervals.
	afterKill = 12 * time.Second
)

// result has the figures of one round on one system. Each list has the pause of every task, sorted.
type result struct {
	Steady []time.Duration `json:"steady_ns"`
	Join   []time.Duration `json:"join_ns"`
	Kill   []time.Duration `json:"kill_ns"`
	// Moved is the time from the third instance's start until it has processed records of all its
	// tasks.
	Moved time.Duration `json:"moved_ns"`
}

// round is a new cluster with the application and its input.
type round struct {
	*plan
	cluster    rig.Cluster
	scratch    string // the directory for the instances' state
	client     *kgo.Client
	instances  []*instance
	progress   progress
	written    atomic.Int64 // records per partition
	background sync.WaitGroup
}

// measure runs one round on a system.
func (p *plan) measure(ctx context.Context, system string, number int) (_ result, err error) {
	r := &round{plan: p, cluster: rig.Cluster{Directory: filepath.Join(p.directory, fmt.Sprint(system, "-", number))}}
	r.scratch = filepath.Join(r.cluster.Directory, "state")
	defer func() { err = errors.Join(err, r.close()) }()
	if err := r.open(ctx, system); err != nil {
		return result{}, err
	}
	stop := make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() { r.write(ctx, stop) })
	res, err := r.disturb(ctx)
	close(stop)
	writer.Wait()
	if err != nil {
		return res, err
	}
	low, high := r.written.Load(), int64(math.MaxInt64)
	if p.guarantee == exactlyOnce {
		high = low
	}
	return res, r.await(ctx, "the final counts", func() error { return r.progress.checkCounts(low, high) })
}

// open starts the brokers and three JVMs, and has two of them join the group.
func (r *round) open(ctx context.Context, system string) (err error) {
	if err := errors.Join(os.RemoveAll(r.cluster.Directory), os.MkdirAll(r.scratch, 0o755)); err != nil {
		return err
	}
	if system == "kafka" {
		err = r.cluster.StartKafka(ctx, r.cache, brokers, "")
	} else {
		err = r.cluster.StartTroupe(ctx, r.troupe, brokers, false)
	}
	if err != nil {
		return err
	}
	if err := errors.Join(r.startInstance(), r.startInstance(), r.startInstance()); err != nil {
		return err
	}
	topic := workload.Topic{Name: input, Partitions: tasks, Replicas: brokers}
	if err := topic.Create(ctx, r.cluster.Seeds); err != nil {
		return err
	}
	// Quick retries keep the producer's back-off out of the pauses.
	const retry = 50 * time.Millisecond
	r.client, err = kgo.NewClient(kgo.SeedBrokers(r.cluster.Seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.MaxBufferedRecords(1<<20), kgo.MetadataMinAge(retry),
		kgo.RetryBackoffFn(func(int) time.Duration { return retry }))
	if err != nil {
		return err
	}
	err = r.await(ctx, "the start of the JVMs", func() error {
		if slices.ContainsFunc(r.instances, func(in *instance) bool { return !in.ready.Load() }) {
			return errors.New("an instance is not ready")
		}
		return nil
	})
	if err != nil {
		return err
	}
	return errors.Join(r.instances[0].join(), r.instances[1].join())
}

func (r *round) close() error {
	for _, in := range r.instances {
		in.Kill()
	}
	r.background.Wait()
	if r.client != nil {
		r.client.Close()
	}
	return errors.Join(r.cluster.Close(), os.RemoveAll(r.scratch))
}

// disturb measures the pauses of two instances, while a third joins, and after the kill.
func (r *round) disturb(ctx context.Context) (res result, err error) {
	if err := r.await(ctx, "two instances", func() error { return r.progress.checkBalanced(2) }); err != nil {
		return res, err
	}
	if _, err := r.watch(ctx, time.Now(), settle); err != nil { // They work off the backlog.
		return res, err
	}
	if res.Steady, err = r.watch(ctx, time.Now(), settle); err != nil {
		return res, err
	}
	joined := time.Now()
	if err := r.instances[2].join(); err != nil {
		return res, err
	}
	if err := r.await(ctx, "three instances", func() error { return r.progress.checkBalanced(3) }); err != nil {
		return res, err
	}
	res.Moved = time.Since(joined)
	if res.Join, err = r.watch(ctx, joined, settle); err != nil {
		return res, err
	}
	coordinator, err := r.coordinator(ctx)
	if err != nil {
		return res, err
	}
	killed := time.Now()
	coordinator.Kill()
	res.Kill, err = r.watch(ctx, killed, afterKill)
	return res, err
}

// watch waits for a time, and then until every task has processed a later record, so that no pause
// is still going on. It returns the pauses that have ended after since.
func (r *round) watch(ctx context.Context, since time.Time, wait time.Duration) ([]time.Duration, error) {
	if err := task.Sleep(ctx, wait); err != nil {
		return nil, err
	}
	next := r.written.Load() + 1
	err := r.await(ctx, "progress", func() error { return r.progress.checkCounts(next, math.MaxInt64) })
	return r.progress.pauses(since), err
}

// await polls until check returns nil. It fails at once if an instance has exited.
func (r *round) await(ctx context.Context, what string, check func() error) error {
	var exited error
	err := rig.AwaitFor(ctx, stepTimeout, "waiting for "+what, func() error {
		if i := slices.IndexFunc(r.instances, func(in *instance) bool { return !in.Running() }); i >= 0 {
			exited = fmt.Errorf("instance %d has exited", i)
			return nil
		}
		return check()
	})
	return errors.Join(err, exited)
}

// coordinator returns the broker that coordinates the application's group.
func (r *round) coordinator(ctx context.Context) (*rig.Server, error) {
	found := kadm.NewClient(r.client).FindGroupCoordinators(ctx, group)[group]
	if found.Err != nil {
		return nil, found.Err
	}
	address := net.JoinHostPort(found.Host, strconv.Itoa(int(found.Port)))
	i := slices.Index(r.cluster.Seeds, address)
	if i < 0 {
		return nil, fmt.Errorf("the coordinator %s is not one of %v", address, r.cluster.Seeds)
	}
	return r.cluster.Brokers[i], nil
}
