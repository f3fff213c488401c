package keyindex

import (
	"slices"
	"sort"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Recent holds the pairs of the records at the end of a leader's log, including those that are not committed, or
// belong to open transactions. It is not safe for concurrent use.
//
// Invariant: pairs has those of every record from floor to below next, by offset.
type Recent struct {
	config      *Config
	floor, next id.Offset
	pairs       []pair
}

// NewRecent returns a Recent that begins at an offset.
func (c *Config) NewRecent(at id.Offset) *Recent { return &Recent{config: c, floor: at, next: at} }

// Next returns the offset of the first record that was not added.
func (r *Recent) Next() id.Offset { return r.next }

// MemoryBytes returns its size.
func (r *Recent) MemoryBytes() int64 { return int64(cap(r.pairs)) * pairBytes }

// Add adds the next batch, which has or will get the given base offset. It returns the size of its records.
func (r *Recent) Add(b []byte, base id.Offset) (scanned int) {
	first, next, _ := batch.Offsets(b)
	err := r.config.withRecords(b, func(record batch.RawRecord) bool {
		if len(r.pairs) >= r.config.RecentPairs {
			r.Forget(r.pairs[len(r.pairs)/4].offset + 1)
		}
		r.pairs, scanned = r.config.appendPairs(r.pairs, &record, base+record.Offset-first), scanned+len(record.Fields)
		return true
	}, nil)
	if r.next = base + next - first; err != nil {
		r.Forget(r.next)
	}
	return max(scanned, len(b))
}

// Forget drops the records below an offset, which may be above Next.
func (r *Recent) Forget(below id.Offset) {
	r.pairs = slices.Delete(r.pairs, 0, search(r.pairs, below))
	r.floor, r.next = max(r.floor, below), max(r.next, below)
}

// search returns the position of the first pair at or above an offset.
func search(byOffset []pair, at id.Offset) int {
	return sort.Search(len(byOffset), func(i int) bool { return byOffset[i].offset >= at })
}

// Unchanged reports whether no record from position to Next can affect an append: none has its key if it has a
// condition, and none has its ID. Otherwise the append must be looked up again, at retryAt or later.
func (r *Recent) Unchanged(q *Request, position id.Offset) (retryAt id.Offset, unchanged bool) {
	if position < r.floor {
		return r.floor, false
	}
	// A record with the ID has the key too.
	hash := r.config.keyHash(q.Key)
	if q.If == Always {
		hash = r.config.idHash(q.Key, q.ID)
	}
	for _, p := range slices.Backward(r.pairs[search(r.pairs, position):]) {
		if p.hash == hash {
			return p.offset + 1, false
		}
	}
	return 0, true
}
