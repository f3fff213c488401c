package compaction

import (
	"crypto/sha256"
	"math/bits"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// keyEntry represents one record while a pass looks for the newest record of each key.
type keyEntry struct {
	// hash is 128 bits of the key's SHA-256, or zero for a record without a key. Keys with equal
	// hashes count as equal: among a billion keys, the probability of that is below 10^-20.
	hash   [2]uint64
	offset id.Offset
	// rank is twice the record's ordinal plus 2, and 1 more for a tombstone that is purged. It is
	// zero in an empty slot.
	rank uint64
}

const keyEntrySize = 32

func newKeyEntry(r *batch.RawRecord, ordinal int64, purged bool) keyEntry {
	e := keyEntry{offset: r.Offset, rank: uint64(ordinal+1) << 1}
	if r.Key != nil {
		hash := sha256.Sum256(r.Key)
		e.hash = [2]uint64{le.Uint64(hash[:]), le.Uint64(hash[8:])}
	}
	if purged {
		e.rank |= 1
	}
	return e
}

func (e *keyEntry) ordinal() int64 { return int64(e.rank>>1) - 1 }

func (e *keyEntry) purged() bool { return e.rank&1 != 0 }

const (
	// A table that is full is split into 2^splitBits buckets, by the next bits of hash[0].
	splitBits = 8
	maxDepth  = 64 / splitBits
	minSlots  = 4
	// spillSlots is how many slots one call of spillPart empties.
	spillSlots = 1024
)

// bucket holds the entries whose hashes agree in their first depth × splitBits bits.
type bucket struct {
	spool
	depth int
}

// keyTable finds the newest entry of each key in bounded memory. It is a hash table with linear
// probing. When it is full, its entries move to buckets in the scratch file, and each bucket is later
// reduced in the same way.
type keyTable struct {
	scratch  *scratch
	maxSlots int
	slots    []keyEntry // a power of two of them, at most three quarters used
	used     int
	spilled  int      // slots that spillPart has emptied; nothing may be inserted unless it is 0
	input    bucket   // the bucket that is being reduced; empty for the pass's own input
	split    []bucket // the buckets of input; nil until the table is first full
	pending  []bucket
}

// insert adds an entry, unless the table has a newer one for the key.
func (t *keyTable) insert(e *keyEntry) error {
	if t.used >= len(t.slots)/4*3 {
		if len(t.slots) < t.maxSlots || t.input.depth == maxDepth {
			t.grow()
		} else if err := t.spill(t.slots); err != nil {
			return err
		}
	}
	t.put(e)
	return nil
}

func (t *keyTable) put(e *keyEntry) {
	mask := uint64(len(t.slots) - 1)
	for i := e.hash[1] & mask; ; i = (i + 1) & mask {
		switch slot := &t.slots[i]; {
		case slot.rank == 0:
			*slot = *e
			t.used++
			return
		case slot.hash == e.hash:
			if e.rank > slot.rank {
				*slot = *e
			}
			return
		}
	}
}

func (t *keyTable) grow() {
	old := t.slots
	t.slots, t.used = make([]keyEntry, max(minSlots, 2*len(old))), 0
	for i := range old {
		if old[i].rank != 0 {
			t.put(&old[i])
		}
	}
}

// drain calls f for each entry in slots, which is a part of the table, and removes it.
func (t *keyTable) drain(slots []keyEntry, f func(*keyEntry) error) error {
	for i := range slots {
		if slots[i].rank != 0 {
			if err := f(&slots[i]); err != nil {
				return err
			}
			slots[i] = keyEntry{}
			t.used--
		}
	}
	return nil
}

// crowded reports whether spillPart must be called before the next insert. Spilling a little early
// and in parts keeps the steps of a pass short; insert spills at once only within a large batch.
func (t *keyTable) crowded() bool {
	return t.spilled > 0 || len(t.slots) >= t.maxSlots && t.used > len(t.slots)*11/16 && t.input.depth < maxDepth
}

// spillPart spills the next slots, and returns their size.
func (t *keyTable) spillPart() (work int, err error) {
	part := t.slots[t.spilled:min(t.spilled+spillSlots, len(t.slots))]
	t.spilled = (t.spilled + len(part)) % len(t.slots)
	return len(part) * keyEntrySize, t.spill(part)
}

// spill moves the entries in slots to their buckets.
func (t *keyTable) spill(slots []keyEntry) error {
	depth := t.input.depth + 1
	for len(t.split) < 1<<splitBits {
		t.split = append(t.split, bucket{depth: depth})
	}
	var item [keyEntrySize]byte
	return t.drain(slots, func(e *keyEntry) error {
		le.PutUint64(item[:], e.hash[0])
		le.PutUint64(item[8:], e.hash[1])
		le.PutUint64(item[16:], uint64(e.offset))
		le.PutUint64(item[24:], e.rank)
		b := &t.split[e.hash[0]>>(64-depth*splitBits)%(1<<splitBits)]
		return t.scratch.append(&b.spool, item[:])
	})
}

// reduce does a bounded part of the work that follows the last insert, and returns its size in
// bytes. It adds the newest record of each key to survivors, unless that is purged.
func (t *keyTable) reduce(survivors *selection) (work int, done bool, err error) {
	block, err := t.scratch.take(&t.input.spool)
	if err != nil {
		return 0, false, err
	}
	if len(block) > 0 {
		for b := block; len(b) > 0 && err == nil; b = b[keyEntrySize:] {
			err = t.insert(&keyEntry{
				hash:   [2]uint64{le.Uint64(b), le.Uint64(b[8:])},
				offset: id.Offset(le.Uint64(b[16:])), rank: le.Uint64(b[24:]),
			})
		}
		return len(block), false, err
	}
	work = t.used * keyEntrySize
	if t.split != nil {
		err = t.spill(t.slots)
		t.pending, t.split = append(t.pending, t.split...), nil
	} else {
		err = t.drain(t.slots, func(e *keyEntry) error {
			if e.purged() {
				return nil
			}
			return survivors.add(e)
		})
	}
	last := len(t.pending) - 1
	if err != nil || last < 0 {
		t.slots = nil
		return work, true, err
	}
	t.input, t.pending[last], t.pending = t.pending[last], bucket{}, t.pending[:last]
	// A table that just fits the bucket stays in the CPU's cache. The slots after it are empty.
	wanted := minSlots << bits.Len64(uint64(t.input.size/keyEntrySize/2))
	t.slots = t.slots[:min(wanted, cap(t.slots))]
	return work, false, nil
}
