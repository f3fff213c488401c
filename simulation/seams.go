package simulation

import (
	"math/rand/v2"
	"time"

	"troupe/actors"
	"troupe/partitions"
	"troupe/partitions/groups"
	"troupe/partitions/sizing"
	"troupe/partitions/transactions"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// meter is an actors.Meter that counts the marks that are visible only in metrics.
type meter struct{ marks *Marks }

// CaughtUp implements actors.Meter.
func (m meter) CaughtUp(bytes, withheld int64) {
	if bytes > 0 {
		m.marks.count(MarkCaughtUp)
	}
	if withheld > 0 {
		m.marks.count(MarkWithheld)
	}
}

// Counted implements actors.Meter.
func (meter) Counted(partitions.Counts) {}

// Synced implements actors.Meter.
func (meter) Synced(time.Duration, int) {}

// Read implements actors.Meter.
func (meter) Read(time.Duration) {}

// Scrubbed implements actors.Meter.
func (meter) Scrubbed(int64, bool) {}

// Coordinated implements actors.Meter.
func (meter) Coordinated(groups.Counts)      {}
func (meter) Transacted(transactions.Counts) {}

func (meter) Restarted() {}

// Pool implements actors.Pool by running an instance's blocking jobs as later steps. Jobs start in
// the order of actors.JobQueue, and finish in any order.
type Pool struct {
	scheduler *engine.Scheduler
	instance  *engine.Life
	random    *rand.Rand
	slowest   time.Duration
	slow      *slowness
	plan      *fault.Plan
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
	if engine.Chance(p.random, 95) {
		return time.Duration(p.random.Int64N(int64(time.Millisecond)))
	}
	slow := time.Duration(p.random.Int64N(int64(p.slowest)))
	if !p.plan.Strike(fault.SlowDisk, p.broker) {
		slow = min(slow, time.Millisecond)
	}
	return slow
}

// applySizes gives a broker the worker counts of a machine that the seed chooses. Half of the brokers
// are small. Caches have their own options, because no run would fill those of a real machine.
func (b *Broker) applySizes(limits *actors.Limits, queue *actors.JobQueue) {
	if b.world.host != nil {
		return
	}
	r := b.world.streams.Named(b.name + "'s machine")
	if engine.Chance(r, 50) {
		return
	}
	s := sizing.For(sizing.Machine{Cores: 1 << engine.Between(r, 1, 6), MemoryBytes: 1 << engine.Between(r, 31, 37), Files: 1 << 20})
	limits.Compactions, limits.Uploads, limits.Downloads = s.Compactions, s.Uploads, s.Downloads
	limits.SmallPartitionBytes = 1 << engine.Between(r, 10, 18)
	s.Reads /= 4 // so that reads still wait for each other
	queue.SetSizes(s)
}
