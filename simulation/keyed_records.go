package simulation

import (
	"hash/crc32"
	"math/rand/v2"
	"strconv"

	"troupe/partitions/batch"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// valueHeader holds the oracle.Value of a record whose own value is null or empty.
const valueHeader = "value"

// valuesPerKey is how many values a run writes before the range of keys in use moves on by one. A
// key that has left the range is never written again, so its last value or tombstone is final.
const valuesPerKey = 64

// newRecord draws the key, value and headers of the record that carries v to a topic.
func (w *World) newRecord(t *Topic, v oracle.Value, filling int, r *rand.Rand) batch.Record {
	record := batch.Record{Value: v.Encode(filling)}
	keys := w.requestedCompaction(t.Name).keys
	if keys == 0 {
		return record
	}
	record.Key = strconv.AppendInt([]byte("key-"), int64(v/valuesPerKey)+int64(r.IntN(keys)), 10)
	if engine.Chance(r, 2) {
		record.Key = []byte{}
	}
	switch kind := r.IntN(100); {
	case kind < 25:
		record.Value = nil
	case kind < 30:
		record.Value = []byte{}
	}
	if len(record.Value) == 0 || engine.Chance(r, 10) {
		record.Headers = []batch.RecordHeader{{Key: valueHeader, Value: v.Encode(0)}}
	}
	w.keyed.add(v, &record)
	return record
}

// withoutKey removes the key from the record that newRecord returned for v.
func (w *World) withoutKey(v oracle.Value, record batch.Record) batch.Record {
	record.Key = nil
	w.keyed.add(v, &record)
	return record
}

// identify returns the value that a record carries. ok is false unless a client produced exactly
// that key, value and headers.
func (w *World) identify(r *batch.Record) (v oracle.Value, ok bool) {
	encoded := r.Value
	if len(r.Headers) > 0 {
		encoded = r.Headers[0].Value
	}
	if v, ok = oracle.DecodeValue(encoded); !ok {
		return 0, false
	}
	if uint64(v) >= uint64(len(w.keyed)) || w.keyed[v] == 0 {
		return v, r.Key == nil && len(r.Headers) == 0
	}
	return v, w.keyed[v] == digest(r)
}

// keyedDigests has the digest of the record that carries each oracle.Value, or 0 if it is a plain one.
type keyedDigests []uint32

func (d *keyedDigests) add(v oracle.Value, r *batch.Record) {
	for len(*d) <= int(v) {
		*d = append(*d, 0)
	}
	(*d)[v] = digest(r)
}

// digest is a checksum of a record's key, value and headers. It tells null from empty, and is not 0.
func digest(r *batch.Record) (sum uint32) {
	add := func(b []byte) {
		if sum = sum*31 + 1; b != nil {
			sum = crc32.Update(sum+1+uint32(len(b)), engine.Castagnoli, b)
		}
	}
	add(r.Key)
	add(r.Value)
	for _, h := range r.Headers {
		add([]byte(h.Key))
		add(h.Value)
	}
	return max(sum, 1)
}
