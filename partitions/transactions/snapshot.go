package transactions

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/codec"
)

// A snapshot has all records, ordered by id. testdata/formats.txt pins the bytes.
//
//	+---------+--------+-------------------+--------------------------+--------------------------+
//	| version | clock  | number of records | records, see record.code | StateMachine.evicted     |
//	| u8      | varint | uvarint           |                          | varint, from version 2   |
//	+---------+--------+-------------------+--------------------------+--------------------------+
//
// Version 2 is written only after an id was evicted.
// Version 3 appends StateMachine.base as a varint, and is written only once that is set.

const snapshotVersion = 3

// Snapshot encodes the state. Equal states have equal encodings.
func (f *StateMachine) Snapshot() []byte {
	all := make([]*record, 0, len(f.records))
	for _, name := range f.ids() {
		all = append(all, f.records[name])
	}
	version := byte(1)
	switch {
	case f.base != 0:
		version = 3
	case f.evicted != 0:
		version = 2
	}
	c := codec.Writer([]byte{version})
	codec.Int(c, &f.clock)
	codec.List(c, &all, func(r **record) { (*r).code(c) })
	if version > 1 {
		codec.Int(c, &f.evicted)
	}
	if version > 2 {
		codeBase(c, &f.base)
	}
	return c.Written()
}

// Restore replaces the state with a snapshot's. It changes nothing if it returns
// partitions.ErrNewer or partitions.ErrMalformed.
func (f *StateMachine) Restore(snapshot []byte) error {
	if len(snapshot) > 0 && snapshot[0] > snapshotVersion {
		return fmt.Errorf("unsupported transaction snapshot format %d: this broker reads format %d: %w",
			snapshot[0], snapshotVersion, partitions.ErrNewer)
	}
	malformed := fmt.Errorf("cannot decode a transaction snapshot of %d bytes: %w", len(snapshot), partitions.ErrMalformed)
	if len(snapshot) == 0 || snapshot[0] == 0 {
		return malformed
	}
	c := codec.Reader(snapshot[1:])
	restored, last := NewStateMachine(f.firstEpoch), ""
	var all []record
	codec.Int(c, &restored.clock)
	codec.List(c, &all, func(r *record) {
		r.code(c)
		if r.id <= last {
			c.Refuse()
		}
		last = r.id
	})
	if snapshot[0] > 1 {
		codec.Int(c, &restored.evicted)
		if restored.evicted < 0 || restored.evicted == 0 && snapshot[0] == 2 {
			c.Refuse()
		}
	}
	if snapshot[0] > 2 {
		codeBase(c, &restored.base)
	}
	if !c.Whole() {
		return malformed
	}
	for _, r := range all {
		restored.insert(&r)
	}
	*f = *restored
	return nil
}

func (r *record) code(c *codec.Coder) {
	codec.Text(c, &r.id)
	r.current.codeWriter(c)
	r.previous.codeWriter(c)
	codec.Int(c, &r.timeoutMillis)
	codec.Int(c, &r.updated)

	codec.Int(c, &r.open.number)
	codec.Int(c, &r.open.started)
	codec.List(c, &r.open.partitions, c.Partition)

	codec.Uint(c, &r.last.cause)
	codec.Int(c, &r.last.number)
	c.Bool(&r.last.commit)
	codec.Int(c, &r.last.started)
	r.last.writer.codeWriter(c)
	r.last.next.codeWriter(c)
	codec.Int(c, &r.last.markerEpoch)
	codec.List(c, &r.last.unmarked, c.Partition)
}
