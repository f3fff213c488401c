package simulation

import (
	"math/rand/v2"
	"time"

	"troupe/actors"
)

// Pool implements actors.Pool by running an instance's blocking jobs as later steps. Jobs start in
// the order of actors.JobQueue, and finish in any order.
type Pool struct {
	scheduler *Scheduler
	instance  *Life
	random    *rand.Rand
	slowest   time.Duration
	slow      *slowness
	plan      *Plan
	broker    string // the broker's name
	queue     actors.JobQueue
}

// Run queues a job.
func (p *Pool) Run(kind actors.Work, job func()) {
	p.queue.Add(kind, job)
	p.start()
}

func (p *Pool) start() {
	for kind, job := p.queue.Next(); job != nil; kind, job = p.queue.Next() {
		p.scheduler.At(p.instance, p.delay()+p.slow.disk, func() {
			p.queue.Ended(kind)
			job()
			p.start()
		})
	}
}

// delay draws a job's duration, which is usually short, but sometimes that of a slow disk.
func (p *Pool) delay() time.Duration {
	if chance(p.random, 95) {
		return time.Duration(p.random.Int64N(int64(time.Millisecond)))
	}
	slow := time.Duration(p.random.Int64N(int64(p.slowest)))
	if !p.plan.strike(FaultSlowDisk, p.broker) {
		slow = min(slow, time.Millisecond)
	}
	return slow
}
