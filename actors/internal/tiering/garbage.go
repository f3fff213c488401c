package tiering

import (
	"cmp"
	"errors"
	"time"

	"troupe/actors/internal/bucket"
	"troupe/partitions/tier"
)

const (
	// maxGarbage limits the objects that a partition holds for deletion. A listing finds the rest.
	maxGarbage = tier.MaxSegments + 1
)

// objectKey names an object of a partition.
type objectKey struct {
	name     tier.Name
	manifest bool
}

func (k objectKey) at(l tier.Location) string {
	if k.manifest {
		return l.ManifestKey(k.name)
	}
	return l.SegmentKey(k.name)
}

// garbage has the objects that a replica deletes, one at a time and in order: a manifest comes before
// its segments. They stay garbage in any later term, so the replica need not lead.
type garbage struct {
	bucket string
	keys   []objectKey
	busy   bool // a delete or a back-off is in progress
	// failingSince is the monotonic time of the first of consecutive failed deletes, or 0.
	failingSince time.Duration
}

// deleteLater adds to the garbage.
func (r *Runner) deleteLater(bucket string, keys ...objectKey) {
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

func (r *Runner) deleteNext() {
	g := &r.garbage
	current, denied := r.config.Access.MayChange()
	// Another owner may have found a use for the objects.
	if g.busy = len(g.keys) > 0 && current.Bucket == g.bucket && !errors.Is(denied, bucket.ErrNotOwner); !g.busy {
		*g, r.problems.delete = garbage{}, nil
		return
	}
	if denied != nil {
		r.host.After(r.config.Limits.TierClaimWait/bucket.ClaimPolls, r.deleteNext)
		return
	}
	key, resume := g.keys[0], r.host.Resumer()
	r.config.Store.Delete(g.bucket, key.at(r.location()), func(err error) {
		resume(func() {
			if r.problems.delete = err; err != nil {
				now := r.config.Broker.Now().Elapsed
				g.failingSince = cmp.Or(g.failingSince, now)
				r.host.After(min(max(now-g.failingSince, 2*r.config.Limits.RestartDelay), bucket.MaxDeleteRetry), r.deleteNext)
				return
			}
			if g.failingSince = 0; len(g.keys) > 0 && g.keys[0] == key {
				g.keys = g.keys[1:]
			}
			r.deleteNext()
		})
	})
}
