package volume

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/troupe/bench"
	"troupe/gateway/client"
	"troupe/gateway/tools/task"
	"troupe/partitions/id"
	"troupe/simulation/seaweed"
)

// during measures the load's latency alone, and then for exactly the records that are due while work
// runs. The work starts with the backlog outside the page cache. Unless moved is nil, it returns the
// bytes of the device's traffic that are the work's, which must be at least half of the backlog.
func (r *volumeRun) during(ctx context.Context, moved func(deviceCounters) float64,
	work func(context.Context) error) error {
	backlog := r.segments()
	if err := r.warm(ctx); err != nil {
		return err
	}
	alone, err := r.write(ctx, r.plan.duration)
	if err != nil {
		return err
	}
	for _, path := range backlog {
		rig.Evict(path, 0, 0)
	}
	var beside workload.Result
	var took time.Duration
	cost, err := r.observe(ctx, func() (err error) {
		beside, took, err = runBeside(ctx, r.stream, work)
		return err
	})
	if err != nil {
		return err
	}
	f := &r.figures
	f.add("p99 alone ms", 1e3*alone.P99.Seconds())
	f.add("p99 during ms", 1e3*beside.P99.Seconds())
	f.add("during/alone", beside.P99.Seconds()/alone.P99.Seconds())
	f.add("p50 during ms", 1e3*beside.P50.Seconds())
	f.add("work s", took.Seconds())
	f.add("records", float64(beside.Records))
	f.add("read MB", cost.ReadBytes/1e6)
	f.add("written MB", cost.WrittenBytes/1e6)
	f.add("IOPS", cost.Operations/cost.seconds)
	f.add("CPU %", 100*cost.brokerCPU/cost.seconds)
	cost.WrittenBytes -= float64(beside.Bytes)
	if beside.Records == 0 || moved != nil && moved(cost.deviceCounters) < float64(r.plan.backlogMB)*1e6/2 {
		return fmt.Errorf("the work did not use the device during the measurement: %v", r.figures)
	}
	return r.stream.Verify(ctx)
}

func deviceReads(c deviceCounters) float64  { return c.ReadBytes }
func deviceWrites(c deviceCounters) float64 { return c.WrittenBytes }

// runBeside calls work, and sends the records that are due until it returns. It also returns how long
// the work took.
func runBeside(ctx context.Context, s *workload.Stream,
	work func(context.Context) error) (workload.Result, time.Duration, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var took atomic.Int64
	took.Store(math.MaxInt64)
	began, ended := time.Now(), make(chan error, 1)
	go func() {
		err := work(ctx)
		took.Store(int64(time.Since(began)))
		ended <- err
	}()
	result, err := s.RunWhile(ctx, func(due time.Duration) bool { return int64(due) < took.Load() })
	cancel()
	err = errors.Join(err, <-ended)
	return result, time.Duration(took.Load()), err
}

// segments returns the large files of the replicas on the volume.
func (r *volumeRun) segments() (paths []string) {
	for path, size := range r.logFiles() {
		if size >= 1<<20 {
			paths = append(paths, path)
		}
	}
	return paths
}

// backlogTopic holds the old records that background work processes.
type backlogTopic struct {
	workload.Topic
	end int64 // of every partition
}

// fill creates the backlog on a broker.
func (r *volumeRun) fill(ctx context.Context, broker, partitions int, configs map[string]string) (backlogTopic, error) {
	b := backlogTopic{
		workload.Topic{Name: "backlog", Partitions: partitions, Replicas: 1,
			Broker: r.cluster.Seeds[broker], Configs: configs},
		r.plan.backlogMB * 1e6 / workload.BulkValueBytes / int64(partitions),
	}
	if err := b.Create(ctx, r.cluster.Seeds); err != nil {
		return b, err
	}
	return b, b.Load(ctx, r.cluster.Seeds, b.end*int64(partitions))
}

// read fetches all records as fast as it can.
func (b backlogTopic) read(ctx context.Context, seeds []string) error {
	_, err := b.Skim(ctx, seeds, slices.Repeat([]int64{b.end}, b.Partitions))
	return err
}

func (r *volumeRun) rebuildFromVolume(ctx context.Context) error {
	return r.rebuild(ctx, 0, 1, deviceReads)
}
func (r *volumeRun) rebuildOnVolume(ctx context.Context) error {
	return r.rebuild(ctx, 1, 0, deviceWrites)
}

// rebuild copies replicas between two of three brokers. The load has one replica, because a majority
// on other disks would hide the volume's latency.
func (r *volumeRun) rebuild(ctx context.Context, from, to int, moved func(deviceCounters) float64) error {
	if err := r.start(ctx, 3); err != nil {
		return err
	}
	// A topic that is created before the third broker has joined grows to three replicas.
	if _, _, err := rig.Run(ctx, filepath.Join(r.cluster.Directory, "status.log"), r.system.binary, "cluster", "status",
		"--exit-when-healthy", "--brokers", "3", "--timeout", "1m", "--broker", r.cluster.Layout[0].Native); err != nil {
		return err
	}
	b, err := r.fill(ctx, from, 6, nil)
	if err != nil {
		return err
	}
	move := func(ctx context.Context) error { return b.Move(ctx, r.cluster.Seeds[to]) }
	if err := r.during(ctx, moved, move); err != nil {
		return err
	}
	return rig.Await(ctx, "reading the new replicas", func() error { return b.read(ctx, r.cluster.Seeds[to:to+1]) })
}

