package actors

import (
	"sync/atomic"

	"troupe/actors/internal/env"
)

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

// jobEnded returns a job's result to its partition.
type jobEnded struct {
	unlogged
	instance uint64
	done     func(error)
	err      error
}

// runJob calls work on the pool, and then done in the partition's actor, exactly once, while the log
// is still open. done receives the error of work, its panic, or ErrJobCanceled if it never started.
func (p *partition) runJob(kind Work, name string, work func(env.Job) error, done func(error)) {
	p.jobs.running++
	s, self, instance := p.shared, p.self, p.instance
	j := env.NewJob(p.current.log, p.jobs.cancelFlag())
	s.seams.Pool.Run(kind, func() {
		m := jobEnded{instance: instance, done: done, err: j.Err()}
		defer func() { s.send(self, m) }()
		defer s.RecoverPanic(name, func(err error) { m.err = err })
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
