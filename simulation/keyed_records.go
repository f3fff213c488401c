package simulation

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strconv"

	"troupe/partitions/batch"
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
	if chance(r, 2) {
		record.Key = []byte{}
	}
	switch kind := r.IntN(100); {
	case kind < 25:
		record.Value = nil
	case kind < 30:
		record.Value = []byte{}
	}
	if len(record.Value) == 0 || chance(r, 10) {
		record.Headers = []batch.RecordHeader{{Key: valueHeader, Value: v.Encode(0)}}
	}
	w.keyed[v] = record
	return record
}

// withoutKey removes the key from the record that newRecord returned for v.
func (w *World) withoutKey(v oracle.Value, record batch.Record) batch.Record {
	record.Key = nil
	w.keyed[v] = record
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
	sent, keyed := w.keyed[v]
	if !keyed {
		return v, r.Key == nil && len(r.Headers) == 0
	}
	same := func(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }
	sameHeader := func(a, b batch.RecordHeader) bool { return a.Key == b.Key && same(a.Value, b.Value) }
	return v, same(r.Key, sent.Key) && same(r.Value, sent.Value) && slices.EqualFunc(r.Headers, sent.Headers, sameHeader)
}
