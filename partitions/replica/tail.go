package replica

import (
	"sort"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// tail is the end of the log in memory: all unapplied entries, and a bounded number of applied ones
// for fetches near the end. Its entries share memory with Raft's, and each counts with the memory
// that it retains.
//
// Invariants: the indexes of items are consecutive from first; only applied items are evicted;
// bytes is the total size of items; offsets increase along items.
type tail struct {
	first   id.Index // of items[0]; the next index when there are none
	items   []tailItem
	bytes   int
	applied int // number of items in front that are applied
	cached  int // their bytes
	limit   int
	next    id.Offset // the offset after the last item; noOffset before the first batch
	// recent is where the tail would begin without its last dropApplied, and never above first. A
	// follower that lacks older entries is StateBehind once they are overdue.
	recent id.Index
}

// noOffset is the unknown offset of entries before the tail's first batch.
const noOffset id.Offset = -1

// tailItem is an entry in the forms that raft and fetches need.
type tailItem struct {
	raft *pb.Entry
	// payload of a batch; nil for entries without records
	payload    []byte
	base, next id.Offset // equal for an entry without records, unless it is a gap
}

// queueEntryOverhead is about the memory that an entry takes in addition to its data. It is several
// times the size of a typical queue entry.
const queueEntryOverhead = 200

// size returns what the item counts toward the tail's limit. Only batches and queue entries count,
// because other entries are rare.
func (i *tailItem) size() int {
	if data := i.raft.GetData(); i.payload == nil && len(data) > 0 && i.raft.GetType() == pb.EntryNormal &&
		partitions.EntryType(data[0]) == partitions.EntryQueue {
		return len(data) + queueEntryOverhead
	}
	return len(i.payload)
}

func newTail(first id.Index, limit int) tail {
	return tail{first: first, recent: first, limit: limit, next: noOffset}
}

// push appends the entry after the last.
func (t *tail) push(e partitions.Entry, raft *pb.Entry) {
	if want := t.first + id.Index(len(t.items)); e.Index != want {
		panic(&partitions.InvariantError{Invariant: "entries added to the log tail must be consecutive", Got: e.Index, Want: want})
	}
	item := tailItem{raft: raft, base: t.next, next: t.next}
	s, ok, err := e.Span()
	if ok {
		item.base, item.next = s.First, s.Next
	}
	if e.Type == partitions.EntryBatch {
		if err != nil {
			panic(&partitions.InvariantError{Invariant: "a batch entry must hold a complete batch", Got: err, Want: nil})
		}
		item.payload = e.Payload
	}
	t.items = append(t.items, item)
	t.bytes += item.size()
	t.next = item.next
}

// at returns the item with an index, or nil if the tail has none.
func (t *tail) at(i id.Index) *tailItem {
	if i < t.first || i-t.first >= id.Index(len(t.items)) {
		return nil
	}
	return &t.items[i-t.first]
}

// cut drops the entries from an index on, because another leader's entries replace them. After a
// restart the index may precede the tail.
func (t *tail) cut(from id.Index) {
	if from <= t.first {
		*t = newTail(from, t.limit)
		return
	}
	for keep := int(from - t.first); len(t.items) > keep; {
		last := len(t.items) - 1
		t.bytes -= t.items[last].size()
		t.next = t.items[last].base
		t.items[last] = tailItem{}
		t.items = t.items[:last]
	}
}

// changed returns the index of the last configuration change, or the index before the tail if it
// has none.
func (t *tail) changed() id.Index {
	for i := len(t.items) - 1; i >= 0; i-- {
		if t.items[i].raft.GetType() != pb.EntryNormal {
			return t.first + id.Index(i)
		}
	}
	return t.first - 1
}

// evict drops the oldest applied entries above the limit. It always keeps the last one, so that a
// reader at the end is served from memory, however large the batches are. For the same reason it
// keeps the last batch until the entries after it exceed the limit.
func (t *tail) evict(applied id.Index) {
	for ; t.applied < len(t.items) && t.first+id.Index(t.applied) <= applied; t.applied++ {
		t.cached += t.items[t.applied].size()
	}
	drop := 0
	for t.bytes > t.limit && drop < min(t.applied, len(t.items)-1) {
		if item := &t.items[drop]; item.payload != nil && item.next == t.next && t.bytes-item.size() <= t.limit {
			break
		}
		t.bytes -= t.items[drop].size()
		t.cached -= t.items[drop].size()
		t.items[drop] = tailItem{}
		drop++
	}
	t.items = t.items[drop:]
	t.applied -= drop
	t.first += id.Index(drop)
	if drop > 0 {
		t.recent = t.first
	}
}

// dropApplied drops all applied entries.
func (t *tail) dropApplied() {
	t.recent = t.first
	t.items = append([]tailItem(nil), t.items[t.applied:]...)
	t.first += id.Index(t.applied)
	t.bytes -= t.cached
	t.applied, t.cached = 0, 0
}

// raftEntries returns the entries from lo to below hi, at least one, as many as fit into maxSize.
func (t *tail) raftEntries(lo, hi id.Index, maxSize uint64) []*pb.Entry {
	out := make([]*pb.Entry, 0, min(hi-lo, maxQueuedProposals))
	var size uint64
	for _, item := range t.items[lo-t.first : hi-t.first] {
		size += uint64(len(item.raft.Data))
		if len(out) > 0 && size > maxSize {
			break
		}
		out = append(out, item.raft)
	}
	return out
}

// from returns the offset of the first record at or after an index, or noOffset if that is unknown.
func (t *tail) from(i id.Index) id.Offset {
	rest := t.items[min(int(i-t.first), len(t.items)):]
	if at := sort.Search(len(rest), func(i int) bool { return rest[i].base != noOffset }); at < len(rest) {
		return rest[at].base
	}
	return t.next
}

// batches returns at least one whole batch, starting with the one that holds offset from, up to
// until and maxBytes. ok is false if the tail no longer has the first one.
func (t *tail) batches(from, until id.Offset, maxBytes int) (out [][]byte, ok bool) {
	at := sort.Search(len(t.items), func(i int) bool { return t.items[i].next > from })
	if at == len(t.items) {
		return nil, t.next != noOffset && from >= t.next
	}
	if from < t.items[at].base {
		return nil, false
	}
	size := 0
	for _, item := range t.items[at:] {
		if item.next > until {
			break
		}
		if item.payload == nil {
			continue
		}
		size += len(item.payload)
		if size > maxBytes && len(out) > 0 {
			break
		}
		out = append(out, item.payload)
		if item.next == until {
			break
		}
	}
	return out, true
}

func (t *tail) check() {
	size, cached, next := 0, 0, noOffset
	for i, item := range t.items {
		if got, want := id.Index(item.raft.GetIndex()), t.first+id.Index(i); got != want {
			panic(&partitions.InvariantError{Invariant: "indexes in the log tail must be consecutive", Got: got, Want: want})
		}
		if item.base < next {
			panic(&partitions.InvariantError{Invariant: "offsets in the log tail must increase", Got: item.base, Want: next})
		}
		size, next = size+item.size(), item.next
		if i < t.applied {
			cached = size
		}
	}
	if cached != t.cached {
		panic(&partitions.InvariantError{Invariant: "the cached size of the applied entries in the log tail must match their actual size",
			Got: t.cached, Want: cached})
	}
	if size != t.bytes {
		panic(&partitions.InvariantError{Invariant: "the log tail's byte count must equal the total size of its entries", Got: t.bytes, Want: size})
	}
}
