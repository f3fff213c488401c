package main

import (
	"fmt"

	"troupe/simulation"
	"troupe/simulation/timeline"
)

// do runs a job in this process. The recorder may be nil.
func (j job) do(recorder *timeline.Recorder) (*result, error) {
	switch {
	case j.Study != "":
		return &result{FailOver: simulation.RecordFailOver(j.Seed, j.Nodes, j.Ending, recorder)}, nil
	case j.Scenario != "":
		s, err := simulation.ParseScenario(j.Scenario, j.Text)
		if err != nil {
			return nil, err
		}
		s.Seed = j.Seed
		return &result{Report: s.Record(recorder)}, nil
	}
	return &result{Report: simulation.Run(j.config(recorder))}, nil
}

// outcome is the result of one of many jobs.
type outcome struct {
	number int
	result *result
	err    error
}

// each runs a job with count seeds, starting with its own, in several processes. It passes the
// results to take in that order, until take returns false. With --check-determinism, every seed runs
// twice, in two processes.
func (f *flags) each(first job, count int, take func(*result) (more bool)) error {
	todo, done, over := make(chan int), make(chan outcome), make(chan struct{})
	lanes := max(1, min(f.jobs, count))
	ended := make(chan struct{})
	for range lanes {
		go func() {
			defer func() { ended <- struct{}{} }()
			f.lane(first, todo, done, over)
		}()
	}
	go func() {
		defer close(todo)
		for n := range count {
			select {
			case todo <- n:
			case <-over:
				return
			}
		}
	}()
	err := inOrder(count, done, take)
	close(over)
	for range lanes {
		<-ended
	}
	return err
}

// inOrder passes results to take in job order, whatever their order of arrival.
func inOrder(count int, done <-chan outcome, take func(*result) bool) error {
	early := map[int]outcome{}
	for next := 0; next < count; next++ {
		o, here := early[next]
		for !here {
			other := <-done
			early[other.number] = other
			o, here = early[next]
		}
		delete(early, next)
		if o.err != nil {
			return o.err
		}
		if !take(o.result) {
			return nil
		}
	}
	return nil
}

// lane runs jobs one at a time in its own worker process, or in two to check determinism.
func (f *flags) lane(first job, todo <-chan int, done chan<- outcome, over <-chan struct{}) {
	workers := make([]*worker, 2)
	defer stopWorkers(workers)
	for n := range todo {
		j := first
		j.Seed += uint64(n)
		r, err := runInWorker(&workers[0], j, over)
		if err == nil && f.checkDeterminism {
			var again *result
			if again, err = runInWorker(&workers[1], j, over); err == nil && again.hash() != r.hash() {
				err = fmt.Errorf("seed %d is not deterministic: its hash was %s in one process and %s in another",
					j.Seed, r.hash(), again.hash())
			}
		}
		select {
		case done <- outcome{n, r, err}:
		case <-over:
			return
		}
	}
}

// runInWorker runs a job in a worker, which it starts if needed. Closing over kills the worker.
func runInWorker(w **worker, j job, over <-chan struct{}) (*result, error) {
	if *w == nil {
		started, err := newWorker()
		if err != nil {
			return nil, err
		}
		*w = started
	}
	finished := make(chan struct{})
	defer close(finished)
	process := (*w).process.Process
	go func() {
		select {
		case <-over:
			_ = process.Kill() // the result is no longer needed, so the resulting error is ignored
		case <-finished:
		}
	}()
	r, err := (*w).run(j)
	if err != nil || r.Last {
		(*w).end()
		*w = nil
	}
	return r, err
}
