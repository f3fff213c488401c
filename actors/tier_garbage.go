package actors

import (
	"cmp"
	"errors"
	"time"

	"troupe/partitions/tier"
)

const (
	// maxDeleteRetry is the longest back-off after a failed delete.
	maxDeleteRetry = 5 * time.Minute
	// maxGarbage limits the objects that a partition holds for deletion. A listing finds the rest.
	maxGarbage = tier.MaxSegments + 1
)

// tierKey names an object of a partition.
type tierKey struct {
	name     tier.Name
	manifest bool
}

func (k tierKey) at(l tier.Location) string {
	if k.manifest {
		return l.ManifestKey(k.name)
	}
	return l.SegmentKey(k.name)
}

// tierGarbage has the objects that a replica deletes, one at a time and in order: a manifest comes before
// its segments. They stay garbage in any later term, so the replica need not lead.
type tierGarbage struct {
	bucket string
	keys   []tierKey
	busy   bool // a delete or a back-off is in progress
	// failingSince is the monotonic time of the first of consecutive failed deletes, or 0.
	failingSince time.Duration
}

// deleteLater adds to the garbage.
func (r *tierRunner) deleteLater(bucket string, keys ...tierKey) {
	g := &r.garbage
	if len(keys) == 0 {
		return
	}
	if g.bucket != bucket {
		g.bucket, g.keys = bucket, nil
	}
	if g.keys = append(g.keys, keys[:min(len(keys), maxGarbage-len(g.keys))]...); !g.busy {
		r.deleteNext()
	}
}

func (r *tierRunner) deleteNext() {
	g := &r.garbage
	current, denied := r.mayChangeBucket()
	// Another owner may have found a use for the objects.
	if g.busy = len(g.keys) > 0 && current.bucket == g.bucket && !errors.Is(denied, errNotOwner); !g.busy {
		*g, r.problems.delete = tierGarbage{}, nil
		return
	}
	if denied != nil {
		r.host.after(r.limits.TierClaimWait/claimPolls, r.deleteNext)
		return
	}
	key, resume := g.keys[0], r.host.resumer()
	r.tiers.store.Delete(g.bucket, key.at(r.tierLocation(r.partition)), func(err error) {
		resume(func() {
			if r.problems.delete = err; err != nil {
				now := r.seams.Clock.Now().Elapsed
				g.failingSince = cmp.Or(g.failingSince, now)
				r.host.after(min(max(now-g.failingSince, 2*r.limits.RestartDelay), maxDeleteRetry), r.deleteNext)
				return
			}
			if g.failingSince = 0; len(g.keys) > 0 && g.keys[0] == key {
				g.keys = g.keys[1:]
			}
			r.deleteNext()
		})
	})
}
