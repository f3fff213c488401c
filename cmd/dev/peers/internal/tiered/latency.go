package tiered

import (
	"context"
	"errors"
	"syscall"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/internal/stats"
)

const (
	// A latency measurement writes about one default segment to each of probePartitions.
	probePartitions = 3
	probeRecords    = probePartitions * rig.FullSegmentBytes / workload.BulkValueBytes
	probeLocalBytes = "8388608"
	// maxSlowdown is the target for p99 latency, relative to the baseline.
	maxSlowdown = 2.0
)

// latencyRound has the producer's p99 latency in three consecutive measurements.
type latencyRound struct {
	Baseline  float64 `json:"baseline_ms"`
	Uploads   float64 `json:"uploads_ms"`
	ColdReads float64 `json:"cold_reads_ms"`
	Uploaded  int64   `json:"uploaded_bytes"`
	ColdRate  float64 `json:"cold_bytes_per_second"`
}

// probe is a topic and its producer.
type probe struct {
	workload.Topic
	*workload.Paced
}

// measureLatency alternates between three loads with the same producer rate: on a topic whose old
// records are deleted, on one whose old records are uploaded, and on the first during cold reads.
func (b *tieredBench) measureLatency(ctx context.Context) (err error) {
	_, ends, err := b.coldSet(ctx)
	if err != nil {
		return err
	}
	plain, err := b.openProbe(ctx, "plain", map[string]string{"retention.bytes": probeLocalBytes})
	if err != nil {
		return err
	}
	defer plain.Close()
	uploading, err := b.openProbe(ctx, "uploading",
		map[string]string{"remote.storage.enable": "true", "local.retention.bytes": probeLocalBytes})
	if err != nil {
		return err
	}
	defer uploading.Close()
	b.DeprioritizeStore()
	var rounds []latencyRound
	var baseline, uploads, coldReads []float64
	for n := range b.rounds {
		r, err := b.latencyRound(ctx, plain, uploading, ends)
		if err != nil {
			return err
		}
		rounds, baseline = append(rounds, r), append(baseline, r.Baseline)
		uploads, coldReads = append(uploads, r.Uploads), append(coldReads, r.ColdReads)
		b.logf("round %d, p99 at %.0f MB/s: baseline %.1f ms, %.1f ms while %d MiB are uploaded, %.1f ms during cold reads "+
			"at %.0f MB/s", n+1, probeRecords*workload.BulkValueBytes/1e6/b.roundTime.Seconds(), r.Baseline,
			r.Uploads, r.Uploaded>>20, r.ColdReads, r.ColdRate/1e6)
		if r.Uploaded == 0 || r.ColdRate < 0.8*b.coldRate*1e6 {
			b.judge(false, "round %d had no upload, or the cold reader did not keep its pace", n+1)
		}
	}
	b.raw["latency"] = rounds
	judge := func(during string, p99 []float64) {
		ratio := stats.Median(p99) / stats.Median(baseline)
		b.judge(ratio <= maxSlowdown, "p99 during %s is %.2f times the baseline: %.1f ms against %.1f ms (medians; target %.0f)",
			during, ratio, stats.Median(p99), stats.Median(baseline), maxSlowdown)
	}
	judge("uploads", uploads)
	judge("cold reads", coldReads)
	return errors.Join(b.Admin.PurgeTopic(ctx, plain.Name), b.Admin.PurgeTopic(ctx, uploading.Name))
}

// openProbe creates a topic, and fills its partitions unevenly, so that their uploads are spread over
// a measurement.
func (b *tieredBench) openProbe(ctx context.Context, name string, configs map[string]string) (p probe, err error) {
	p.Topic = workload.Topic{Name: name, Partitions: probePartitions, Replicas: tieredBrokers, Configs: configs}
	if err := p.Create(ctx, b.Cluster.Seeds); err != nil {
		return p, err
	}
	if p.Paced, err = p.NewPaced(b.Cluster.Seeds, 0); err != nil {
		return p, err
	}
	ctx, cancel := context.WithTimeout(ctx, rig.SettleTimeout)
	defer cancel()
	for i := range int64(probePartitions) {
		if _, err := p.Write(ctx, (i+1)*probeRecords/probePartitions/probePartitions, time.Second, int32(i)); err != nil {
			p.Close()
			return p, err
		}
	}
	return p, nil
}

func (b *tieredBench) latencyRound(ctx context.Context, plain, uploading probe, ends []int64) (r latencyRound, err error) {
	ctx, cancel := context.WithTimeout(ctx, 3*b.roundTime+rig.SettleTimeout)
	defer cancel()
	measure := func(p probe) (milliseconds float64, err error) {
		// Neither an upload nor the store's write-back of it may delay a later measurement.
		if err := b.AwaitUploads(ctx, uploading.Name, rig.FullSegmentBytes); err != nil {
			return 0, err
		}
		syscall.Sync()
		p99, err := p.Write(ctx, probeRecords, b.roundTime)
		return p99.Seconds() * 1000, err
	}
	if r.Baseline, err = measure(plain); err != nil {
		return r, err
	}
	r.Uploaded, err = b.growth(ctx, rig.UploadedBytes, func() (err error) {
		r.Uploads, err = measure(uploading)
		return err
	})
	if err != nil {
		return r, err
	}
	r.ColdRate, err = b.duringColdReads(ctx, ends, func() (err error) {
		r.ColdReads, err = measure(plain)
		return err
	})
	return r, err
}

// duringColdReads calls do while a paced consumer reads tiered records, and returns the consumer's rate.
func (b *tieredBench) duringColdReads(ctx context.Context, ends []int64, do func() error) (bytesPerSecond float64, err error) {
	reading, stop := context.WithCancel(ctx)
	defer stop()
	began, ended := time.Now(), make(chan error, 1)
	var total int64
	go func() {
		var err error
		for err == nil {
			var bytes int64
			bytes, err = b.topic.ReadPaced(reading, b.Cluster.Seeds, ends, b.coldRate*1e6)
			total += bytes
		}
		if reading.Err() != nil {
			err = nil
		}
		ended <- err
	}()
	err = do()
	stop()
	err = errors.Join(err, <-ended)
	return float64(total) / time.Since(began).Seconds(), err
}
