package volume

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/internal/launch"
	"troupe/cmd/troupe/bench"
	"troupe/gateway/tools/task"
)

const (
	loadTopic = "load"
	// volumeRunTime limits a run, so background work that starves is an error.
	volumeRunTime = 5 * time.Minute
	// maxLocalBytes ends a run on the local disk early.
	maxLocalBytes = 8e9
	// maxUnwrittenBytes is half a second of the volume's bandwidth.
	maxUnwrittenBytes = volumeBytesPerSecond / 2
)

// volumeRun is one run of one system, with new brokers and a new volume.
type volumeRun struct {
	plan    *volumePlan
	row     volumeRow
	system  volumeSystem
	cluster *rig.Cluster
	figures runFigures

	volume  *volume // nil on the local disk
	data    string  // the first broker's data directory, as this process reaches it
	topic   workload.Topic
	configs map[string]string // of the topic
	stream  *workload.Stream
	opened  time.Time // when every partition had its first records
}

func (r *volumeRun) run(ctx context.Context) error {
	limit := volumeRunTime
	if r.row.group == cutRows {
		limit += time.Duration(r.plan.cuts) * cutTime
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	machine := bench.Watch()
	err := r.row.measure(r, ctx)
	r.figures.add("steal %", 100*machine().Stolen)
	if r.stream != nil {
		r.stream.Close()
	}
	err = errors.Join(err, r.cluster.Close())
	if r.volume != nil {
		r.volume.close()
	}
	return err
}

// start starts the brokers, with more environment variables for Troupe. Only the first has a volume.
func (r *volumeRun) start(ctx context.Context, brokers int, env ...string) error {
	troupe := launch.Troupe{Binary: r.system.binary, Env: env}
	if r.plan.profile > 0 {
		troupe.Flags = []string{"--pprof"}
	}
	var sys launch.System = troupe
	if r.system.isKafka() {
		k := &rig.Kafka{Cache: r.plan.cache}
		if r.row.group == retentionRows {
			k.Extra = kafkaRetention
		}
		jars, err := k.Fetch(ctx)
		if err != nil {
			return err
		}
		sys = k.System(jars)
	}
	if r.plan.fileSystem != localDisk {
		r.volume = &volume{
			System: sys, program: r.plan.program, fileSystem: r.plan.fileSystem, volatile: r.row.cutsPower(),
			unlimited: r.system.name == unlimitedSystem, iops: volumeIOPS, gibibytes: volumeGiB,
		}
		switch r.row.group {
		case expiryRows:
			r.volume.iops = r.row.partitions
		case retentionRows: // with room for a broker that deletes nothing
			writing := r.plan.warmUpOf(r.system) + 2*r.plan.duration + r.plan.settle
			r.volume.gibibytes = max(volumeGiB, int(writing.Seconds()*volumeBytesPerSecond/1e9)+2)
		}
		sys = r.volume
	} else if err := rig.CheckFreeSpace(r.plan.directory); err != nil {
		return err
	}
	if err := r.cluster.Start(ctx, sys, brokers); err != nil {
		return err
	}
	if r.data = r.cluster.Data(0); r.volume != nil {
		r.data = r.volume.path
	}
	if !r.system.isKafka() {
		r.cluster.HTTP = []string{r.cluster.Layout[0].HTTP}
	}
	return nil
}

// open creates the row's topic on the first broker, and connects its clients.
func (r *volumeRun) open(ctx context.Context) (err error) {
	r.topic = workload.Topic{Name: loadTopic, Partitions: r.row.partitions, Replicas: 1, Configs: r.configs}
	if len(r.cluster.Seeds) > 1 {
		r.topic.Broker = r.cluster.Seeds[0]
	}
	if err := r.topic.Create(ctx, r.cluster.Seeds); err != nil {
		return err
	}
	r.stream, err = workload.Streaming(r.row.partitions, r.row.rate).OpenStream(ctx, r.cluster.Seeds, r.topic.Name)
	if err == nil {
		r.stream.Window, r.opened = r.plan.window, time.Now()
	}
	return err
}

// warm is open, followed by the warm-up. It leaves no dirty pages.
func (r *volumeRun) warm(ctx context.Context) error {
	if err := r.open(ctx); err != nil {
		return err
	}
	r.cluster.ReniceCompilers(-10)
	defer r.cluster.ReniceCompilers(0)
	_, err := r.write(ctx, r.plan.warmUpOf(r.system))
	return errors.Join(err, rig.WriteBack(r.data))
}

// write applies the load for d. A broker without fsync would fill the volume through the page cache,
// so it also ends after the bytes that the device can take in that time.
func (r *volumeRun) write(ctx context.Context, d time.Duration) (workload.Result, error) {
	if r.volume == nil {
		r.stream.MaxBytes = maxLocalBytes
		return r.stream.Run(ctx, d)
	}
	r.stream.MaxBytes = int64(volumeBytesPerSecond * d.Seconds())
	running, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- r.writeBackEarly(running) }()
	result, err := r.stream.Run(ctx, d)
	stop()
	return result, errors.Join(err, <-ended)
}

