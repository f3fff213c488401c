package tiered

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
	"troupe/gateway/tools/task"
)

const (
	// journalBytes is the max size of a broker's journal.
	journalBytes = 128 << 20
	// logOverhead covers internal topics, and the log segments that are only partly tiered.
	logOverhead = 32 << 20
	// failoverTime is how many seconds of writes a disk may hold in addition, because uploads stop
	// during a failover and the producer then catches up.
	failoverTime = 15 * time.Second
	// minCatchUp is the least time that uploads get after an outage. It exceeds their longest back-off.
	minCatchUp = 15 * time.Second
	diskPeriod = 250 * time.Millisecond
)

// diskUse is the size of the largest data directory during the load, in bytes.
type diskUse struct {
	Bound int64 `json:"bound_bytes"`
	// Peak covers the Samples for which the store was up and uploads had had time to catch up.
	// OutagePeak covers the others.
	Peak          int64 `json:"peak_bytes"`
	Samples       int   `json:"samples"`
	OutagePeak    int64 `json:"outage_peak_bytes"`
	OutageSamples int   `json:"outage_samples"`
}

// restBound returns the size of a data directory without a backlog. Each partition also keeps the
// records of a segment that is not full yet.
func (b *tieredBench) restBound() int64 {
	return tieredPartitions*(b.localBytes+b.segmentBytes) + logOverhead + journalBytes
}

// loadBound adds to restBound one upload in progress per partition, and the writes of a failover.
func (b *tieredBench) loadBound() int64 {
	return b.restBound() + tieredPartitions*b.segmentBytes +
		int64(float64(b.megabytes)*1e6*failoverTime.Seconds()/b.loadTime.Seconds())
}

// diskBytes returns the space that the files in a directory take.
func diskBytes(directory string) (bytes int64) {
	_ = filepath.WalkDir(directory, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return nil // the broker has deleted it
		}
		if info, err := entry.Info(); err == nil {
			bytes += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return nil
	})
	return bytes
}

func (b *tieredBench) largestDisk() (bytes int64) {
	for i := range tieredBrokers {
		bytes = max(bytes, diskBytes(b.Cluster.Data(i)))
	}
	return bytes
}

// write fills the topic at an even rate.
func (b *tieredBench) write(ctx context.Context) error {
	producer, err := b.topic.NewPaced(b.Cluster.Seeds, 20*time.Millisecond)
	if err != nil {
		return err
	}
	defer producer.Close()
	b.logf("writing %d MB in %v to %d partitions, with %d MiB of local retention and %d MiB segments",
		b.megabytes, b.loadTime, tieredPartitions, b.localBytes>>20, b.segmentBytes>>20)
	ctx, cancel := context.WithTimeout(ctx, 2*b.loadTime+rig.SettleTimeout)
	defer cancel()
	began, records := time.Now(), b.megabytes*1e6/workload.BulkValueBytes
	if _, err := producer.Write(ctx, records, b.loadTime); err != nil {
		return err
	}
	b.ends, b.raw["load_seconds"] = producer.Ends, time.Since(began).Seconds()
	b.logf("%d records were acknowledged in %.0f s", records, time.Since(began).Seconds())
	return nil
}

// writeWithFaults is write while processes are killed and paused. It samples the brokers' disks.
func (b *tieredBench) writeWithFaults(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var exemptUntil atomic.Pointer[time.Time]
	exemptUntil.Store(new(time.Time))
	var running sync.WaitGroup
	for _, task := range []func() error{
		func() error { return b.write(ctx) },
		func() error { return b.injectFaults(ctx, func(t time.Time) { exemptUntil.Store(&t) }) },
	} {
		running.Go(func() {
			if err := task(); err != nil {
				cancel(err)
			}
		})
	}
	sampling, stop := context.WithCancel(context.Background())
	go func() {
		running.Wait()
		stop()
	}()
	use := diskUse{Bound: b.loadBound()}
	for task.Sleep(sampling, diskPeriod) == nil {
		if bytes := b.largestDisk(); time.Now().Before(*exemptUntil.Load()) {
			use.OutagePeak, use.OutageSamples = max(use.OutagePeak, bytes), use.OutageSamples+1
		} else {
			use.Peak, use.Samples = max(use.Peak, bytes), use.Samples+1
		}
	}
	if err := context.Cause(ctx); err != nil {
		return err
	}
	b.raw["disk"] = use
	b.judge(use.Samples > 0 && use.Peak <= use.Bound, "largest data directory while the store is up: %d MiB in %d samples "+
		"(bound %d MiB); during and after its outages: %d MiB in %d samples",
		use.Peak>>20, use.Samples, use.Bound>>20, use.OutagePeak>>20, use.OutageSamples)
	return nil
}

// injectFaults spreads faults over the load, one at a time. It passes to exempt the time until which
// an outage of the store may have left a backlog.
func (b *tieredBench) injectFaults(ctx context.Context, exempt func(until time.Time)) error {
	const store = -1
	faults := []struct {
		broker int
		kill   bool
	}{{0, true}, {store, false}, {1, false}, {2, true}, {store, true}, {0, false}, {1, true}}
	began, gap := time.Now(), b.loadTime/time.Duration(len(faults)+1)
	for n, f := range faults {
		if task.Sleep(ctx, time.Until(began.Add(time.Duration(n+1)*gap))) != nil {
			return ctx.Err()
		}
		what, whom := map[bool]string{false: "pause", true: "kill"}[f.kill], fmt.Sprint("broker ", f.broker)
		var err error
		from := time.Since(began)
		if f.broker == store {
			whom = "the store"
			exempt(began.Add(24 * time.Hour))
			err = b.disruptStore(ctx, f.kill, gap/2)
			exempt(time.Now().Add(max(gap, minCatchUp)))
		} else {
			err = b.disruptBroker(ctx, f.broker, f.kill, gap/4)
		}
		if err != nil {
			return fmt.Errorf("%s of %s: %w", what, whom, err)
		}
		b.logf("%3.0f s to %3.0f s: %s of %s", from.Seconds(), time.Since(began).Seconds(), what, whom)
	}
	return nil
}

// disruptStore pauses the store for d, or kills it. It then takes about 15 s to start.
func (b *tieredBench) disruptStore(ctx context.Context, kill bool, d time.Duration) error {
	if kill {
		b.Store.Kill()
		return b.Store.Restart(ctx)
	}
	b.Store.Pause()
	defer b.Store.Resume()
	_ = task.Sleep(ctx, d)
	return nil
}

// disruptBroker pauses or kills a broker for d.
func (b *tieredBench) disruptBroker(ctx context.Context, i int, kill bool, d time.Duration) error {
	broker := b.Cluster.Brokers[i]
	if !broker.Running() {
		return errors.New("it has exited on its own")
	}
	if kill {
		broker.Kill()
		_ = task.Sleep(ctx, d)
		return b.Cluster.StartAgain(ctx, i)
	}
	broker.Signal(syscall.SIGSTOP)
	defer broker.Signal(syscall.SIGCONT)
	_ = task.Sleep(ctx, d)
	return nil
}
