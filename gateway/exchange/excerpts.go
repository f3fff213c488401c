package exchange

import (
	"sync"

	"troupe/partitions/excerpt"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// excerptBytes is the size of the caches of Excerpts together. Beyond four, each has a quarter of
// it, because smaller caches would not hold a large batch.
const excerptBytes = 32 << 20

// Excerpts divides the partitions among several excerpt.Caches. Their number bounds the concurrent
// decompressions.
type Excerpts []excerptShard

type excerptShard struct {
	mu    sync.Mutex
	cache *excerpt.Cache
}

func newExcerpts(decompressions int) Excerpts {
	e := make(Excerpts, decompressions)
	for i := range e {
		e[i].cache = excerpt.NewCache(excerptBytes / min(decompressions, 4))
	}
	return e
}

// Cut is excerpt.Cache.Cut. It may decompress, so a completion must not call it.
func (e Excerpts) Cut(p id.Partition, batches [][]byte, acquired []queues.Acquired) [][]byte {
	if !excerpt.Worthwhile(batches, acquired) {
		return batches
	}
	shard := &e[(uint64(p.Topic)+uint64(p.Number))%uint64(len(e))]
	shard.mu.Lock()
	defer shard.mu.Unlock()
	return shard.cache.Cut(p, batches, acquired)
}