// writeBackEarly writes the page cache back whenever the device is maxUnwrittenBytes behind the
// acknowledgements, until ctx ends. With much free memory, the kernel would leave the device idle
// instead, and that time would count against a broker without fsync.
func (r *volumeRun) writeBackEarly(ctx context.Context) error {
	before, err := r.counters()
	acked := r.stream.AcknowledgedBytes()
	for err == nil && task.Sleep(ctx, 50*time.Millisecond) == nil {
		bytes := float64(r.stream.AcknowledgedBytes() - acked)
		var now deviceCounters
		if now, err = r.counters(); err == nil && bytes-now.since(before).WrittenBytes > maxUnwrittenBytes {
			err = rig.WriteBack(r.data)
		}
	}
	return err
}

// runCost is what the device and the processes did during a measurement.
type runCost struct {
	deviceCounters
	seconds, brokerCPU, jitCPU, clientCPU float64
}

func (r *volumeRun) counters() (deviceCounters, error) {
	if r.volume == nil {
		return deviceCounters{}, nil
	}
	return r.volume.do("status")
}

// profiled calls do, and saves the first broker's profiles meanwhile if they are requested.
func (r *volumeRun) profiled(ctx context.Context, do func() error) error {
	if r.plan.profile == 0 {
		return do()
	}
	return r.cluster.SaveProfiles(ctx, filepath.Join(r.cluster.Directory, "broker"), r.plan.profile, do)
}

// observe calls do, and returns its cost.
func (r *volumeRun) observe(ctx context.Context, do func() error) (cost runCost, err error) {
	err = r.profiled(ctx, func() error {
		before, err := r.counters()
		if err != nil {
			return err
		}
		r.cluster.ResetPeakRSS()
		broker, jit, client, began := r.cluster.CPU(), r.cluster.JITCPU(), rig.OwnCPU(), time.Now()
		if err := do(); err != nil {
			return err
		}
		after, err := r.counters()
		cost = runCost{after.since(before), time.Since(began).Seconds(),
			r.cluster.CPU() - broker, max(r.cluster.JITCPU()-jit, 0), rig.OwnCPU() - client}
		return err
	})
	return cost, err
}

// load measures the row's load alone. The device's figures and the max throughput include writing
// back what the load leaves in the page cache.
func (r *volumeRun) load(ctx context.Context) error {
	if err := r.start(ctx, 1); err != nil {
		return err
	}
	if err := r.warm(ctx); err != nil {
		return err
	}
	var result workload.Result
	cost, err := r.observe(ctx, func() (err error) {
		result, err = r.write(ctx, r.plan.duration)
		return errors.Join(err, rig.WriteBack(r.data))
	})
	if err != nil {
		return err
	}
	if result.Records == 0 {
		return errors.New("the run completed no records")
	}
	bytes, seconds := float64(result.Records*workload.StreamRecordBytes), cost.seconds
	if r.row.rate > 0 {
		seconds = result.Elapsed.Seconds()
	}
	f := &r.figures
	f.add("MB/s", bytes/seconds/1e6)
	f.add("p50 ms", 1e3*result.P50.Seconds())
	f.add("p99 ms", 1e3*result.P99.Seconds())
	if r.volume != nil {
		f.add("share %", 100*bytes/seconds/volumeBytesPerSecond)
		f.add("bytes/byte", cost.WrittenBytes/bytes)
		f.add("IOPS", cost.Operations/seconds)
		f.add("flushes/s", cost.Flushes/seconds)
	}
	f.add("writeback s", cost.seconds-result.Elapsed.Seconds())
	f.add("CPU %", 100*cost.brokerCPU/seconds)
	f.add("JIT %", 100*cost.jitCPU/seconds)
	f.add("client %", 100*cost.clientCPU/seconds)
	f.add("RSS MiB", float64(r.cluster.PeakRSS())/(1<<20))
	return r.stream.Verify(ctx)
}
