package env

import (
	"slices"

	"troupe/partitions/sizing"
)

const (
	// writesPerSync and opensPerSync are how many jobs may run per concurrent fsync of the disk.
	// Write jobs mostly wait: logs limit their own fsyncs, and can make many files durable in one
	// step, but only those that wait together. Open jobs also read, and hold the data in memory.
	writesPerSync = 32
	opensPerSync  = 8
	// oldestEvery is how often a lane's oldest job goes first, whatever its kind: often enough that
	// background work finishes, and too rarely for clients to notice.
	oldestEvery = 8
	// compactJobs is how many jobs of WorkCompact run at once: the two passes of a broker, and trims and copies.
	compactJobs = 6
	// planJobs is how many jobs of WorkPlan run at once: the next step, and a preview.
	planJobs = 2
)

// JobQueue holds the jobs that wait for a Pool, and decides which starts next. Writes, openings,
// compaction, plans and the rest each have a lane, so that none blocks another. Within a lane,
// the oldest job of the most urgent kind goes first. Every eighth time the oldest of any kind does,
// so that no kind starves.
type JobQueue struct {
	lanes   [len(laneKinds)]lane
	waiting [workKinds]fifo[queuedJob]
	added   uint64
}

type queuedJob struct {
	number uint64 // counted over all kinds
	run    func()
}

// lane limits the concurrency of some kinds of jobs.
type lane struct {
	limit int
	busy  int // running jobs; never above limit
	begun uint64
}

// laneKinds are the kinds that share a lane, the most urgent first.
var laneKinds = [...][]Work{
	{WorkWrite}, {WorkOpen}, {WorkRead, WorkBackground}, {WorkCompact}, {WorkCatchUp}, {WorkPlan},
}

// NewJobQueue creates a queue for a disk that runs syncs fsyncs, and as many cold reads, at once.
func NewJobQueue(syncs int) JobQueue {
	return JobQueue{lanes: [len(laneKinds)]lane{
		{limit: syncs * writesPerSync}, {limit: syncs * opensPerSync}, {limit: syncs}, {limit: compactJobs},
		{limit: syncs}, {limit: planJobs},
	}}
}

// Add puts a job behind the others of its kind.
func (q *JobQueue) Add(kind Work, job func()) {
	q.added++
	q.waiting[kind].push(queuedJob{q.added, job})
}

// Next removes and returns the job that should start now, or nil if none may. The caller must call
// Ended when it has finished.
func (q *JobQueue) Next() (kind Work, job func()) {
	for i := range q.lanes {
		l := &q.lanes[i]
		kind = q.first(laneKinds[i], (l.begun+1)%oldestEvery == 0)
		if kind < 0 || l.busy == l.limit {
			continue
		}
		l.busy++
		l.begun++
		return kind, q.waiting[kind].pop().run
	}
	return 0, nil
}

// first returns the kind whose turn it is, or -1 if no job is waiting.
func (q *JobQueue) first(kinds []Work, oldest bool) Work {
	next := Work(-1)
	for _, kind := range kinds {
		jobs := &q.waiting[kind]
		if jobs.len() > 0 && (next < 0 || oldest && jobs.oldest().number < q.waiting[next].oldest().number) {
			next = kind
		}
	}
	return next
}

// Ended records that a job has finished, so another may start.
func (q *JobQueue) Ended(kind Work) {
	for i, kinds := range laneKinds {
		if slices.Contains(kinds, kind) {
			q.lanes[i].busy--
		}
	}
}

// SetSizes sets the limits of the lanes that depend on the machine. Call it before Add.
func (q *JobQueue) SetSizes(s sizing.Sizes) {
	for i, kinds := range laneKinds {
		switch {
		case slices.Contains(kinds, WorkRead):
			q.lanes[i].limit = s.Reads
		case slices.Contains(kinds, WorkCompact):
			// Passes and uploads have one job each. Trims and copies get as many as the passes.
			q.lanes[i].limit = 2*(s.Compactions+SmallCompactions(s.Compactions)) + s.Uploads
		}
	}
}

// SmallCompactions returns the number of slots for small partitions, given that for large ones.
func SmallCompactions(large int) int { return (large + 3) / 4 }
