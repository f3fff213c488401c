package tiered

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/stats"
	"troupe/gateway/tools/task"
	"troupe/simulation/seaweed"
)

const (
	// coldBytes limits what one round reads. It is many times the brokers' caches.
	coldBytes = 3 << 30
	// The targets: the rate of cold reads relative to direct downloads, and a broker's extra memory.
	minColdRatio  = 0.5
	maxColdMemory = 256 << 20
)

// coldRound is three ways to read the same segments.
type coldRound struct {
	// Direct downloads the objects, and Fetch their batches from the brokers. Both discard the bytes.
	Direct coldRead `json:"direct"`
	Fetch  coldRead `json:"fetch"`
	// Consume also decodes the records, with franz-go.
	Consume coldRead `json:"consume"`
}

// coldRead is one measurement. CPU time is in seconds per GB.
type coldRead struct {
	Rate float64 `json:"bytes_per_second"`
	// Downloaded is what the brokers downloaded, relative to what was read.
	Downloaded float64 `json:"downloaded"`
	Requests   int64   `json:"broker_requests"`
	StoreCPU   float64 `json:"store_cpu"`
	BrokerCPU  float64 `json:"broker_cpu"`
	ClientCPU  float64 `json:"client_cpu"`
}

// String returns the rate and the CPU times.
func (r coldRead) String() string {
	return fmt.Sprintf("%4.0f MB/s; CPU seconds per GB: store %.2f, brokers %.2f, client %.2f; %d requests by brokers",
		r.Rate/1e6, r.StoreCPU, r.BrokerCPU, r.ClientCPU, r.Requests)
}

// coldSet returns each partition's first segments, and the offset at which they end. That is an
// estimate from their size, because all records are equally large.
func (b *tieredBench) coldSet(ctx context.Context) (segments [][]seaweed.Object, ends []int64, err error) {
	if segments, err = b.awaitRest(ctx); err != nil {
		return nil, nil, err
	}
	described, err := b.Admin.DescribeTopic(ctx, b.topic.Name)
	if err != nil {
		return nil, nil, err
	}
	for i, p := range described.Partitions {
		if p.Tier == nil || p.Tier.Bytes == 0 {
			return nil, nil, fmt.Errorf("partition %d reports no tiered records", i)
		}
		segments[i] = segments[i][:min(len(segments[i]), int(coldBytes/tieredPartitions/b.segmentBytes))]
		ends = append(ends, int64(float64(p.Tier.End)*float64(objectBytes(segments[i]))/float64(p.Tier.Bytes)))
	}
	return segments, ends, nil
}

// measureColdReads alternates between downloading segments and consuming their records. It first
// restarts the brokers, so that memory which the load has left does not hide what the reads need.
func (b *tieredBench) measureColdReads(ctx context.Context) error {
	if err := b.Cluster.Restart(ctx); err != nil {
		return err
	}
	segments, ends, err := b.coldSet(ctx)
	if err != nil {
		return err
	}
	b.Cluster.ResetPeakRSS()
	idle := b.peaks()
	var rounds []coldRound
	var ratios []float64
	for n := range b.rounds + 1 {
		r, err := b.coldRound(ctx, segments, ends)
		if err != nil {
			return err
		}
		if n == 0 {
			continue // it warms up the store's page cache and the brokers' heaps
		}
		rounds, ratios = append(rounds, r), append(ratios, r.Fetch.Rate/r.Direct.Rate)
		b.logf("round %d, %d MiB:", n, objectBytes(segments...)>>20)
		b.logf("  direct  %v", r.Direct)
		b.logf("  fetch   %v", r.Fetch)
		b.logf("  consume %v", r.Consume)
		if min(r.Fetch.Downloaded, r.Consume.Downloaded) < 0.9 {
			return errors.New("the read was not cold, because the brokers' caches hold too much of the topic; raise -mb")
		}
	}
	var extra int64
	for i, peak := range b.peaks() {
		extra = max(extra, peak-idle[i])
	}
	b.raw["cold"] = map[string]any{"rounds": rounds, "extra_memory_bytes": extra}
	b.judge(stats.Median(ratios) >= minColdRatio, "cold fetches reach %.3f of the direct rate (median; target %.2f)",
		stats.Median(ratios), minColdRatio)
	b.judge(extra <= maxColdMemory, "a broker's resident memory rises by at most %d MiB, from at most %d MiB (bound %d MiB)",
		extra>>20, slices.Max(idle)>>20, maxColdMemory>>20)
	return nil
}

