package env

import "sync"

// RealPool runs jobs on goroutines, which it starts on demand.
type RealPool struct {
	mu    sync.Mutex
	queue JobQueue
	// idle has the goroutines that wait for a job, at most maxIdle. Reusing them avoids growing a new
	// stack for every write.
	idle    []chan poolJob
	maxIdle int
}

type poolJob struct {
	kind Work
	run  func()
}

// idleWorkers is how many goroutines a reusing pool keeps while there is no work.
const idleWorkers = 64

// NewPool creates a pool for a disk that runs n fsyncs, and n cold reads, at once. Its goroutines
// exit when there are no jobs.
func NewPool(n int) *RealPool { return &RealPool{queue: NewJobQueue(n)} }

// NewReusingPool creates a pool that keeps idle goroutines until stop is called.
func NewReusingPool(queue JobQueue) (pool *RealPool, stop func()) {
	pool = &RealPool{queue: queue, maxIdle: idleWorkers}
	return pool, pool.stop
}

// Run queues a job, and starts it unless its lane is full. The queue needs no limit of its own:
// each partition has one job for its storage and one per read, and the broker limits the requests
// that it admits and how much it reads ahead.
func (p *RealPool) Run(kind Work, job func()) {
	p.mu.Lock()
	p.queue.Add(kind, job)
	kind, job = p.queue.Next()
	var worker chan poolJob
	if n := len(p.idle); job != nil && n > 0 {
		worker, p.idle = p.idle[n-1], p.idle[:n-1]
	}
	p.mu.Unlock()
	if worker != nil {
		worker <- poolJob{kind, job}
	} else if job != nil {
		go p.work(poolJob{kind, job})
	}
}

func (p *RealPool) work(job poolJob) {
	next := make(chan poolJob, 1)
	for job.run != nil {
		job.run()
		p.mu.Lock()
		p.queue.Ended(job.kind)
		job.kind, job.run = p.queue.Next()
		waits := job.run == nil && len(p.idle) < p.maxIdle
		if waits {
			p.idle = append(p.idle, next)
		}
		p.mu.Unlock()
		if waits {
			job = <-next
		}
	}
}

// stop makes goroutines exit once they are idle. Later jobs still run.
func (p *RealPool) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, worker := range p.idle {
		close(worker)
	}
	p.idle, p.maxIdle = nil, 0
}

// Pool bounds how much blocking work runs at once.
type Pool interface {
	// Run schedules job on some goroutine, and returns at once. Jobs of one kind start in the order
	// of Run. JobQueue defines how many of each kind run at once.
	Run(kind Work, job func())
}

// Work is the kind of a job, which determines its priority.
type Work int

// The kinds of jobs, most urgent first.
const (
	WorkWrite      Work = iota // writes of an open partition: entries, votes, checkpoints, and whatever blocks its next write
	WorkRead                   // reads of records for clients
	WorkOpen                   // creating, opening and closing logs
	WorkBackground             // scrubs, digests, removals and other work that is not latency-sensitive
	WorkCompact                // steps of compaction passes, of copies of their output, and of uploads
	WorkCatchUp                // reads for followers that lag
	WorkPlan                   // runs of the planner and lists of clients or bounds, which need no disk

	workKinds = iota
)
