package env

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"troupe/partitions"
	"troupe/partitions/replica"
)

// ErrJobCanceled is the result of a job whose instance ended before the job did.
var ErrJobCanceled = fmt.Errorf("%w: the partition is closing", partitions.ErrNotReady)

// Job is what work on the pool may use. It must not touch the partition itself.
type Job struct {
	Log      partitions.Log
	canceled *atomic.Bool
}

// NewJob returns the job of an instance, which sets canceled when it ends.
func NewJob(log partitions.Log, canceled *atomic.Bool) Job { return Job{log, canceled} }

// Err returns ErrJobCanceled once the instance has ended. A long job checks it between its steps.
func (j Job) Err() error {
	if j.canceled.Load() {
		return ErrJobCanceled
	}
	return nil
}

// Partition is what a feature needs from its partition. Call it only in the partition's actor.
type Partition interface {
	// Running reports whether the log is open with a replica, and not in quarantine.
	Running() bool
	// Replica and Log return those of the current instance.
	Replica() *replica.Replica
	Log() partitions.Log
	// RunJob calls work on the pool, and then done in the actor, exactly once, while the log is still open.
	RunJob(kind Work, name string, work func(Job) error, done func(error))
	// After calls do in the actor after a delay, unless the instance has ended by then.
	After(d time.Duration, do func())
	// Resumer returns a function for any goroutine, which runs do in the actor unless the instance has ended.
	Resumer() func(do func())
	// NoteDamage makes the replica step aside if err reports damage.
	NoteDamage(err error)
}

// IsPermanent reports whether a failure must not be retried: a broken invariant, or a log from a
// newer version or another place.
func IsPermanent(err error) bool {
	var broken *partitions.InvariantError
	return errors.As(err, &broken) || errors.Is(err, partitions.ErrNewer) || errors.Is(err, partitions.ErrMisplaced)
}