// profileColdReads saves the brokers' profiles while they serve cold fetches.
func (b *tieredBench) profileColdReads(ctx context.Context) error {
	_, ends, err := b.coldSet(ctx)
	if err != nil {
		return err
	}
	return b.Cluster.SaveProfiles(ctx, filepath.Join(b.Directory, "cold"), b.profileTime, func() (err error) {
		for began := time.Now(); time.Since(began) < b.profileTime && err == nil; {
			_, err = b.topic.Skim(ctx, b.Cluster.Seeds, ends)
		}
		return err
	})
}

// peaks returns each broker's peak resident memory.
func (b *tieredBench) peaks() (all []int64) {
	for _, broker := range b.Cluster.Brokers {
		all = append(all, (&rig.Cluster{Brokers: []*rig.Server{broker}}).PeakRSS())
	}
	return all
}

func (b *tieredBench) coldRound(ctx context.Context, segments [][]seaweed.Object, ends []int64) (r coldRound, err error) {
	ctx, cancel := context.WithTimeout(ctx, rig.SettleTimeout)
	defer cancel()
	for _, m := range []struct {
		into *coldRead
		read func() (int64, error)
	}{
		{&r.Direct, func() (int64, error) { return objectBytes(segments...), b.downloadDirectly(ctx, segments) }},
		{&r.Fetch, func() (int64, error) { return b.topic.Skim(ctx, b.Cluster.Seeds, ends) }},
		{&r.Consume, func() (int64, error) { return b.topic.ReadPaced(ctx, b.Cluster.Seeds, ends, 0) }},
	} {
		*m.into, err = b.measureRead(ctx, m.read)
		for kerr.IsRetriable(err) && task.Sleep(ctx, time.Second) == nil { // leaders move after a restart
			*m.into, err = b.measureRead(ctx, m.read)
		}
		if err != nil {
			break
		}
	}
	return r, err
}

func (b *tieredBench) measureRead(ctx context.Context, read func() (int64, error)) (r coldRead, err error) {
	storeCPU := func() float64 {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", b.Store.PID()))
		return rig.CPUSeconds(stat)
	}
	var bytes, requests int64
	measure := func() (err error) {
		began, store, brokers, client := time.Now(), storeCPU(), b.Cluster.CPU(), rig.OwnCPU()
		bytes, err = read()
		gigabytes := float64(bytes) / 1e9
		r = coldRead{Rate: float64(bytes) / time.Since(began).Seconds(), StoreCPU: (storeCPU() - store) / gigabytes,
			BrokerCPU: (b.Cluster.CPU() - brokers) / gigabytes, ClientCPU: (rig.OwnCPU() - client) / gigabytes}
		return err
	}
	downloaded, err := b.growth(ctx, downloadedBytes, func() (err error) {
		requests, err = b.growth(ctx, downloads, measure)
		return err
	})
	r.Downloaded, r.Requests = float64(downloaded)/float64(bytes), requests
	return r, err
}

// downloadDirectly downloads whole segments with the brokers' S3 library, and discards them. Like the
// consumer, it reads all partitions at once.
func (b *tieredBench) downloadDirectly(ctx context.Context, segments [][]seaweed.Object) error {
	transport := &http.Transport{MaxIdleConnsPerHost: len(segments), DisableCompression: true}
	defer transport.CloseIdleConnections()
	s3, err := minio.NewCore(b.Store.Address(), &minio.Options{Region: seaweed.Region, Transport: transport,
		Creds: credentials.NewStaticV4(seaweed.AccessKey, seaweed.SecretKey, "")})
	if err != nil {
		return err
	}
	get := func(o seaweed.Object, buffer []byte) error {
		body, _, _, err := s3.GetObject(ctx, seaweed.Bucket, o.Key, minio.GetObjectOptions{})
		if err != nil {
			return fmt.Errorf("download %s: %w", o.Key, err)
		}
		defer body.Close()
		// The wrapper hides the small buffer of io.Discard's ReadFrom, which would slow the download.
		if n, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, body, buffer); err != nil || n != o.Size {
			return errors.Join(fmt.Errorf("download %s: got %d of %d bytes", o.Key, n, o.Size), err)
		}
		return nil
	}
	return task.All(segments, len(segments), func(list []seaweed.Object) (err error) {
		buffer := make([]byte, 1<<20)
		for n := 0; n < len(list) && err == nil; n++ {
			err = get(list[n], buffer)
		}
		return err
	})
}
