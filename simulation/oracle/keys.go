package oracle

import (
	"maps"
	"slices"
	"time"

	"troupe/partitions/id"
)

// NoVersion is the version of a key without records, and stands for no offset in requests by key.
const NoVersion id.Offset = -1

// KeyBounds says which records a partition may have lost by some moment.
type KeyBounds struct {
	Start     id.Offset // the log start
	Compacted id.Offset // the highest compacted end of any replica
	Purged    id.Offset // tombstones below it may be gone
	Settled   id.Offset // no leader may serve a record that another below this offset supersedes
}

// KeyWrite is one attempt to append a batch to a partition that has, or will have, an index by key.
type KeyWrite struct {
	Values  []Value
	Invoked time.Duration
	// These are set only for an append by key. IfVersion is otherwise NoVersion.
	ID        string
	IfNew     bool
	IfVersion id.Offset

	returned      time.Duration // when it was first acknowledged or readable, or Never
	refused       bool
	acked, logged id.Offset // of its last record, in the response and in the log; or NoVersion
}

// keyRecord is a committed record of a key.
type keyRecord struct {
	Record
	write *KeyWrite
}

// keyHistory is the committed records of a key, and what clients have seen of them.
type keyHistory struct {
	records []keyRecord
	views   []keyView
	usedAt  time.Duration
}

// Keys checks the requests by key of one partition against its committed log. It shares no code with the index.
type Keys struct {
	partition id.Partition
	keys      map[string]*keyHistory
	writes    map[Value]*KeyWrite
	next      id.Offset // up to which it has followed the log
	bounds    KeyBounds
}

// NewKeys returns the checker of an empty partition.
func NewKeys(p id.Partition) *Keys {
	return &Keys{partition: p, keys: map[string]*keyHistory{}, writes: map[Value]*KeyWrite{}}
}

// Names returns the keys that have been written or read, in order.
func (k *Keys) Names() []string { return slices.Sorted(maps.Keys(k.keys)) }

func (k *Keys) history(key string, at time.Duration) *keyHistory {
	h := k.keys[key]
	if h == nil {
		h = &keyHistory{}
		k.keys[key] = h
	}
	h.usedAt = max(h.usedAt, at)
	return h
}

// Sent records a write before it is sent. Its outcome is unknown until another method reports it.
func (k *Keys) Sent(w *KeyWrite) {
	w.returned, w.acked, w.logged = Never, NoVersion, NoVersion
	for _, v := range w.Values {
		k.writes[v] = w
	}
}

// Acknowledged records the success of the write that has a value. last is the offset of its last record, or NoVersion
// for a write in a transaction, which may still abort.
func (k *Keys) Acknowledged(v Value, last id.Offset, at time.Duration) *Violation {
	w := k.writes[v]
	if w == nil {
		return nil // it is forgotten
	}
	w.returned, w.acked = min(w.returned, at), last
	return k.checkOutcome(w)
}

// Refused records that a write has not taken effect, according to its response.
func (k *Keys) Refused(w *KeyWrite) *Violation {
	w.refused = true
	return k.checkOutcome(w)
}

func (k *Keys) checkOutcome(w *KeyWrite) *Violation {
	switch {
	case w.refused && w.logged != NoVersion:
		return NewViolation("key-refused-written", "the batch with value %d was refused, but ends at offset %d of %v",
			w.Values[0], w.logged, k.partition)
	case w.acked != NoVersion && w.acked != w.logged && (w.acked < k.next || w.logged != NoVersion):
		return NewViolation("lost-write", "the batch with value %d was acknowledged up to offset %d of %v, but ends at %d",
			w.Values[0], w.acked, k.partition, w.logged)
	}
	return nil
}

