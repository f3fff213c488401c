package actors

import (
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/tier"
)

// ChangeBucket tests a bucket, claims it, and makes it the cluster's bucket for tiered storage. It deletes
// no record. It takes Limits.TierClaimWait if another cluster may be using the bucket.
//
// Errors: catalog.ErrInvalidSetting if the bucket is refused, catalog.ErrLevel, and those of a produce to
// the catalog's partition.
func (r *Router) ChangeBucket(c partitions.BucketChange, done func(error)) {
	if state := r.Catalog(); state.Level < catalog.Safeguards {
		done(r.plannerInput(state).Below("claims to a bucket need", catalog.Safeguards))
		return
	}
	r.submitToCatalog(&changeBucketRequest{change: c, done: done})
}

type changeBucketRequest struct {
	change partitions.BucketChange
	done   completion[error]
}

func (q *changeBucketRequest) begin(c *catalogActor) { c.bucket.Change(q.change, q.reject) }
func (q *changeBucketRequest) reject(err error)      { q.done.call(err) }

// AbandonPurges stops the removal of deleted topics' objects, and returns the URLs of their prefixes.
func (r *Router) AbandonPurges(done func([]string, error)) {
	r.Refresh(func(err error) {
		s, q := r.Catalog(), &abandonRequest{done: done}
		if err != nil || len(s.Purging) == 0 {
			done(nil, err)
			return
		}
		for _, p := range s.Purging {
			q.command.Topics = append(q.command.Topics, p.Topic)
			q.urls = append(q.urls, tier.Location{Bucket: s.TierBucket()}.URL(tier.TopicPrefix(s.Cluster, p.Topic)))
		}
		r.submitToCatalog(q)
	})
}

type abandonRequest struct {
	command catalog.Purged
	urls    []string
	done    resultCompletion[[]string]
}

func (q *abandonRequest) begin(c *catalogActor) { c.propose(q.command, q) }

func (q *abandonRequest) conclude(c *catalogActor, _ catalog.Result, err error) {
	c.reconcile()
	q.done.call(q.urls, err)
}

func (q *abandonRequest) reject(err error) { q.done.call(nil, err) }
