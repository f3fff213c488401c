package idle

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/internal/stats"
	"troupe/gateway/tools/task"
)

const (
	// offsetsInterval is how often the row watched reads all end offsets, as a lag exporter would.
	offsetsInterval = 15 * time.Second
	// firstWrites is the number of idle partitions that the row first-write writes to.
	firstWrites = 100
)

// cpuDuring returns the CPU seconds that the brokers use while do runs, which takes about d.
func (r *run) cpuDuring(ctx context.Context, d time.Duration, do func() error) (seconds float64, err error) {
	measure := func() error {
		before, jit := r.cluster.CPU(), r.cluster.JITCPU()
		err := do()
		seconds = r.cluster.CPU() - before
		if r.system.isKafka() && seconds > 0 {
			r.add("JIT, % of CPU", 100*max(r.cluster.JITCPU()-jit, 0)/seconds)
		}
		return err
	}
	if r.plan.profile {
		err = r.cluster.SaveProfiles(ctx, filepath.Join(r.cluster.Directory, r.row), d, measure)
	} else {
		err = measure()
	}
	return seconds, err
}

// open creates a topic for a workload of `peers kafka`, and connects its clients.
func (r *run) open(ctx context.Context, name string) (workload.Load, workload.Topic, error) {
	selected, err := workload.Select(name)
	if err != nil {
		return nil, workload.Topic{}, err
	}
	w := selected[0]
	w.TLS = r.encryption.Client
	topic := workload.Topic{Name: r.row, Partitions: w.Partitions, Replicas: brokers, TLS: w.TLS}
	if err := errors.Join(rig.CheckFreeSpace(r.plan.directory), topic.Create(ctx, r.cluster.Seeds)); err != nil {
		return nil, topic, err
	}
	load, err := w.Open(ctx, r.cluster.Seeds, topic.Name)
	return load, topic, err
}

// load measures a workload. It returns the records per second, and all brokers' CPU microseconds per record.
func (r *run) load(ctx context.Context, name string, kafkaWarmUp time.Duration) (rate, cpu float64, err error) {
	warmUp := r.plan.warmUp
	if r.system.isKafka() {
		warmUp = kafkaWarmUp
	}
	ctx, cancel := context.WithTimeout(ctx, warmUp+r.plan.duration+2*rig.SettleTimeout)
	defer cancel()
	load, topic, err := r.open(ctx, name)
	if err != nil {
		return 0, 0, err
	}
	defer load.Close()
	if err := r.warm(ctx, load, warmUp); err != nil {
		return 0, 0, err
	}
	var result workload.Result
	seconds, err := r.cpuDuring(ctx, r.plan.duration, func() (err error) {
		result, err = load.Run(ctx, r.plan.duration)
		return err
	})
	if err := errors.Join(err, load.Verify(ctx)); err != nil {
		return 0, 0, err
	}
	records := float64(result.Records)
	return records / result.Elapsed.Seconds(), 1e6 * seconds / records, topic.Purge(ctx, r.cluster.Seeds)
}

// warm runs a load for d, and then frees enough pages for a measurement to reuse.
func (r *run) warm(ctx context.Context, load workload.Load, d time.Duration) error {
	r.cluster.ReniceCompilers(-10)
	defer r.cluster.ReniceCompilers(0)
	result, err := load.Run(ctx, d)
	if err != nil {
		return err
	}
	syscall.Sync()
	r.cluster.EvictAppended(nil)
	const maxBytes = 4e9
	expected := brokers * float64(result.Bytes) * r.plan.duration.Seconds() / result.Elapsed.Seconds()
	return rig.TouchPages(r.plan.directory, int64(min(1.5*expected, maxBytes)))
}

func (r *run) single(ctx context.Context) error {
	rate, cpu, err := r.load(ctx, "single-6", r.plan.kafkaWarmUp)
	if err == nil {
		r.aloneRate = rate
		r.add("records/s", rate)
		r.add("CPU per record, µs", cpu)
	}
	return err
}

func (r *run) bulk(ctx context.Context) error {
	rate, cpu, err := r.load(ctx, "write-1k", r.plan.kafkaWarmUp/3) // a longer one could fill the disk
	if err == nil {
		r.add("records/s", rate)
		r.add("CPU per record, µs", cpu)
	}
	return err
}

// busy repeats the row single beside the idle partitions.
func (r *run) busy(ctx context.Context) error {
	if err := r.awaitIdle(ctx, r.plan.rest); err != nil {
		return err
	}
	rate, _, err := r.load(ctx, "single-6", r.plan.kafkaWarmUp/3)
	if err == nil {
		r.add("records/s", rate)
		r.add("against alone", rate/r.aloneRate)
	}
	return err
}

