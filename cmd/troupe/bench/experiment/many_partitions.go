package experiment

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/dustin/go-humanize"

	"troupe/cmd/internal/stats"
	"troupe/cmd/troupe/bench"
	"troupe/gateway/tools/display"
)

// PartitionFigures compare one client's throughput to many and to few partitions, as medians of all
// rounds.
type PartitionFigures struct {
	Partitions  int32   `json:"partitions"`
	RecordBytes int     `json:"record_bytes"`
	PerSecond   float64 `json:"per_second"` // records
	Few         int32   `json:"few_partitions"`
	FewSecond   float64 `json:"few_per_second"`
	Ratio       float64 `json:"many_to_few"` // of their rates, in the same round
}

// Write prints the figures as text.
func (f *PartitionFigures) Write(w io.Writer) {
	fmt.Fprintf(w, "  max throughput (%d-byte records): %s records/s with %s, versus %s records/s with %d partitions; "+
		"ratio %.2f\n",
		f.RecordBytes, humanize.Comma(int64(f.PerSecond)),
		display.Plural(int64(f.Partitions), "partition"), humanize.Comma(int64(f.FewSecond)), f.Few, f.Ratio)
}

// fewPartitions is the baseline. It is enough to keep all CPUs and the disk busy.
const fewPartitions = 16

// A long linger sends only full batches in both cases. With a short one, batches to a thousand
// partitions would be nearly empty, and the benchmark would measure their number. fillBytes is
// Kafka's default batch size. A thousand such batches take a quarter of the client's buffer.
const (
	fillBytes = 16 << 10
	fillTime  = 2 * time.Second
)

func measurePartitions(ctx context.Context, m *Many) (_ Figures, err error) {
	f := &PartitionFigures{Partitions: m.partitionsOr(1_000), RecordBytes: m.RecordBytes, Few: fewPartitions}
	b, err := StartBroker(ctx, m.In, f.Partitions)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.Remove()) }()
	if _, err := m.readyTimes(ctx, b, b.createTopic); err != nil {
		return nil, err
	}
	few := b.load()
	few.Topic, few.Partitions, few.RecordBytes, few.Duration, few.Warmup = "few", fewPartitions, m.RecordBytes, m.Duration, m.Duration/5
	few.BatchBytes, few.Linger = fillBytes, fillTime
	many := few
	many.Topic, many.Partitions = measuredTopic, f.Partitions
	loads := [2]bench.Load{many, few}
	var rates [2][]float64
	err = interleave(0, m.Pairs, func(_, which int) error {
		got, err := bench.Produce(ctx, loads[which])
		if err != nil {
			return err
		}
		rates[which] = append(rates[which], got.Achieved)
		return allWritten(got)
	})
	if err != nil {
		return nil, err
	}
	f.PerSecond, f.FewSecond, f.Ratio = stats.Median(rates[0]), stats.Median(rates[1]), stats.Median(ratios(rates[0], rates[1], 1))
	return f, nil
}
