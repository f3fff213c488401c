package admin

import (
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/tier"
)

// ChangeBucket tests a bucket, claims it, and makes it the cluster's bucket for tiered storage. It deletes
// no record. It takes Limits.TierClaimWait if another cluster may be using the bucket.
//
// Errors: catalog.ErrInvalidSetting if the bucket is refused, and those of a produce to the catalog's
// partition.
func (r Requests) ChangeBucket(c partitions.BucketChange, done func(error)) {
	r.host.ClaimBucket(c, done)
}

// AbandonPurges stops the removal of deleted topics' objects, and returns the URLs of their prefixes.
func (r Requests) AbandonPurges(done func([]string, error)) {
	r.host.Refresh(func(err error) {
		s := r.host.Catalog()
		if err != nil || len(s.Purging) == 0 {
			done(nil, err)
			return
		}
		var command catalog.Purged
		var urls []string
		for _, p := range s.Purging {
			command.Topics = append(command.Topics, p.Topic)
			urls = append(urls, tier.Location{Bucket: s.TierBucket()}.URL(tier.TopicPrefix(s.Cluster, p.Topic)))
		}
		r.propose(command, func(err error) { done(urls, err) }, nil)
	})
}
