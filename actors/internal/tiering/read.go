package tiering

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/replica"
	"troupe/partitions/tier"
)

const (
	// FetchWait is how long a fetch waits for a download before it returns without records, like
	// Kafka's remote.fetch.max.wait.ms.
	FetchWait = 500 * time.Millisecond
	// QueueWait is how long queues and retention wait for downloads.
	QueueWait = 5 * time.Second
	// maxPinned limits Read.pinned. A read needs a manifest, an index and a chunk at a time.
	maxPinned = 8
)

// ErrDownloading is the result of a read whose download has not finished in time.
var ErrDownloading = fmt.Errorf("%w: the records are still being downloaded", partitions.ErrObjectStore)

// errBucketUnknown is the result of a read on a broker whose catalog is older than its replica. That
// catalog may name no bucket, or an earlier one.
var errBucketUnknown = fmt.Errorf("%w: this broker does not know yet that the topic is tiered", partitions.ErrObjectStore)

// Read is a job that reads records from either tier. If it misses the cache, it waits for the
// download without a worker or an open log, and runs again. It also runs again if it has lost a race
// with a trim. So work must be repeatable after an error, and for a search also after a success.
type Read struct {
	Kind   env.Work
	Name   string
	Wait   time.Duration // for all downloads together
	Search bool
	// CachedOnly ends the read with ErrDownloading at its first miss, and starts no download.
	CachedOnly bool
	// state replaces the replica's, unless it is nil.
	state *tier.State
	Work  func(partitions.Log) error
	// Done is called once, in the actor, unless the instance ends during a download.
	Done func(error)

	deadline time.Duration // monotonic; 0 before the first miss
	// pinned has references to the parts that were downloaded for this read, which a busy cache may
	// evict at once.
	pinned []*tier.Part
}

// end releases the pinned parts and calls done. work must not be running.
func (q *Read) end(err error) {
	for _, part := range q.pinned {
		part.Release()
	}
	q.pinned = nil
	q.Done(err)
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
func (r *Runner) state() tier.State {
	if quarantine := r.host.Quarantine(); quarantine != nil {
		return quarantine.TierState()
	}
	return r.tiering().State()
}

// view returns the view of the current state.
func (r *Runner) view() tier.View {
	state := r.state()
	if state.IsZero() {
		return tier.View{}
	}
	return r.config.Cache.View(r.location(), state)
}

// Read runs a Read.
func (r *Runner) Read(q *Read) {
	topic := r.config.Router.Catalog().StoredTopic(r.partition.Topic) // before the view, which names the bucket
	view := r.view()
	name, end := view.State.Name, view.State.End
	if q.state != nil {
		view = r.config.Cache.View(r.location(), *q.state)
	}
	if len(q.pinned) > 0 {
		view.Cache = pinnedParts{view.Cache, q.pinned}
	}
	log := replica.WithTier(r.host.Log(), view)
	r.host.RunJob(q.Kind, q.Name, func(env.Job) error { return q.Work(log) }, func(err error) {
		miss, missed := errors.AsType[*tier.Miss](err)
		switch {
		case !r.host.LogOpen():
			q.end(env.ErrJobCanceled) // the instance has rejected its requests
		case r.state().End != end && (q.Search || errors.Is(err, partitions.ErrOffsetOutOfRange)):
			r.Read(q)
		case missed && (topic == nil || !topic.Tiered):
			q.end(errBucketUnknown)
		case missed && q.CachedOnly:
			q.end(ErrDownloading)
		case missed:
			r.download(q, miss, name)
		default:
			q.end(err)
		}
	})
}

// download waits for a part that a read of the named manifest has missed, and runs the read again.
func (r *Runner) download(q *Read, miss *tier.Miss, manifest tier.Name) {
	now := r.config.Broker.Now().Elapsed
	if q.deadline == 0 {
		q.deadline = now + q.Wait
	}
	ended, resume := false, r.host.Resumer()
	cancel := r.config.Cache.Wait(miss, func(part *tier.Part, err error) {
		resume(func() {
			if !ended {
				ended = true
				r.downloaded(q, part, err, manifest)
			}
		})
	})
	r.host.After(q.deadline-now, func() {
		if !ended {
			ended = true
			cancel()
			q.end(ErrDownloading)
		}
	})
}

func (r *Runner) downloaded(q *Read, part *tier.Part, err error, manifest tier.Name) {
	switch {
	case err == nil:
		if len(q.pinned) == maxPinned {
			q.pinned[0].Release()
			q.pinned = q.pinned[1:]
		}
		q.pinned = append(q.pinned, part)
		r.Read(q)
	case r.state().Name != manifest: // the object may have been replaced or have expired meanwhile
		r.Read(q)
	default:
		r.problems.read, r.problems.readAt = err, r.config.Broker.Now().Elapsed
		if errors.Is(err, fs.ErrNotExist) && r.sweeps.problem == nil {
			r.sweeps.soon(r.problems.readAt + r.config.Limits.TierSweepAfter)
		}
		q.end(fmt.Errorf("%w: %v", partitions.ErrObjectStore, err))
	}
}

// ReadAhead starts the downloads that the consumer of a successful read will need next. It reports
// whether the read began in the tier.
func (r *Runner) ReadAhead(read *replica.Read) bool {
	if read.From >= r.state().End {
		return false
	}
	if batches := read.Answer.Batches; len(batches) > 0 {
		view := r.view()
		_, next, _ := batch.Offsets(batches[len(batches)-1])
		r.config.Cache.ReadAhead(&view, read.From, next)
	}
	return true
}
