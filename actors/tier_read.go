package actors

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/tier"
)

const (
	// tierFetchWait is how long a fetch waits for a download before it returns without records, like
	// Kafka's remote.fetch.max.wait.ms.
	tierFetchWait = 500 * time.Millisecond
	// tierQueueWait is how long queues and retention wait for downloads.
	tierQueueWait = 5 * time.Second
	// maxPinned limits tierRead.pinned. A read needs a manifest, an index and a chunk at a time.
	maxPinned = 8
)

// errDownloading is the result of a read whose download has not finished in time.
var errDownloading = fmt.Errorf("%w: the records are still being downloaded", partitions.ErrObjectStore)

// errBucketUnknown is the result of a read on a broker whose catalog is older than its replica. That
// catalog may name no bucket, or an earlier one.
var errBucketUnknown = fmt.Errorf("%w: this broker does not know yet that the topic is tiered", partitions.ErrObjectStore)

// tierRead is a job that reads records from either tier. If it misses the cache, it waits for the
// download without a worker or an open log, and runs again. It also runs again if it has lost a race
// with a trim. So work must be repeatable after an error, and for a search also after a success.
type tierRead struct {
	kind   Work
	name   string
	wait   time.Duration // for all downloads together
	search bool
	// cachedOnly ends the read with errDownloading at its first miss, and starts no download.
	cachedOnly bool
	// state replaces the replica's, unless it is nil.
	state *tier.State
	work  func(partitions.Log) error
	// done is called once, in the actor, unless the instance ends during a download.
	done func(error)

	deadline time.Duration // monotonic; 0 before the first miss
	// pinned has references to the parts that were downloaded for this read, which a busy cache may
	// evict at once.
	pinned []*tier.Part
}

// end releases the pinned parts and calls done. work must not be running.
func (q *tierRead) end(err error) {
	for _, part := range q.pinned {
		part.Release()
	}
	q.pinned = nil
	q.done(err)
}

// pinnedParts is a cache with some additional parts.
type pinnedParts struct {
	cache tier.Cache
	parts []*tier.Part
}

func (p pinnedParts) Get(id tier.PartID) *tier.Part {
	if part := p.cache.Get(id); part != nil {
		return part
	}
	for _, part := range p.parts {
		if part.ID == id {
			part.Retain()
			return part
		}
	}
	return nil
}

// state returns the tier state of a running or quarantined replica.
func (r *tierRunner) state() tier.State {
	if current := r.host.active(); current.quarantine != nil {
		return current.quarantine.TierState()
	}
	return r.tiering().State()
}

// view returns the view of the current state.
func (r *tierRunner) view() tier.View {
	state := r.state()
	if state.IsZero() {
		return tier.View{}
	}
	return r.tiers.cache.View(r.tierLocation(r.partition), state)
}

// read runs a tierRead.
func (r *tierRunner) read(q *tierRead) {
	topic := r.router.Catalog().StoredTopic(r.partition.Topic) // before the view, which names the bucket
	view := r.view()
	name, end := view.State.Name, view.State.End
	if q.state != nil {
		view = r.tiers.cache.View(r.tierLocation(r.partition), *q.state)
	}
	if len(q.pinned) > 0 {
		view.Cache = pinnedParts{view.Cache, q.pinned}
	}
	log := partitions.WithTier(r.host.active().log, view)
	r.host.runJob(q.kind, q.name, func(env.Job) error { return q.work(log) }, func(err error) {
		miss, missed := errors.AsType[*tier.Miss](err)
		switch {
		case !r.host.logOpen():
			q.end(env.ErrJobCanceled) // the instance has rejected its requests
		case r.state().End != end && (q.search || errors.Is(err, partitions.ErrOffsetOutOfRange)):
			r.read(q)
		case missed && (topic == nil || !topic.Tiered):
			q.end(errBucketUnknown)
		case missed && q.cachedOnly:
			q.end(errDownloading)
		case missed:
			r.download(q, miss, name)
		default:
			q.end(err)
		}
	})
}

// download waits for a part that a read of the named manifest has missed, and runs the read again.
func (r *tierRunner) download(q *tierRead, miss *tier.Miss, manifest tier.Name) {
	now := r.seams.Clock.Now().Elapsed
	if q.deadline == 0 {
		q.deadline = now + q.wait
	}
	ended, resume := false, r.host.resumer()
	cancel := r.tiers.cache.Wait(miss, func(part *tier.Part, err error) {
		resume(func() {
			if !ended {
				ended = true
				r.downloaded(q, part, err, manifest)
			}
		})
	})
	r.host.after(q.deadline-now, func() {
		if !ended {
			ended = true
			cancel()
			q.end(errDownloading)
		}
	})
}

func (r *tierRunner) downloaded(q *tierRead, part *tier.Part, err error, manifest tier.Name) {
	switch {
	case err == nil:
		if len(q.pinned) == maxPinned {
			q.pinned[0].Release()
			q.pinned = q.pinned[1:]
		}
		q.pinned = append(q.pinned, part)
		r.read(q)
	case r.state().Name != manifest: // the object may have been replaced or have expired meanwhile
		r.read(q)
	default:
		r.problems.read, r.problems.readAt = err, r.seams.Clock.Now().Elapsed
		if errors.Is(err, fs.ErrNotExist) && r.sweeps.problem == nil {
			r.sweeps.soon(r.problems.readAt + r.limits.TierSweepAfter)
		}
		q.end(fmt.Errorf("%w: %v", partitions.ErrObjectStore, err))
	}
}

// readAhead starts the downloads that the consumer of a successful read will need next. It reports
// whether the read began in the tier.
func (r *tierRunner) readAhead(read *partitions.Read) bool {
	if read.From >= r.state().End {
		return false
	}
	if batches := read.Answer.Batches; len(batches) > 0 {
		view := r.view()
		_, next, _ := batch.Offsets(batches[len(batches)-1])
		r.tiers.cache.ReadAhead(&view, read.From, next)
	}
	return true
}
