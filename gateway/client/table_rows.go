package client

import (
	"bytes"
	"cmp"
	"slices"
	"time"
)

// tableRow is the last record of a key in one partition. Only next changes after it is created.
type tableRow struct {
	value     []byte // nil for a tombstone
	headers   []Header
	timestamp int64 // Unix milliseconds
	offset    Offset
	partition int32
	next      *tableRow // the key's row in another partition
}

// liveValue returns nil for a missing row or a tombstone.
func (r *tableRow) liveValue() []byte {
	if r == nil {
		return nil
	}
	return r.value
}

// compareRows orders a key's rows from the newest to the oldest. Offsets of different partitions
// cannot be compared. If the timestamps are equal, the higher partition wins: adding partitions
// mostly moves keys to higher ones.
func compareRows(a, b *tableRow) int {
	return cmp.Or(cmp.Compare(b.timestamp, a.timestamp), cmp.Compare(b.partition, a.partition))
}

// tableRows holds the contents of a Table. It is not safe for concurrent use.
type tableRows struct {
	// byKey holds a list of rows for each key, at most one per partition, sorted by compareRows.
	byKey map[string]*tableRow
	live  int // keys whose first row is not a tombstone
	// loading holds the rows of each partition that is being loaded. They replace the partition's
	// rows in byKey when the load ends.
	loading map[int32]map[string]*tableRow
	seen    map[int32]bool // partitions that can have rows in byKey

	// tombstones holds the keys that may have only tombstones, with the round of their last change.
	// A tombstone is kept for a while because it hides older values in other partitions, which may
	// not have been read yet.
	tombstones map[string]uint64
	round      uint64

	only     []byte // if not nil, all other keys are ignored, and headers are kept
	tracking bool   // whether to append to changes
	changes  []Change
}

func newTableRows() tableRows {
	return tableRows{
		byKey: map[string]*tableRow{}, loading: map[int32]map[string]*tableRow{}, seen: map[int32]bool{},
		tombstones: map[string]uint64{},
	}
}

func (t *tableRows) newest(key string) *tableRow { return t.byKey[key] }

// contents returns a Change that creates each key.
func (t *tableRows) contents() []Change {
	all := make([]Change, 0, t.live)
	for key, row := range t.byKey {
		if row.value != nil {
			all = append(all, Change{Key: key, New: row.value})
		}
	}
	return all
}

func (t *tableRows) beginLoad(partition int32) { t.loading[partition] = map[string]*tableRow{} }

// apply adds records. It copies their contents, which would keep whole fetch responses alive.
func (t *tableRows) apply(records []Record) {
	for i := range records {
		r := &records[i]
		if r.Key == nil || t.only != nil && !bytes.Equal(r.Key, t.only) {
			continue
		}
		row := &tableRow{
			value: bytes.Clone(r.Value), timestamp: r.Timestamp.UnixMilli(), offset: r.Offset, partition: r.Partition,
		}
		if t.only != nil {
			row.headers = r.Headers
		}
		if rows := t.loading[r.Partition]; rows != nil {
			rows[string(r.Key)] = row
		} else {
			t.set(string(r.Key), r.Partition, row)
		}
	}
}

func (t *tableRows) endLoad(partition int32) {
	rows := t.loading[partition]
	delete(t.loading, partition)
	if t.seen[partition] {
		for key := range t.byKey {
			if rows[key] == nil {
				t.set(key, partition, nil)
			}
		}
	}
	t.seen[partition] = true
	for key, row := range rows {
		t.set(key, partition, row)
	}
}

// set replaces a key's row in one partition. A nil row removes it.
func (t *tableRows) set(key string, partition int32, row *tableRow) {
	old := t.byKey[key]
	first := old
	link := &first
	for *link != nil && (*link).partition != partition {
		link = &(*link).next
	}
	if *link != nil {
		*link = (*link).next
	} else if row == nil {
		return
	}
	if row != nil {
		for link = &first; *link != nil && compareRows(*link, row) < 0; {
			link = &(*link).next
		}
		row.next, *link = *link, row
	}
	switch {
	case first == nil:
		delete(t.byKey, key)
	case first.value == nil:
		t.tombstones[key] = t.round
		fallthrough
	default:
		t.byKey[key] = first
	}
	t.noteChange(key, old, first)
}

func (t *tableRows) noteChange(key string, old, now *tableRow) {
	c := Change{Key: key, Old: old.liveValue(), New: now.liveValue()}
	switch {
	case c.Old == nil && c.New == nil:
		return
	case c.Old == nil:
		t.live++
	case c.New == nil:
		t.live--
	case old.partition == now.partition && old.offset == now.offset:
		return
	}
	if t.tracking {
		t.changes = append(t.changes, c)
	}
}

// nextRound starts a new round and returns it.
func (t *tableRows) nextRound() uint64 {
	t.round++
	return t.round
}

// discardTombstones forgets the keys that have had only tombstones since before the given round.
func (t *tableRows) discardTombstones(round uint64) {
	for key, changed := range t.tombstones {
		if changed >= round {
			continue
		}
		delete(t.tombstones, key)
		if !slices.ContainsFunc(t.list(key), func(r *tableRow) bool { return r.value != nil }) {
			delete(t.byKey, key)
		}
	}
}

// list returns a key's rows, newest first.
func (t *tableRows) list(key string) (all []*tableRow) {
	for row := t.byKey[key]; row != nil; row = row.next {
		all = append(all, row)
	}
	return all
}

func (r *tableRow) record(topic string, key []byte) Record {
	return Record{
		Topic: topic, Partition: r.partition, Offset: r.offset, Timestamp: time.UnixMilli(r.timestamp),
		Key: key, Value: r.value, Headers: r.headers,
	}
}