// Follow takes the new records of a log whose offsets below next are decided, and checks that each append was
// allowed where it took place. Call it before each check of a response.
func (k *Keys) Follow(log *KeyedLog, next id.Offset, bounds KeyBounds, now time.Duration) *Violation {
	fresh := log.Range(k.next, next)
	k.next, k.bounds = max(k.next, next), bounds
	for _, r := range fresh {
		w := k.writes[r.Value]
		if w == nil || w.logged != NoVersion {
			return NewViolation("duplicate", "offset %d of %v has value %d, which was written before or never sent there",
				r.Offset, k.partition, r.Value)
		}
		h := k.history(r.Key, w.Invoked)
		if r.Value == w.Values[0] {
			if v := k.checkAllowed(h, w, r); v != nil {
				return v
			}
		}
		h.records = append(h.records, keyRecord{r, w})
		if r.Value == w.Values[len(w.Values)-1] {
			w.logged, w.returned = r.Offset, min(w.returned, now) // a consumer can read it, perhaps from a follower
			if v := k.checkOutcome(w); v != nil {
				return v
			}
		}
	}
	return nil
}

// checkAllowed checks the condition and the ID of a write that begins with a record, after the records in h.
func (k *Keys) checkAllowed(h *keyHistory, w *KeyWrite, first Record) *Violation {
	last := len(h.records) - 1
	exists := last >= 0 && !h.records[last].Tombstone && h.records[last].Offset >= k.bounds.Start
	if w.IfVersion != NoVersion && w.IfVersion != h.version(last) || w.IfNew && exists {
		return NewViolation("key-condition-ignored",
			"key %q of %v had version %d, but offset %d has an append with if_version=%d and if_new=%v",
			first.Key, k.partition, h.version(last), first.Offset, w.IfVersion, w.IfNew)
	}
	if at := h.retainedID(w.ID, last, k.bounds); at != NoVersion {
		return NewViolation("key-id-twice", "key %q of %v has the ID %s at offset %d, and again in the batch at offset %d",
			first.Key, k.partition, w.ID, at, first.Offset)
	}
	return nil
}

// version returns the offset of record i, or NoVersion for -1.
func (h *keyHistory) version(i int) id.Offset {
	if i < 0 {
		return NoVersion
	}
	return h.records[i].Offset
}

// mayBeGone reports whether a trim or compaction explains the absence of record i from a log in which the key's
// last record is number last. So a record can give way only to a successor that the reader sees too.
func (h *keyHistory) mayBeGone(i, last int, b KeyBounds) bool {
	r := &h.records[i]
	return r.Offset < b.Start || r.Tombstone && r.Offset < min(b.Purged, b.Compacted) ||
		i < last && h.records[i+1].Offset < b.Compacted
}

// retainedID returns the offset of a record up to number last that has an ID and cannot be gone, or NoVersion.
func (h *keyHistory) retainedID(name string, last int, b KeyBounds) id.Offset {
	for i := last; i >= 0 && name != ""; i-- {
		if r := &h.records[i]; r.write.ID == name && r.Offset == r.write.logged && !h.mayBeGone(i, last, b) {
			return r.Offset
		}
	}
	return NoVersion
}

// Duplicate checks the response that an earlier append with the same ID ends at a version.
func (k *Keys) Duplicate(key string, w *KeyWrite, version id.Offset, at time.Duration) *Violation {
	for _, r := range k.history(key, at).records {
		if r.Offset == version && r.write.logged == version && r.write.ID == w.ID && w.ID != "" {
			return k.Refused(w)
		}
	}
	return NewViolation("key-false-duplicate", "key %q of %v has no record with the ID %q at offset %d, as a response claims",
		key, k.partition, w.ID, version)
}

// Finish checks the keys and the writes that were last used before a time, and forgets them.
func (k *Keys) Finish(before time.Duration) *Violation {
	for _, key := range k.Names() {
		if h := k.keys[key]; h.usedAt < before {
			if v := k.checkLinear(key, h); v != nil {
				return v
			}
			delete(k.keys, key)
		}
	}
	for _, value := range slices.Sorted(maps.Keys(k.writes)) {
		if w := k.writes[value]; w.Invoked < before {
			if v := k.checkOutcome(w); v != nil {
				return v
			}
			delete(k.writes, value)
		}
	}
	return nil
}
