package suite

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
)

const (
	smallBacklog    = 100_000
	memoryConsumers = 4
	// backlogRatio is the size of the large backlog relative to the small one.
	backlogRatio = 20
)

// queueMemory is a broker's resident memory while queues work through a whole backlog.
type queueMemory struct {
	Backlog   int     `json:"backlog"`
	Order     string  `json:"order"`
	IdleBytes int64   `json:"idle_bytes"` // before the first queue
	PeakBytes int64   `json:"peak_bytes"`
	PerSecond float64 `json:"records_per_second"`
}

// measureMemory grows the backlog of one partition in steps. The broker restarts before each
// measurement, so that the figures include neither the writes nor the previous measurement. Every
// measurement consumes the same number of records, a small backlog through several queues in a row,
// because resident memory also depends on how much garbage the broker has produced since it started.
func (p *queuePlan) measureMemory(ctx context.Context, tool *sharePerf, out io.Writer) (all []queueMemory, err error) {
	c := &rig.Cluster{Directory: filepath.Join(p.directory, "queues-memory")}
	defer func() { err = errors.Join(err, c.Close()) }()
	if err := c.StartTroupe(ctx, p.troupe, 1, false); err != nil {
		return nil, err
	}
	topic := workload.Topic{Name: "jobs", Partitions: 1, Replicas: 1}
	if err := topic.Create(ctx, c.Seeds); err != nil {
		return nil, err
	}
	fmt.Fprintf(out, "\nTroupe's resident memory while %d consumers process a backlog in one partition;\n"+
		"9 of 10 records have a new key\n"+
		"%10s %6s %9s %9s %10s\n", memoryConsumers, "BACKLOG", "ORDER", "IDLE MiB", "PEAK MiB", "RECORDS/s")
	written := 0
	for _, backlog := range slices.Compact([]int{max(p.memoryBacklog/backlogRatio, smallBacklog), p.memoryBacklog}) {
		if err := topic.Fill(ctx, c.Seeds, written, backlog, true); err != nil {
			return all, err
		}
		written = backlog
		for _, order := range []string{"none", "key"} {
			m := queueMemory{Backlog: backlog, Order: order}
			if err := m.measure(ctx, c, topic, tool, p.memoryBacklog); err != nil {
				return all, err
			}
			all = append(all, m)
			fmt.Fprintf(out, "%10d %6s %9.1f %9.1f %10.0f\n", backlog, order,
				float64(m.IdleBytes)/(1<<20), float64(m.PeakBytes)/(1<<20), m.PerSecond)
		}
	}
	return all, nil
}

func (m *queueMemory) measure(ctx context.Context, c *rig.Cluster, topic workload.Topic, tool *sharePerf, records int) error {
	if err := c.Restart(ctx); err != nil {
		return err
	}
	if err := topic.Create(ctx, c.Seeds); err != nil { // It exists, so this waits for its leader.
		return err
	}
	c.ResetPeakRSS()
	m.IdleBytes = c.PeakRSS()
	for consumed := 0; consumed < records; consumed += m.Backlog {
		run, err := tool.consume(ctx, c, topic, memoryConsumers, m.Backlog, m.Order)
		if err != nil {
			return err
		}
		m.PerSecond = run.rate()
	}
	m.PeakBytes = c.PeakRSS()
	return nil
}
