package queues

import (
	"slices"

	"troupe/partitions/id"
)

// none is the offset at either end of a key's list.
const none id.Offset = -1

// keyIndex links the unfinished records of each key in order of their offsets. Only a leader has
// one, and builds it by reading the records. Keys with the same hash share a list, which costs some
// concurrency but no order.
type keyIndex struct {
	// through is the offset below which all unfinished records are indexed.
	through id.Offset
	// links has those of them that have a key, and newest the end of each key's list.
	links  map[id.Offset]keyLink
	newest map[uint64]id.Offset
	// free has those that are available and have no predecessor, in ascending order.
	free []id.Offset
}

type keyLink struct {
	key            uint64
	previous, next id.Offset
}

func newKeyIndex() *keyIndex {
	return &keyIndex{links: map[id.Offset]keyLink{}, newest: map[uint64]id.Offset{}}
}

// nullKey is Range.Key for records with a null key.
const nullKey = 1

// storedKey returns Range.Key for the record.
func (r record) storedKey() uint64 { return max(r.key, nullKey) }

// hashKey returns the FNV-1a hash of a key, which is 0 for a null key and above nullKey otherwise. It
// is stored, and cannot change.
func hashKey(key []byte) uint64 {
	if key == nil {
		return 0
	}
	h := uint64(14695981039346656037)
	for _, b := range key {
		h = (h ^ uint64(b)) * 1099511628211
	}
	return max(h, nullKey+1)
}

// add indexes a record above all others.
func (x *keyIndex) add(r record, available bool) {
	previous, blocked := x.newest[r.key]
	if r.key != 0 {
		if blocked {
			link := x.links[previous]
			link.next = r.offset
			x.links[previous] = link
		} else {
			previous = none
		}
		x.links[r.offset], x.newest[r.key] = keyLink{r.key, previous, none}, r.offset
	}
	if available && !blocked {
		x.free = append(x.free, r.offset)
	}
}

// addLocked indexes the records of a range that has a Key, without reading them.
func (x *keyIndex) addLocked(r Range) {
	if r.Key == nullKey {
		return // they hold back no other record
	}
	for offset := r.First; offset < r.Next; offset++ {
		x.add(record{offset, r.Key}, false)
	}
}

// remove unlinks a finished record, and returns its successor or none.
func (x *keyIndex) remove(offset id.Offset) id.Offset {
	link, ok := x.links[offset]
	if !ok {
		return none
	}
	delete(x.links, offset)
	if before, ok := x.links[link.previous]; ok {
		before.next = link.next
		x.links[link.previous] = before
	}
	switch after, ok := x.links[link.next]; {
	case ok:
		after.previous = link.previous
		x.links[link.next] = after
	case link.previous == none:
		delete(x.newest, link.key)
	default:
		x.newest[link.key] = link.previous
	}
	return link.next
}

// apply applies an update to a state and to its index. The update must not revive finished records.
func (x *keyIndex) apply(s *State, u *Update) {
	var changed []id.Offset // records that may have become free
	for _, change := range u.Ranges {
		first, _ := slices.BinarySearch(x.free, change.First)
		next, _ := slices.BinarySearch(x.free, change.Next)
		x.free = slices.Delete(x.free, first, next)
		if change.Phase != Finished && change.Phase != Available {
			continue
		}
		for r := range s.cover(Span{change.First, min(change.Next, x.through)}) {
			for offset := r.First; offset < r.Next && r.Phase != Finished; offset++ {
				if change.Phase == Available {
					changed = append(changed, offset)
				} else if successor := x.remove(offset); successor != none {
					changed = append(changed, successor)
				}
			}
		}
	}
	s.apply(u)
	for _, offset := range changed {
		if link, keyed := x.links[offset]; keyed && link.previous != none || s.at(offset).Phase != Available {
			continue
		}
		if i, found := slices.BinarySearch(x.free, offset); !found {
			x.free = slices.Insert(x.free, i, offset)
		}
	}
}

// indexKeys indexes the next batch with unfinished records, and reports whether there was one.
//
// If retention or compaction has removed a locked record, its lock supplies the key. A lock without
// a key stops the indexing until it ends, because any later record may be its successor.
func (q *queue) indexKeys(readBytes int) (progress bool, err error) {
	x, end := q.keys, min(q.Next, q.end())
	from := max(x.through, q.leader.view.LogStart)
	for r := range q.cover(Span{x.through, from}) {
		if r.Phase != Locked {
			continue
		}
		if r.Key == 0 {
			return false, nil
		}
		x.addLocked(r)
		x.through = r.Next
	}
	i := q.search(from)
	if i == len(q.Ranges) || len(x.links) > MaxUnfinished {
		return false, nil
	}
	from = max(from, q.Ranges[i].First)
	if from >= end {
		return false, nil
	}
	c := q.chunkAt(from)
	if c == nil {
		q.startRead(q.unindexed(from), readBytes)
		return false, errReading
	}
	span, u := Span{from, min(c.Next, end)}, q.update()
	for r := range q.cover(span) {
		for s, present := range c.split(r.Span) {
			switch {
			case present, r.Key != 0:
			case r.Phase == Locked:
				span.Next = min(span.Next, s.First)
			case r.Phase == Available, r.Phase == Delayed: // the next leader may not have compacted it yet
				u.set(Range{Span: s})
			}
		}
	}
	if err := q.commitRanges(&u, nil); err != nil {
		return false, err
	}
	for r := range q.cover(span) {
		if r.Key != 0 {
			x.addLocked(r)
		} else if r.Phase != Finished {
			for _, record := range c.within(r.Span) {
				x.add(record, r.Phase == Available)
			}
		}
	}
	x.through = span.Next
	return span.Next > from, nil
}

// unindexed returns the first unfinished spans from an offset on.
func (q *queue) unindexed(from id.Offset) (spans []Span) {
	for r := range q.cover(Span{from, min(q.Next, q.end())}) {
		if r.Phase != Finished {
			spans = appendSpan(spans, r.Span)
			if len(spans) == maxReadSpans {
				break
			}
		}
	}
	return spans
}
