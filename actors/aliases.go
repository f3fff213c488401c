package actors

import "troupe/actors/internal/env"

// Programs reach package env through these names. To read the fields and methods of a type,
// pass its definition to go doc, as in `go doc ./actors/internal/env Store`.

// Clock is the broker's only source of time.
type Clock = env.Clock

// RealClock implements Clock with the system's clocks.
type RealClock = env.RealClock

// JobQueue holds the jobs that wait for a Pool, and decides which starts next. Writes, openings,
// compaction, plans and the rest each have a lane, so that none blocks another. Within a lane,
// the oldest job of the most urgent kind goes first. Every eighth time the oldest of any kind does,
// so that no kind starves.
type JobQueue = env.JobQueue

// NewJobQueue creates a queue for a disk that runs syncs fsyncs, and as many cold reads, at once.
func NewJobQueue(syncs int) JobQueue { return env.NewJobQueue(syncs) }

// Pool bounds how much blocking work runs at once.
type Pool = env.Pool

// Work is the kind of a job, which determines its priority.
type Work = env.Work

// WorkRead is the kind of reads of records for clients.
const WorkRead = env.WorkRead

// Store is the object store of tiered storage. bucket is the URL in the cluster's settings, and keys
// are relative to it.
//
// No method blocks. Each calls done exactly once, in bounded time, on any goroutine, and never before
// it returns. A Put or Delete that failed may still take effect, even much later. A Store is called
// from any goroutine.
type Store = env.Store
