package actors

import "slices"

const (
	// writesEach and opensEach are how many jobs may be under way for each fsync that the disk does at once. Writes mostly wait:
	// logs bound their fsyncs themselves, and make many files durable in one step, but only those that wait together. Openings
	// also read, and hold what they read in memory.
	writesEach = 32
	opensEach  = 8
	// oldestEvery is how often the job that has waited longest goes first, whatever its kind: often enough for work in the
	// background to end some day, and too rarely to be felt by clients.
	oldestEvery = 8
	// compactJobs is how many jobs of WorkCompact run at once: the two passes of a broker, and trims and copies.
	compactJobs = 6
)

// JobQueue holds the jobs that wait for a Pool, and decides which begins next. Writes, openings, compaction and the rest have a lane each,
// so that none of them waits for another's. Within it the oldest of the most urgent kind goes first, and every eighth time
// the oldest of all, so that no kind waits for ever.
type JobQueue struct {
	lanes   [len(kindsOf)]lane
	waiting [workKinds][]queuedJob
	added   uint64
}

type queuedJob struct {
	number uint64 // counted over all kinds
	run    func()
}

// lane is for the jobs of some kinds.
type lane struct {
	most  int
	busy  int // jobs under way; never above most
	begun uint64
}

// kindsOf are the kinds that share a lane, the most urgent first.
var kindsOf = [...][]Work{{WorkWrite}, {WorkOpen}, {WorkRead, WorkBackground}, {WorkCompact}}

// NewJobQueue makes a queue for a disk that does so many fsyncs, and so many cold reads, at once.
func NewJobQueue(syncs int) JobQueue {
	return JobQueue{lanes: [len(kindsOf)]lane{{most: syncs * writesEach}, {most: syncs * opensEach}, {most: syncs}, {most: compactJobs}}}
}

// Add puts a job behind the others of its kind.
func (q *JobQueue) Add(kind Work, job func()) {
	q.added++
	q.waiting[kind] = append(q.waiting[kind], queuedJob{q.added, job})
}

// Next takes the job that is to begin now; nil: none may. Ended must be called when it has ended.
func (q *JobQueue) Next() (kind Work, job func()) {
	for i := range q.lanes {
		l := &q.lanes[i]
		if kind = q.first(kindsOf[i], (l.begun+1)%oldestEvery == 0); kind < 0 || l.busy == l.most {
			continue
		}
		l.busy++
		l.begun++
		jobs := q.waiting[kind]
		job = jobs[0].run
		jobs[0].run = nil
		q.waiting[kind] = jobs[1:]
		return kind, job
	}
	return 0, nil
}

// first picks the kind whose turn it is; -1: nothing waits.
func (q *JobQueue) first(kinds []Work, oldest bool) Work {
	next := Work(-1)
	for _, kind := range kinds {
		jobs := q.waiting[kind]
		if len(jobs) > 0 && (next < 0 || oldest && jobs[0].number < q.waiting[next][0].number) {
			next = kind
		}
	}
	return next
}

// Ended notes that a job has ended: another may begin.
func (q *JobQueue) Ended(kind Work) {
	for i, kinds := range kindsOf {
		if slices.Contains(kinds, kind) {
			q.lanes[i].busy--
		}
	}
}
