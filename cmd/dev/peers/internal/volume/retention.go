package volume

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
)

// kafkaRetention makes Kafka delete within a run. By default it would look for segments of 1 GiB
// every five minutes.
const kafkaRetention = `log.segment.bytes=16777216
log.retention.check.interval.ms=1000
log.initial.task.delay.ms=1000
log.segment.delete.delay.ms=0
`

// phase is one of the measurements that a run compares.
type phase struct {
	workload.Result
	runCost
	expired int64 // records that the log starts have passed
	deleted int64 // bytes of segment files
}

func (p phase) bytes() float64 { return float64(p.Records * workload.StreamRecordBytes) }
func (p phase) mbps() float64  { return p.bytes() / p.seconds / 1e6 }

// sustainedMBps is mbps, unless deletion falls behind. The disk would then fill, so only the deleted
// bytes count. Files go in bursts, and a measurement may just miss one, hence the tolerance.
func (p phase) sustainedMBps() float64 {
	if deleted := float64(p.deleted); deleted < p.bytes()*2/3 {
		return deleted / p.seconds / 1e6
	}
	return p.mbps()
}

// retention measures the max throughput without retention. It then limits the topic to its current
// size, so that it must delete as much as it writes, and measures again.
func (r *volumeRun) retention(ctx context.Context) error {
	if err := r.start(ctx, 1); err != nil {
		return err
	}
	if err := r.warm(ctx); err != nil {
		return err
	}
	none, err := r.writeCold(ctx, r.plan.duration)
	if err != nil {
		return err
	}
	limit := map[string]string{"retention.bytes": fmt.Sprint(r.stream.AcknowledgedBytes() / int64(r.row.partitions))}
	if err := workload.SetConfigs(ctx, r.cluster.Seeds, kmsg.ConfigResourceTypeTopic, loadTopic, limit); err != nil {
		return err
	}
	if _, err := r.writeCold(ctx, r.plan.settle); err != nil {
		return err
	}
	deleting, err := r.writeCold(ctx, r.plan.duration)
	if err != nil {
		return err
	}
	f, share := &r.figures, float64(deleting.deleted)/deleting.bytes()
	f.add("none MB/s", none.mbps())
	f.add("deleting MB/s", deleting.mbps())
	f.add("deleted/written", share)
	f.add("sustained/none", deleting.sustainedMBps()/none.mbps())
	f.add("read MB", deleting.ReadBytes/1e6)
	f.add("bytes/byte", deleting.WrittenBytes/deleting.bytes())
	f.add("IOPS", deleting.Operations/deleting.seconds)
	f.add("CPU %", 100*deleting.brokerCPU/deleting.seconds)
	if none.Records == 0 || deleting.Records == 0 || deleting.expired < deleting.Records/2 {
		return fmt.Errorf("too few records expired; raise -duration or -settle: %v", r.figures)
	}
	return r.stream.Verify(ctx)
}

// writeCold drops the partitions' files from the page cache, and applies the load for d. It needs
// and leaves no dirty pages.
func (r *volumeRun) writeCold(ctx context.Context, d time.Duration) (p phase, err error) {
	files := r.logFiles()
	for path := range files {
		rig.Evict(path, 0, 0)
	}
	earlier := files.deletedBytes()
	p, err = r.observePhase(ctx, func() (workload.Result, error) {
		result, err := r.write(ctx, d)
		return result, errors.Join(err, rig.WriteBack(r.data))
	})
	p.deleted = files.deletedBytes() - earlier
	return p, err
}

// expiry measures the latency of slowly written partitions before and while their records expire.
func (r *volumeRun) expiry(ctx context.Context) error {
	if err := r.start(ctx, 1); err != nil {
		return err
	}
	// The margin covers the first write to each partition, and the write-back after the warm-up.
	margin := 5*time.Second + time.Duration(r.row.partitions)*3*time.Millisecond
	retention := r.plan.warmUpOf(r.system) + r.plan.duration + margin
	r.configs = map[string]string{"retention.ms": fmt.Sprint(retention.Milliseconds())}
	if err := r.warm(ctx); err != nil {
		return err
	}
	load := func() (workload.Result, error) { return r.write(ctx, r.plan.duration) }
	before, err := r.observePhase(ctx, load)
	if err != nil {
		return err
	}
	if before.expired > 0 {
		return errors.New("records expired during the first measurement, because the warm-up was too slow")
	}
	if _, err := r.write(ctx, time.Until(r.opened.Add(retention+r.plan.settle))); err != nil {
		return err
	}
	// The kernel writes pages back after 30 s, which must not fall into only one of the measurements.
	if err := rig.WriteBack(r.data); err != nil {
		return err
	}
	during, err := r.observePhase(ctx, load)
	if err != nil {
		return err
	}
	f := &r.figures
	f.add("p99 before ms", 1e3*before.P99.Seconds())
	f.add("p99 during ms", 1e3*during.P99.Seconds())
	f.add("during/before", during.P99.Seconds()/before.P99.Seconds())
	f.add("p50 during ms", 1e3*during.P50.Seconds())
	f.add("expired/written", float64(during.expired)/float64(during.Records))
	f.add("IOPS before", before.Operations/before.seconds)
	f.add("IOPS during", during.Operations/during.seconds)
	f.add("CPU %", 100*during.brokerCPU/during.seconds)
	// Kafka keeps expired records until their whole segment has expired.
	if during.Records == 0 || during.expired < during.Records/2 && !r.system.isKafka() {
		return fmt.Errorf("too few records expired during the measurement: %v", r.figures)
	}
	return r.stream.Verify(ctx)
}

// observePhase measures a load, and how far the log starts advance meanwhile.
func (r *volumeRun) observePhase(ctx context.Context, load func() (workload.Result, error)) (p phase, err error) {
	before, err := r.total(ctx, logStarts)
	if err != nil {
		return p, err
	}
	p.runCost, err = r.observe(ctx, func() (err error) {
		p.Result, err = load()
		return err
	})
	if err != nil {
		return p, err
	}
	after, err := r.total(ctx, logStarts)
	p.expired = after - before
	return p, err
}
