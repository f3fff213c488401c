package actors

import (
	"sync"

	"troupe/actors/internal/env"
	"troupe/partitions/excerpt"
	"troupe/partitions/queues"
)

// excerptBytes is the size of a broker's cache for excerpts that it sends to other brokers.
const excerptBytes = 32 << 20

// excerpts is that cache. Only jobs on the pool use it.
type excerpts struct {
	mu    sync.Mutex
	cache *excerpt.Cache // nil until it is needed
}

// respondExcerpt is respondQueued, but sends a native worker only its own records of large batches.
// Otherwise a whole batch would cross the network for every few records. Kafka's clients get whole
// batches, as from Kafka.
func (in inbound) respondExcerpt(req *queues.Request, a queues.Answer) {
	if req.Holder.Member != 0 || !excerpt.Worthwhile(a.Batches, a.Acquired) {
		in.respondQueued(req, a)
		return
	}
	s := in.router.shared
	s.seams.Pool.Run(env.WorkRead, func() {
		e := &s.excerpts
		e.mu.Lock()
		if e.cache == nil {
			e.cache = excerpt.NewCache(excerptBytes)
		}
		a.Batches = e.cache.Cut(in.partition, a.Batches, a.Acquired)
		e.mu.Unlock()
		in.respondQueued(req, a)
	})
}
