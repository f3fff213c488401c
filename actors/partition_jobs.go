package actors

import (
	"fmt"
	"sync/atomic"

	"troupe/partitions"
)

// errJobCanceled is the result of a job whose instance ended before the job did.
var errJobCanceled = fmt.Errorf("%w: the partition is closing", partitions.ErrNotReady)

// jobs tracks the work of one instance on the pool. The log closes only when none is running.
type jobs struct {
	running  int
	canceled *atomic.Bool // set when the instance ends; nil before its first job

	searches searchQueue
	indexing bool // a step of buildIndex is running
}

// cancel asks all jobs to end early.
func (j *jobs) cancel() {
	if j.canceled != nil {
		j.canceled.Store(true)
	}
}

// cancelFlag returns canceled, which it creates if necessary.
func (j *jobs) cancelFlag() *atomic.Bool {
	if j.canceled == nil {
		j.canceled = new(atomic.Bool)
	}
	return j.canceled
}

// job is what work on the pool may use. It must not touch the partition itself.
type job struct {
	log      partitions.Log
	canceled *atomic.Bool
}

// err returns errJobCanceled once the instance has ended. A long job checks it between its steps.
func (j job) err() error {
	if j.canceled.Load() {
		return errJobCanceled
	}
	return nil
}

// jobEnded returns a job's result to its partition.
type jobEnded struct {
	unlogged
	instance uint64
	done     func(error)
	err      error
}

// runJob calls work on the pool, and then done in the partition's actor, exactly once, while the log
// is still open. done receives the error of work, its panic, or errJobCanceled if it never started.
func (p *partition) runJob(kind Work, name string, work func(job) error, done func(error)) {
	p.jobs.running++
	s, self, instance := p.shared, p.self, p.instance
	j := job{log: p.current.log, canceled: p.jobs.cancelFlag()}
	s.seams.Pool.Run(kind, func() {
		m := jobEnded{instance: instance, done: done, err: j.err()}
		defer func() { s.send(self, m) }()
		defer s.recoverPanic(name, func(err error) { m.err = err })
		if m.err == nil {
			m.err = work(j)
		}
	})
}

func (p *partition) jobEnded(m jobEnded) {
	if m.instance != p.instance {
		return
	}
	p.jobs.running--
	defer p.close() // also if done panics in an instance that is already ending
	m.done(m.err)
}
