package suite

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"syscall"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/results"
	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/troupe/bench"
)

// probe measures the disk once per round of the workloads whose verdict depends on it.
func (s *suite) probe(series *results.Series) error {
	writes := series.Kind == workload.Write || series.Kind == workload.Long || series.Kind == workload.Follow
	if !slices.Contains(s.systems, results.Kafka) || !writes && series.Kind != workload.Latency {
		return nil
	}
	s.settle()
	var d time.Duration
	if writes {
		const maxBytesPerSecond = 2e9
		d = s.duration / 4
		if err := rig.TouchPages(s.directory, int64(maxBytesPerSecond*d.Seconds())); err != nil {
			return err
		}
	}
	disk, err := rig.ProbeDisk(s.directory, d)
	series.Disk = append(series.Disk, disk)
	return err
}

// sum adds up a figure of all clusters.
func (s *suite) sum(figure func(*rig.Cluster) float64) (total float64) {
	for _, c := range s.clusters {
		total += figure(c)
	}
	return total
}

// settle keeps one run's deferred work out of the next. It collects the client's garbage, writes
// back the page cache, and waits for the brokers to become idle: for up to half a second, or ten
// times as long while a JVM is compiling.
func (s *suite) settle() {
	const interval, busyShare, limit = 100 * time.Millisecond, 0.35, 500 * time.Millisecond
	runtime.GC()
	syscall.Sync()
	for began := time.Now(); time.Since(began) < 10*limit; {
		jit, all := s.sum((*rig.Cluster).JITCPU), s.sum((*rig.Cluster).CPU)
		time.Sleep(interval)
		busy := busyShare * interval.Seconds()
		if s.sum((*rig.Cluster).CPU)-all < busy || time.Since(began) > limit && s.sum((*rig.Cluster).JITCPU)-jit < busy {
			return
		}
	}
}

// sample measures one run on a settled machine.
func (s *suite) sample(ctx context.Context, c *contender, series *results.Series, d time.Duration) (results.Sample, error) {
	s.settle()
	switch series.Kind {
	case workload.Memory:
		c.cluster.ResetPeakRSS()
		sample, err := s.measure(ctx, c, d)
		sample.PeakRSS = c.cluster.PeakRSS()
		return sample, err
	case workload.Write, workload.Follow:
		if c.name == results.Ceiling {
			break
		}
		var largest int64
		for _, run := range slices.Concat(series.WarmUp[c.name], series.Rounds[c.name]) {
			largest = max(largest, run.Bytes)
		}
		if err := rig.TouchPages(s.directory, min(largest*int64(s.size)*5/4, maxTopicBytes)); err != nil {
			return results.Sample{}, err
		}
		return s.measureAndEvict(ctx, c, d)
	}
	return s.measure(ctx, c, d)
}

// measureAndEvict frees the pages that the run wrote, for the next run to reuse.
func (s *suite) measureAndEvict(ctx context.Context, c *contender, d time.Duration) (results.Sample, error) {
	sizes := c.cluster.FileSizes()
	sample, err := s.measure(ctx, c, d)
	syscall.Sync()
	c.cluster.EvictAppended(sizes)
	return sample, err
}

func (s *suite) measure(ctx context.Context, c *contender, d time.Duration) (results.Sample, error) {
	if err := rig.CheckFreeSpace(s.directory); err != nil {
		return results.Sample{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, d+stepTime)
	defer cancel()
	jit, machine := c.cluster.JITCPU(), bench.Watch()
	all, brokers, client := s.sum((*rig.Cluster).CPU), c.cluster.CPU(), rig.OwnCPU()
	r, err := c.load.Run(ctx, d)
	all, brokers, client = s.sum((*rig.Cluster).CPU)-all, c.cluster.CPU()-brokers, rig.OwnCPU()-client
	c.written += r.Bytes
	if err == nil && r.Records == 0 {
		err = errors.New("the run completed no records")
	}
	return results.Sample{
		Records: r.Records, Bytes: r.Bytes, Seconds: r.Elapsed.Seconds(), P50: 1e3 * r.P50.Seconds(), P99: 1e3 * r.P99.Seconds(),
		BrokerCPU: brokers, JITCPU: max(c.cluster.JITCPU()-jit, 0), ClientCPU: client, IdleCPU: max(all-brokers, 0),
		Steal: machine().Stolen,
	}, err
}

// warmUpRun is the max duration of one run of the warm-up.
const warmUpRun = time.Second

// warm runs the load without counting it: once for Troupe, and for Kafka until it is warm or has
// used up s.warmUpLeft.
func (s *suite) warm(ctx context.Context, c *contender, series *results.Series) error {
	if series.Kind == workload.Memory {
		return nil
	}
	began := time.Now()
	if c.isKafka() {
		// On a few saturated CPUs, the compilers otherwise need minutes to work through their queues.
		c.cluster.ReniceCompilers(-10)
		defer c.cluster.ReniceCompilers(0)
		defer func() { s.warmUpLeft = max(s.warmUpLeft-time.Since(began), 0) }()
	}
	measure := s.measure
	if series.Kind == workload.Write || series.Kind == workload.Follow {
		measure = s.measureAndEvict
	}
	for {
		sample, err := measure(ctx, c, min(s.duration, warmUpRun))
		if err == nil {
			err = s.limitTopic(ctx, c)
		}
		if err != nil {
			return err
		}
		series.WarmUp[c.name] = append(series.WarmUp[c.name], sample)
		// The topic with fsync runs almost the same code as the one without.
		shared := c.name == results.KafkaFsync && len(series.WarmUp[results.Kafka]) > 0
		if !c.isKafka() || shared || isWarm(series.WarmUp[c.name]) {
			return nil
		}
		if time.Since(began) >= s.warmUpLeft {
			series.Cold = true
			return nil
		}
	}
}

// isWarm reports whether a JVM's last two runs were at most 3 % faster than its best earlier run,
// and spent less than 5 % of their time compiling. The rate alone can be flat for many seconds
// while the compilers are busy.
func isWarm(runs []results.Sample) bool {
	const recent, maxGain, maxJITShare = 2, 1.03, 0.05
	if len(runs) <= recent {
		return false
	}
	var best, jit, seconds float64
	for _, r := range runs[:len(runs)-recent] {
		best = max(best, r.Rate())
	}
	for _, r := range runs[len(runs)-recent:] {
		if r.Rate() > maxGain*best {
			return false
		}
		jit, seconds = jit+r.JITCPU, seconds+r.Seconds
	}
	return jit < maxJITShare*seconds
}
