package real

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"troupe/gateway/client"
	"troupe/simulation/timeline"
)

// The keys of Report.Faults for devices. onAll is the suffix for a fault of three brokers at once.
const (
	powerCut    = "power cut"
	writeErrors = "write errors"
	onAll       = " on all"
)

var (
	errNotInjected = errors.New("unaffected by the fault")
	errNoProgress  = errors.New("not acknowledging writes")
	errNewIdentity = errors.New("lost its identity")
)

// deviceFault injects a fault into some brokers, and returns when they run again.
type deviceFault func(r *run, ctx context.Context, victims []*broker) error

// injectDeviceFaults injects the power cuts. Write errors follow the first two and half of the
// others. They hit the victims of the next cut, which reveals what they left only in the page cache.
func (r *run) injectDeviceFaults(ctx context.Context) {
	victims := r.brokers
	for n := range r.shape.devices.Cuts {
		cut := (*run).cutDuringFlush
		if n >= 2 && r.random.IntN(3) == 0 {
			cut = (*run).cutPower
		}
		r.injectDeviceFault(ctx, powerCut, cut, victims)
		if victims = r.brokers; n%2 == 0 {
			victims = []*broker{r.brokers[r.random.IntN(len(r.brokers))]}
		}
		if n < 2 || r.random.IntN(2) == 0 {
			r.injectDeviceFault(ctx, writeErrors, (*run).failWrites, victims)
		}
	}
}

// injectDeviceFault injects one fault while all partitions acknowledge writes, unless the run has ended.
func (r *run) injectDeviceFault(ctx context.Context, name string, inject deviceFault, victims []*broker) {
	source := victims[0].name
	if len(victims) > 1 {
		name, source = name+onAll, "all"
	}
	sleep(ctx, r.between(0, maxFaultGap))
	err := errors.Join(ctx.Err(), r.awaitProgress(ctx))
	if err == nil {
		r.record(timeline.KindFault, source, "%s", name)
		err = inject(r, ctx, victims)
	}
	if err == nil {
		err = r.awaitHealthy(ctx)
	}
	if err != nil {
		r.fail(ctx, fmt.Sprintf("%s (%s)", name, source), err)
		_ = requestAll(victims, "ok") // a process that waits for a flush cannot be killed
		r.load.stop()                 // there may be no broker to flush to
		return
	}
	r.tracef(source, "%s ended", name)
	r.report.Faults[name]++
}

// awaitProgress waits until every partition has acknowledged a new write.
func (r *run) awaitProgress(ctx context.Context) error {
	since := r.chronicle.now()
	return r.until(ctx, settleTimeout, errNoProgress, func(context.Context, *client.Client) string {
		return r.stalled(since)
	})
}

// stalled names the partitions that have acknowledged nothing sent since a time, or returns "".
func (r *run) stalled(since time.Duration) string {
	if silent := r.load.silent(since); len(silent) > 0 {
		return fmt.Sprintf("partitions %v have acknowledged nothing", silent)
	}
	return ""
}

// requestAll sends a request to the volumes of some brokers at once.
func requestAll(victims []*broker, request string) error {
	return concurrently(victims, func(b *broker) error { return b.volume.do(request) })
}

// cutDuringFlush cuts the power while a device has unflushed writes, which is rare at a random time.
func (r *run) cutDuringFlush(ctx context.Context, victims []*broker) error {
	if r.random.IntN(2) == 0 {
		if err := requestAll(victims, "writeback"); err != nil {
			return err
		}
	}
	if err := requestAll(victims, "hold"); err != nil {
		return err
	}
	// One is enough: a follower gets nothing to write while its leaders wait.
	err := r.until(ctx, settleTimeout, errNotInjected, func(context.Context, *client.Client) string {
		for _, b := range victims {
			if status, err := b.volume.query("status"); err != nil {
				return err.Error()
			} else if status.CachedBlocks > 0 {
				return ""
			}
		}
		return "no device has unflushed writes"
	})
	if err != nil {
		return err
	}
	sleep(ctx, r.between(0, 200*time.Millisecond)) // time for an acknowledgement that does not wait for its flush
	return r.cutPower(ctx, victims)
}

// survivalPercents are the chances with which a power cut keeps each unflushed write.
var survivalPercents = []int{0, 0, 20, 50, 50, 80, 100}

// cutPower is cutKeeping with a random chance.
func (r *run) cutPower(ctx context.Context, victims []*broker) error {
	return r.cutKeeping(ctx, victims, survivalPercents[r.random.IntN(len(survivalPercents))])
}

