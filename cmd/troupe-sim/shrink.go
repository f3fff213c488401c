package main

import (
	"time"

	"troupe/simulation"
)

// shrunk shrinks a failed run and prints the result.
func (f *flags) shrunk(p printer, r *simulation.Report) error {
	if f.shrink == 0 {
		return nil
	}
	if !p.json {
		p.line("shrinking", "seed %d, using at most %d runs (set by --shrink)", r.Seed, f.shrink)
	}
	begun := time.Now()
	workers := make([]*worker, max(1, f.jobs))
	defer stopWorkers(workers)
	s, err := simulation.Shrink(r, f.shrink, len(workers), func(configs []simulation.Config) ([]*simulation.Report, error) {
		return runConcurrently(workers, configs)
	})
	if err != nil {
		return err
	}
	p.shrunk(s, time.Since(begun))
	return nil
}

// runConcurrently runs configurations concurrently, each in its own worker.
func runConcurrently(workers []*worker, configs []simulation.Config) ([]*simulation.Report, error) {
	outcomes := make(chan outcome)
	never := make(chan struct{})
	for i, c := range configs {
		go func() {
			r, err := runInWorker(&workers[i], job{
				Seed: c.Seed, Length: int64(c.Length), Nodes: c.Nodes, RealDisk: c.RealDisk, Choice: c.Choice,
				Compaction: c.Compaction, Transactions: c.Transactions, Queues: c.Queues,
			}, never)
			outcomes <- outcome{i, r, err}
		}()
	}
	reports := make([]*simulation.Report, len(configs))
	var failed error
	for range configs {
		if o := <-outcomes; o.err != nil {
			failed = o.err
		} else {
			reports[o.number] = o.result.Report
		}
	}
	return reports, failed
}