func (r *volumeRun) oldRead(ctx context.Context) error {
	if err := r.start(ctx, 1); err != nil {
		return err
	}
	b, err := r.fill(ctx, 0, 6, nil)
	if err != nil {
		return err
	}
	return r.during(ctx, deviceReads, func(ctx context.Context) error { return b.read(ctx, r.cluster.Seeds) })
}

// compaction compacts one partition, of which half of the records survive.
func (r *volumeRun) compaction(ctx context.Context) error {
	if err := r.start(ctx, 1); err != nil {
		return err
	}
	records, address := r.plan.backlogMB*1e6/workload.BulkValueBytes, r.cluster.Seeds[0]
	log := bench.KeyedLog{Records: records, Keys: records / 2, RecordBytes: workload.BulkValueBytes, BatchRecords: 250}
	topic := workload.Topic{Name: bench.KeyedTopic, Partitions: 1, Replicas: 1}
	if err := topic.Create(ctx, r.cluster.Seeds); err != nil {
		return err
	}
	if err := errors.Join(log.Write(ctx, address), log.WriteMarkers(ctx, address)); err != nil {
		return err
	}
	if err := r.during(ctx, deviceReads, func(ctx context.Context) error { return log.Compact(ctx, address) }); err != nil {
		return err
	}
	left, err := log.Restore(ctx, address)
	if err == nil && left.Records != log.Keys {
		err = fmt.Errorf("%d records remain after compaction, expected %d", left.Records, log.Keys)
	}
	return err
}

// trim deletes a fifth of every partition each second, and waits until the files are gone.
func (r *volumeRun) trim(ctx context.Context) error {
	const partitions, steps = 48, 5
	if err := r.start(ctx, 1); err != nil {
		return err
	}
	b, err := r.fill(ctx, 0, partitions, nil)
	if err != nil {
		return err
	}
	admin, err := client.New(client.WithBroker(r.cluster.Layout[0].Native))
	if err != nil {
		return err
	}
	defer admin.Close()
	files := r.segments()
	checkGone := func() error {
		files = slices.DeleteFunc(files, func(path string) bool {
			_, err := os.Stat(path)
			return errors.Is(err, fs.ErrNotExist)
		})
		if len(files) > partitions { // a log keeps its last segment
			return fmt.Errorf("%d segments remain", len(files))
		}
		return nil
	}
	return r.during(ctx, nil, func(ctx context.Context) error {
		if checkGone() == nil {
			return errors.New("there are no segments to trim")
		}
		for step := range int64(steps) {
			before := map[int32]id.Offset{}
			for p := range int32(partitions) {
				before[p] = id.Offset(b.end * (step + 1) / steps)
			}
			next := time.Now().Add(time.Second)
			if _, err := admin.DeleteRecords(ctx, b.Name, before); err != nil {
				return err
			}
			_ = task.Sleep(ctx, time.Until(next))
		}
		return rig.Await(ctx, "waiting for trims", checkGone)
	})
}

// upload lowers the local retention of a tiered topic, and waits until no full segment is left to
// upload. The object store is on the local disk.
func (r *volumeRun) upload(ctx context.Context) (err error) {
	const partitions = 3
	store, err := seaweed.Start(ctx, r.cluster.Directory)
	if err != nil {
		return err
	}
	defer func() {
		store.Kill()
		err = errors.Join(err, os.RemoveAll(store.Data()))
	}()
	if err := r.start(ctx, 1, seaweed.Environment(store.Address())...); err != nil {
		return err
	}
	tier := &rig.Tier{Troupe: r.system.binary, Directory: r.cluster.Directory, Cluster: r.cluster, Store: store}
	if tier.Admin, err = client.New(client.WithBroker(r.cluster.Layout[0].Native)); err != nil {
		return err
	}
	defer tier.Admin.Close()
	if err := errors.Join(store.AwaitWrites(ctx), tier.SetBucket(ctx, r.data)); err != nil {
		return err
	}
	segmentBytes := min(rig.FullSegmentBytes, r.plan.backlogMB*1e6/partitions*2/11)
	b, err := r.fill(ctx, 0, partitions,
		map[string]string{"remote.storage.enable": "true", "segment.bytes": fmt.Sprint(segmentBytes)})
	if err != nil {
		return err
	}
	tier.DeprioritizeStore()
	return r.during(ctx, deviceReads, func(ctx context.Context) error {
		if _, err := tier.Admin.AlterTopic(ctx, b.Name, map[string]string{"local.retention.bytes": "1"}, nil); err != nil {
			return err
		}
		// The backlog is also empty until the partitions have applied the setting.
		return errors.Join(rig.Await(ctx, "waiting for the first uploads", func() error {
			bytes, err := tier.Counter(ctx, rig.UploadedBytes, r.cluster.Layout...)
			if err == nil && bytes < r.plan.backlogMB*1e6/2 {
				err = fmt.Errorf("%d bytes are uploaded", bytes)
			}
			return err
		}), tier.AwaitUploads(ctx, b.Name, segmentBytes))
	})
}
