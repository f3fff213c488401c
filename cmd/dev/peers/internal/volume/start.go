package volume

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
)

// coldStart cuts the power under load, and measures the next start. Times count from the start of the
// process. A client writes to every partition as soon as the broker listens, as producers would.
func (r *volumeRun) coldStart(ctx context.Context) error {
	if err := r.start(ctx, 1); err != nil {
		return err
	}
	if err := r.open(ctx); err != nil {
		return err
	}
	r.stream.Ledger = new(workload.Ledger)
	if err := r.cutUnderLoad(ctx); err != nil {
		return err
	}
	began := time.Now()
	before, err := r.volume.do("remount")
	if err != nil {
		return err
	}
	r.figures.add("mount s", time.Since(began).Seconds())
	began = time.Now()
	if err := r.cluster.StartAgain(ctx, 0); err != nil {
		return err
	}
	r.figures.add("listening s", time.Since(began).Seconds())
	if err := r.profiled(ctx, func() error { return r.awaitRecovery(ctx, began, before) }); err != nil {
		return err
	}
	records, err := r.stream.Ledger.Verify(ctx, r.cluster.Seeds, r.topic)
	r.figures.add("verified records", float64(records))
	return err
}

// cutUnderLoad cuts the power while requests are in flight, and ends the broker and its clients.
func (r *volumeRun) cutUnderLoad(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error, 1)
	go func() {
		_, err := r.stream.RunWhile(ctx, func(time.Duration) bool { return true })
		ended <- err
	}()
	select {
	case err := <-ended:
		return fmt.Errorf("before the power cut: %w", err)
	case <-time.After(r.plan.duration):
	}
	_, err := r.volume.do("cut 50")
	r.cluster.Brokers[0].Kill()
	stop()
	<-ended
	r.stream.Close()
	return err
}

// awaitRecovery waits until the broker is ready, and every partition has acknowledged a write.
func (r *volumeRun) awaitRecovery(ctx context.Context, began time.Time, before deviceCounters) error {
	var writable time.Duration
	written := make(chan error, 1)
	go func() {
		err := r.topic.Touch(ctx, r.cluster.Seeds)
		writable = time.Since(began)
		written <- err
	}()
	err := rig.Await(ctx, "waiting for readiness", func() error {
		return rig.Download(ctx, "http://"+r.cluster.HTTP[0]+"/readyz", filepath.Join(r.cluster.Directory, "readyz.json"))
	})
	ready := time.Since(began)
	if err := errors.Join(err, <-written); err != nil {
		return err
	}
	after, err := r.counters()
	used, f := after.since(before), &r.figures
	f.add("ready s", ready.Seconds())
	f.add("writable s", writable.Seconds())
	f.add("operations", used.Operations)
	f.add("flushes", used.Flushes)
	f.add("read MB", used.ReadBytes/1e6)
	f.add("written MB", used.WrittenBytes/1e6)
	f.add("CPU s", r.cluster.CPU())
	f.add("RSS MiB", float64(r.cluster.PeakRSS())/(1<<20))
	return err
}
