package actors

import (
	"troupe/partitions/catalog"
	"troupe/partitions/tier"
)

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