// cutKeeping cuts the power of brokers and their devices, and starts them again. If the others
// are a quorum, they must serve meanwhile.
func (r *run) cutKeeping(ctx context.Context, victims []*broker, percent int) error {
	request := fmt.Sprint("cut ", percent)
	err := concurrently(victims, func(b *broker) error {
		b.allowExit()
		if err := b.volume.do(request); err != nil {
			return err
		}
		b.kill()
		if b.volume.writable() {
			return fmt.Errorf("the file system of %s is %w", b.name, errNotInjected)
		}
		return nil
	})
	if err == nil && len(victims) < len(r.brokers) {
		err = r.awaitProgress(ctx)
	}
	if err != nil {
		return err
	}
	nodes := r.nodes()
	if err := concurrently(victims, func(b *broker) error { return b.reboot(ctx) }); err != nil {
		return err
	}
	if now := r.nodes(); !slices.Equal(nodes, now) {
		return fmt.Errorf("a broker %w: the IDs were %v, and are %v", errNewIdentity, nodes, now)
	}
	return nil
}

// reboot kills the broker, mounts its file system again, and starts it.
func (b *broker) reboot(ctx context.Context) error {
	b.kill()
	if err := b.volume.do("remount"); err != nil {
		return err
	}
	return b.start(ctx)
}

// failedWriteCounts are the lengths of a series of write errors. A file system survives a short one
// if that misses its journal.
var failedWriteCounts = []int{1, 1, 1, 3, math.MaxInt32}

// failWrites makes devices fail writes for a while, and waits until the cluster has recovered.
func (r *run) failWrites(ctx context.Context, victims []*broker) error {
	before := map[*broker]int{}
	for _, b := range victims {
		b.allowExit() // recoverFromErrors accepts that only if the file system has shut down
		before[b] = b.volume.counters.FailedWrites
	}
	request := fmt.Sprint("fail ", failedWriteCounts[r.random.IntN(len(failedWriteCounts))])
	if err := requestAll(victims, request); err != nil {
		return err
	}
	err := r.until(ctx, settleTimeout, errNotInjected, func(context.Context, *client.Client) string {
		for _, b := range victims {
			if status, err := b.volume.query("status"); err != nil {
				return err.Error()
			} else if status.FailedWrites == before[b] {
				return "no write of " + b.name + " has failed"
			}
		}
		return ""
	})
	if err != nil {
		return err
	}
	// The first error usually disables the commit journal, so that later ones hit the logs.
	for range r.random.IntN(4) {
		sleep(ctx, r.between(0, 300*time.Millisecond))
		if err := requestAll(victims, request); err != nil {
			return err
		}
	}
	sleep(ctx, r.between(0, 500*time.Millisecond))
	if err := requestAll(victims, "ok"); err != nil {
		return err
	}
	if r.random.IntN(3) == 0 { // A new process does not know that the page cache differs from the disk.
		for _, b := range victims {
			r.tracef(b.name, "restarting without a remount")
			b.kill()
			if err := b.spawn(); err != nil {
				return err
			}
			b.allowExit()
		}
	}
	return r.recoverFromErrors(ctx, victims)
}

// recoverFromErrors waits until the cluster is healthy and acknowledges writes. It reboots brokers
// whose file system has shut down, as an operator would. The others must recover by themselves.
func (r *run) recoverFromErrors(ctx context.Context, victims []*broker) error {
	for {
		var failed []*broker
		since := r.chronicle.now()
		err := r.until(ctx, settleTimeout, errNotHealthy, func(ctx context.Context, c *client.Client) string {
			// A file system may notice an error long after the write.
			failed = slices.DeleteFunc(slices.Clone(victims), func(b *broker) bool { return b.volume.writable() })
			if len(failed) > 0 {
				return ""
			}
			if stalled := r.stalled(since); stalled != "" {
				return stalled
			}
			return r.missing(ctx, c)
		})
		if err != nil || len(failed) == 0 {
			return err
		}
		for _, b := range failed {
			r.tracef(b.name, "the file system has shut down; rebooting")
			r.report.Devices.Remounts++
		}
		if err := concurrently(failed, func(b *broker) error { return b.reboot(ctx) }); err != nil {
			return err
		}
		victims = slices.DeleteFunc(slices.Clone(victims), func(b *broker) bool { return slices.Contains(failed, b) })
	}
}
