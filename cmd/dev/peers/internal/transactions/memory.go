package transactions

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
)

const (
	// memoryProducers is high so that many transactions share each fsync.
	memoryProducers = 256
	memorySamples   = 10
)

// txnSample is the broker's state at one point of the memory test.
type txnSample struct {
	When          string  `json:"when"`
	Seconds       float64 `json:"seconds"` // since the start of the load, or of the restart
	ResidentBytes int64   `json:"resident_bytes"`
	// CheckpointBytes is the sum of the newest checkpoint of each replica, internal topics included.
	CheckpointBytes int64 `json:"checkpoint_bytes"`
	// AbortedBytes is the size of the files to which checkpoints move their older aborted ranges.
	AbortedBytes int64 `json:"aborted_file_bytes"`
}

// followMemory runs transactions against one partition, which therefore keeps all aborted ranges. It
// samples the broker at intervals, after a restart, and after a read of the whole partition.
func (p *txnPlan) followMemory(ctx context.Context, out io.Writer) (samples []txnSample, err error) {
	s := &txnServer{frames: rig.Frames{Server: &rig.TroupeServer{Binary: p.troupe}}, directory: filepath.Join(p.directory, "transactions-memory")}
	defer func() { err = errors.Join(err, s.close()) }()
	if err := s.open(ctx, 1, memoryProducers); err != nil {
		return nil, err
	}
	fmt.Fprintf(out, "\nTroupe's memory: %d producers, one partition, half of the transactions aborted\n%-22s %8s %13s %15s %18s\n",
		memoryProducers, "AFTER", "SECONDS", "RESIDENT MiB", "CHECKPOINT KiB", "ABORTED FILES KiB")
	began := time.Now()
	sample := func(when string) {
		x := txnSample{When: when, Seconds: time.Since(began).Seconds(), ResidentBytes: s.usage().Bytes}
		x.CheckpointBytes, x.AbortedBytes = stateFileBytes(s.data())
		samples = append(samples, x)
		fmt.Fprintf(out, "%-22s %8.1f %13.1f %15.1f %18.1f\n", when, x.Seconds,
			float64(x.ResidentBytes)/(1<<20), float64(x.CheckpointBytes)/(1<<10), float64(x.AbortedBytes)/(1<<10))
	}
	sample("0 transactions")
	done := int64(0)
	for step := int64(1); step <= memorySamples && time.Since(began) < p.limit; step++ {
		count := p.total*step/memorySamples - done
		latencies, err := s.producers.run(ctx, memoryProducers, func(n int64) (more, commit bool) {
			// Strict alternation would let some producers always commit and others always abort.
			return n < count && time.Since(began) < p.limit, rand.IntN(2) == 0
		})
		if err != nil {
			return samples, err
		}
		done += int64(len(latencies))
		sample(fmt.Sprint(done, " transactions"))
	}
	s.stop()
	began = time.Now()
	if s.process, err = s.frames.Start(ctx, s.directory); err != nil {
		return samples, err
	}
	if err := s.producers.connect(ctx, s.frames.Address, memoryProducers); err != nil {
		return samples, err
	}
	sample("a restart")
	if err := s.producers.verify(ctx, s.frames.Address); err != nil {
		return samples, err
	}
	sample("reading all records")
	fmt.Fprintf(out, "%d transactions were committed and %d aborted; the consumer read only the committed records\n",
		s.producers.committed.Load(), done-s.producers.committed.Load())
	if done < p.total {
		fmt.Fprintf(out, "NOT FINISHED: -limit %v expired after %d of %d transactions\n", p.limit, done, p.total)
	}
	return samples, nil
}

// stateFileBytes measures a data directory for a txnSample. It skips files that the broker removes
// meanwhile.
func stateFileBytes(data string) (checkpoints, aborted int64) {
	sizes := func(pattern string) (all []int64) {
		paths, _ := filepath.Glob(pattern) // sorted, and so by log index
		for _, path := range paths {
			if info, err := os.Stat(path); err == nil {
				all = append(all, info.Size())
			}
		}
		return all
	}
	replicas, _ := filepath.Glob(filepath.Join(data, "replicas", "*"))
	for _, replica := range replicas {
		if all := sizes(filepath.Join(replica, "checkpoint-*[0-9]")); len(all) > 0 {
			checkpoints += all[len(all)-1]
		}
		for _, size := range sizes(filepath.Join(replica, "aborted-*[0-9]")) {
			aborted += size
		}
	}
	return checkpoints, aborted
}
