package experiment

import (
	"context"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"troupe/cmd/troupe/bench"
	"troupe/gateway/tools/display"
)

// NeighbourFigures hold the produce latency of a small topic while a large one keeps the broker
// busy.
type NeighbourFigures struct {
	Partitions int32   `json:"partitions"`
	Rate       float64 `json:"rate"`
	// First is the time from a restart after kill -9 until the small topic accepted a record.
	First  float64        `json:"first_write_seconds"`
	Beside []Interference `json:"beside"`
}

// Interference is the effect on the small topic of one event on all partitions of the large one.
type Interference struct {
	Event   string         `json:"event"`
	Seconds float64        `json:"seconds"`
	Before  *bench.Latency `json:"before"` // of the writes just before
	Latency *bench.Latency `json:"latency"`
	Errors  int64          `json:"errors"`
}

// Write prints the figures as text.
func (f *NeighbourFigures) Write(w io.Writer) {
	fmt.Fprintf(w,
		"  write latency of a small topic at %g writes/s, on a broker that also has a large topic with %s\n",
		f.Rate, display.Plural(int64(f.Partitions), "partition"))
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(t, "  large topic\tduration s\twrites\tp50 ms\tp99 ms\tmax ms\tfailed\tp99 before\tp99 ratio\t\n")
	for _, e := range f.Beside {
		fmt.Fprintf(t, "  %s\t%.1f\t%d\t%.1f\t%.1f\t%.1f\t%d\t%.1f\t%.1f\t\n", e.Event, e.Seconds, e.Latency.Count, e.Latency.P50, e.Latency.P99, e.Latency.Max, e.Errors,
			e.Before.P99, e.Latency.P99/max(e.Before.P99, 0.001))
	}
	t.Flush()
	fmt.Fprintf(w, "  after kill -9, the small topic accepted its first record in %.2f s\n", f.First)
}

// neighbourTopic is the small topic, with a single partition.
const neighbourTopic = "neighbour"

func measureNeighbours(ctx context.Context, m *Many) (_ Figures, err error) {
	f := &NeighbourFigures{Partitions: m.partitionsOr(8_000), Rate: m.Rate}
	b, err := StartBroker(ctx, m.In, f.Partitions)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.Remove()) }()
	load := b.load()
	load.Topic, load.Partitions, load.RecordBytes = neighbourTopic, 1, m.RecordBytes
	load.Rate, load.Linger, load.Duration = m.Rate, 0, m.Duration
	all := int64(f.Partitions) + 1 // with the neighbour
	others := 0                    // replicas on the disk that are not of the measured topic
	for _, event := range []struct {
		name         string
		prepare, run func(context.Context) error
	}{
		{"created", func(context.Context) (err error) { others, err = b.replicas(); return err }, func(ctx context.Context) error {
			return errors.Join(b.createTopic(ctx), b.awaitLeaders(ctx, all))
		}},
		{"opened", func(ctx context.Context) error {
			b.Process.Kill()
			first, err := b.startAndWrite(ctx, neighbourTopic, 0)
			f.First = first.Seconds()
			return err
		}, func(ctx context.Context) error { return b.awaitLeaders(ctx, all) }},
		{"deleted", func(context.Context) error { return nil }, func(ctx context.Context) error { return b.deleteTopic(ctx, others) }},
	} {
		one, err := m.beside(ctx, load, event.prepare, event.run)
		if err != nil {
			return nil, fmt.Errorf("while partitions were being %s: %w", event.name, err)
		}
		one.Event = event.name
		m.Tell("%s %s in %.1f s", display.Plural(int64(f.Partitions), "partition"), event.name, one.Seconds)
		f.Beside = append(f.Beside, one)
	}
	return f, nil
}

// beside measures the load alone, calls prepare, and measures it again during run.
func (m *Many) beside(ctx context.Context, load bench.Load, prepare, run func(context.Context) error) (i Interference, err error) {
	alone := load
	alone.Warmup = time.Second
	quiet, err := bench.Produce(ctx, alone)
	if err != nil {
		return i, err
	}
	bounded, cancel := context.WithTimeout(ctx, m.Patience)
	defer cancel()
	if err := prepare(bounded); err != nil {
		return i, err
	}
	busy, err := bench.Beside(ctx, load, func(context.Context) error {
		began := time.Now()
		err := run(bounded)
		i.Seconds = time.Since(began).Seconds()
		return err
	})
	if err != nil {
		return i, err
	}
	i.Before, i.Latency, i.Errors = quiet.Produce, busy.Produce, busy.Errors
	return i, nil
}
