package actors

import (
	"cmp"
	"slices"
	"time"

	"troupe/partitions/tier"
)

const (
	// maxSweepInterval is the longest time between two listings of a partition's objects.
	maxSweepInterval = 24 * time.Hour
	// maxDeleteRetry is the longest back-off after a failed delete.
	maxDeleteRetry = 5 * time.Minute
	// maxGarbage limits the keys that a partition holds for deletion. The next listing finds the rest.
	maxGarbage = 1024
)

// tierSweeps schedules the listings that find garbage, and deletes it one object at a time. The bucket
// is the only record of garbage, so denied deletes take no memory.
//
// An upload that was abandoned may take effect late. So after a change of the leader or a failure,
// listings repeat at growing intervals.
type tierSweeps struct {
	at       time.Duration // monotonic time of the next listing
	since    time.Duration // monotonic time of the last restart
	garbage  []string
	deleting bool
	// failingSince is the monotonic time of the first of consecutive failed deletes, or 0.
	failingSince time.Duration
}

// restart schedules a listing now, and starts the intervals again.
func (s *tierSweeps) restart(now time.Duration) { s.at, s.since = now, now }

// soon schedules a listing now.
func (s *tierSweeps) soon(now time.Duration) { s.at = min(s.at, now) }

// list passes the partition's objects to next.
func (t *tierTask) list(next func([]tier.Object)) {
	var listed []tier.Object
	done := t.then(func() { next(listed) })
	t.r.tiers.store.List(t.at.Bucket, t.at.Prefix(), func(objects []tier.Object, err error) {
		listed = objects
		done(err)
	})
}

// sweep lists the partition's objects, and starts to delete those that the manifest does not need.
func (t *tierTask) sweep() {
	t.list(func(listed []tier.Object) {
		key := t.at.ManifestKey(t.state.Name)
		if t.state.Segments > 0 && !slices.ContainsFunc(listed, func(o tier.Object) bool { return o.Key == key }) {
			// The manifest came from the cache. What looks like garbage may be its only successor.
			t.r.scheduleSweep()
			t.replaceManifest(listed)
			return
		}
		var garbage []string
		t.r.host.runJob(WorkBackground, "find garbage", func(job) error {
			garbage = t.at.Garbage(listed, t.manifest, t.term)
			return nil
		}, func(err error) { t.resume(err, func() { t.swept(garbage) }) })
	})
}

// scheduleSweep sets the time of the next listing. The interval grows with time and not with each
// listing, because retention causes many.
func (r *tierRunner) scheduleSweep() {
	s, now := &r.sweeps, r.seams.Clock.Now().Elapsed
	s.at = now + min(max(3*(now-s.since), r.limits.TierSweepAfter), maxSweepInterval)
}

func (t *tierTask) swept(garbage []string) {
	r, s := t.r, &t.r.sweeps
	r.scheduleSweep()
	if len(garbage) == 0 {
		s.failingSince, r.problems.delete = 0, nil
	}
	r.deleteLater(t.at, garbage)
	r.endTask(nil)
}

// deleteLater deletes objects in order. They must be garbage, and then stay so in any later term.
func (r *tierRunner) deleteLater(at tier.Location, keys []string) {
	s := &r.sweeps
	if free := maxGarbage - len(s.garbage); len(keys) > free {
		keys = keys[:free]
		s.soon(r.seams.Clock.Now().Elapsed)
	}
	if s.garbage = append(s.garbage, keys...); !s.deleting {
		r.deleteNext(at)
	}
}

func (r *tierRunner) deleteNext(at tier.Location) {
	s := &r.sweeps
	if s.deleting = len(s.garbage) > 0; !s.deleting {
		s.garbage = nil
		return
	}
	resume := r.host.resumer()
	r.tiers.store.Delete(at.Bucket, s.garbage[0], func(err error) {
		resume(func() {
			r.problems.delete = err
			if err == nil {
				s.garbage, s.failingSince = s.garbage[1:], 0
			} else {
				// The rest must wait: a segment may be deleted only after the manifests that list it.
				now := r.seams.Clock.Now().Elapsed
				s.garbage, s.failingSince = nil, cmp.Or(s.failingSince, now)
				s.at = now + min(max(now-s.failingSince, 2*r.limits.RestartDelay), maxDeleteRetry)
			}
			r.deleteNext(at)
		})
	})
}
