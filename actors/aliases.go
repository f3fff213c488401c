package actors

import "troupe/actors/internal/env"

// These released names are defined in internal packages. To read the fields and methods of a type,
// pass its definition to go doc, as in `go doc ./actors/internal/env Store`.

// Clock is the broker's only source of time.
type Clock = env.Clock

// RealClock implements Clock with the system's clocks.
type RealClock = env.RealClock

// Crew is a protoactor dispatcher that reuses its goroutines. The default dispatcher starts one for
// every wake-up, and growing its stack costs more than the tick that an idle partition woke for.
//
// Workers take actors from one queue, and only one worker is being woken at a time. So a burst of
// actors costs its sender one wake-up, and further workers join only as fast as they get a CPU.
//
// Invariant: while actors are queued, a worker is waking or all maxWorkers are busy. So an actor
// that blocks does not stall the others.
type Crew = env.Crew

// NewCrew creates a Crew that is sized for GOMAXPROCS. Its goroutines run until Stop.
func NewCrew() *Crew { return env.NewCrew() }

// JobQueue holds the jobs that wait for a Pool, and decides which starts next. Writes, openings,
// compaction, plans and the rest each have a lane, so that none blocks another. Within a lane,
// the oldest job of the most urgent kind goes first. Every eighth time the oldest of any kind does,
// so that no kind starves.
type JobQueue = env.JobQueue

// NewJobQueue creates a queue for a disk that runs syncs fsyncs, and as many cold reads, at once.
func NewJobQueue(syncs int) JobQueue { return env.NewJobQueue(syncs) }

// RealPool runs jobs on goroutines, which it starts on demand.
type RealPool = env.RealPool

// NewPool creates a pool for a disk that runs n fsyncs, and n cold reads, at once. Its goroutines
// exit when there are no jobs.
func NewPool(n int) *RealPool { return env.NewPool(n) }

// Pool bounds how much blocking work runs at once.
type Pool = env.Pool

// Work is the kind of a job, which determines its priority.
type Work = env.Work

// The kinds of jobs, most urgent first.
const (
	WorkWrite      = env.WorkWrite      // writes of an open partition: entries, votes, checkpoints, and whatever blocks its next write
	WorkRead       = env.WorkRead       // reads of records for clients
	WorkOpen       = env.WorkOpen       // creating, opening and closing logs
	WorkBackground = env.WorkBackground // scrubs, digests, removals and other work that is not latency-sensitive
	WorkCompact    = env.WorkCompact    // steps of compaction passes, of copies of their output, and of uploads
	WorkCatchUp    = env.WorkCatchUp    // reads for followers that lag
	WorkPlan       = env.WorkPlan       // runs of the planner and lists of clients or bounds, which need no disk
)

// Store is the object store of tiered storage. bucket is the URL in the cluster's settings, and keys
// are relative to it.
//
// No method blocks. Each calls done exactly once, in bounded time, on any goroutine, and never before
// it returns. A Put or Delete that failed may still take effect, even much later. A Store is called
// from any goroutine.
type Store = env.Store