func (r *run) idle(ctx context.Context) error {
	if err := r.awaitIdle(ctx, r.plan.idle); err != nil {
		return err
	}
	return r.cost(ctx, func() error { return task.Sleep(ctx, r.plan.window) })
}

// cost records the brokers' traffic and CPU time while wait runs.
func (r *run) cost(ctx context.Context, wait func() error) error {
	before, err := brokerTraffic()
	if err != nil {
		return err
	}
	began := time.Now()
	cpu, waitErr := r.cpuDuring(ctx, r.plan.window, wait)
	seconds := time.Since(began).Seconds()
	after, err := brokerTraffic()
	if err := errors.Join(waitErr, err); err != nil {
		return err
	}
	r.add("traffic, kB/s", (after-before)/1e3/seconds)
	r.add("CPU per broker, %", 100*cpu/brokers/seconds)
	return nil
}

// watched is the row idle with a consumer group that has read everything, and with a lag exporter.
func (r *run) watched(ctx context.Context) error {
	consumer, err := r.client(kgo.ConsumerGroup("waiting"), kgo.ConsumeTopics(namesOf(r.topics)...))
	if err != nil {
		return err
	}
	defer consumer.Close()
	exporter, err := r.client()
	if err != nil {
		return err
	}
	defer exporter.Close()
	readEnds := func() (total int64, err error) {
		ends, err := kadm.NewClient(exporter).ListEndOffsets(ctx, namesOf(r.topics)...)
		ends.Each(func(end kadm.ListedOffset) { total += end.Offset })
		return total, errors.Join(err, ends.Error())
	}
	total, err := readEnds()
	if err != nil {
		return err
	}
	if err := catchUp(ctx, consumer, total); err != nil {
		return err
	}
	var failure atomic.Pointer[error]
	go func() { failure.Store(new(consumer.PollFetches(ctx).Err())) }() // returns only on Close
	if err := task.Sleep(ctx, r.plan.rest); err != nil {
		return err
	}
	return r.cost(ctx, func() error {
		for left := r.plan.window; left > 0; left -= offsetsInterval {
			began := time.Now()
			_, err := readEnds()
			if err := errors.Join(err, task.Sleep(ctx, min(left, offsetsInterval)-time.Since(began))); err != nil {
				return err
			}
		}
		if err := failure.Load(); err != nil {
			return errors.Join(errors.New("the consumer stopped waiting"), *err)
		}
		return nil
	})
}

// catchUp consumes that many records, and commits their offsets.
func catchUp(ctx context.Context, consumer *kgo.Client, unread int64) error {
	ctx, cancel := context.WithTimeout(ctx, rig.SettleTimeout)
	defer cancel()
	for unread > 0 {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("fetch with %d records left: %w", unread, err)
		}
		unread -= int64(fetches.NumRecords())
	}
	return consumer.CommitUncommittedOffsets(ctx)
}

// firstWrite writes twice to each of some idle partitions, one record at a time.
func (r *run) firstWrite(ctx context.Context) error {
	if err := r.awaitIdle(ctx, r.plan.idle); err != nil {
		return err
	}
	// Writes to another topic open the connections.
	if _, _, err := r.writeTwice(ctx, r.few); err != nil {
		return err
	}
	first, second, err := r.writeTwice(ctx, r.topics)
	if err == nil {
		r.add("median, ms", stats.Median(first))
		r.add("next write, ms", stats.Median(second))
	}
	r.written = time.Now()
	return err
}

// writeTwice returns the latencies in milliseconds, for up to firstWrites evenly spaced partitions.
func (r *run) writeTwice(ctx context.Context, topics []workload.Topic) (first, second []float64, err error) {
	layout, err := r.prober.layout(ctx, 0, topics)
	if err != nil {
		return nil, nil, err
	}
	all := partitionsOf(topics)
	n := min(firstWrites, len(all))
	for i := range n {
		to := all[i*len(all)/n]
		for _, latencies := range []*[]float64{&first, &second} {
			began := time.Now()
			if leader := layout.leaders[to]; leader < 0 || len(r.prober.write(ctx, leader, []partition{to})) == 0 {
				return nil, nil, fmt.Errorf("a write to partition %d of %s failed", to.index, to.topic)
			}
			*latencies = append(*latencies, 1e3*time.Since(began).Seconds())
		}
		if err := task.Sleep(ctx, 10*time.Millisecond); err != nil {
			return nil, nil, err
		}
	}
	return first, second, nil
}
