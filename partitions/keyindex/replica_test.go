package keyindex

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// memoryFiles implements partitions.KeyFiles.
type memoryFiles struct {
	files       map[uint64][]byte
	reads, open int
	syncs       int
}

func (m *memoryFiles) List() (all []partitions.KeyFile) {
	for _, n := range slices.Sorted(maps.Keys(m.files)) {
		all = append(all, partitions.KeyFile{Number: n, Bytes: int64(len(m.files[n]))})
	}
	return all
}

func (m *memoryFiles) Open(n uint64) (compaction.File, error) {
	b, ok := m.files[n]
	if !ok {
		return nil, compaction.ErrCorrupt
	}
	m.open++
	return &memoryFile{of: m, ReaderAt: bytes.NewReader(b)}, nil
}

func (m *memoryFiles) Create(n uint64) (partitions.NewKeyFile, error) {
	return &memoryFile{of: m, number: n}, nil
}
func (m *memoryFiles) Remove(n uint64) error { delete(m.files, n); return nil }
func (m *memoryFiles) Sync() error           { m.syncs++; return nil }

type memoryFile struct {
	io.ReaderAt
	of     *memoryFiles
	number uint64
	bytes  []byte
}

func (f *memoryFile) ReadAt(b []byte, at int64) (int, error) {
	f.of.reads++
	return f.ReaderAt.ReadAt(b, at)
}
func (f *memoryFile) Close() error          { f.of.open--; return nil }
func (f *memoryFile) Append(b []byte) error { f.bytes = append(f.bytes, b...); return nil }
func (f *memoryFile) Commit() error         { f.of.files[f.number] = f.bytes; return nil }
func (f *memoryFile) Discard()              {}

// testReplica is a log in memory with its index. It implements Source.
type testReplica struct {
	testing.TB
	Config
	files    *memoryFiles
	log      Log
	batches  [][]byte
	records  []batch.Record // those that the log still has
	index    Index
	lastFile uint64
	written  int64  // to files
	onRead   func() // may be nil
}

func newReplica(t testing.TB, limits Limits) *testReplica {
	files := &memoryFiles{files: map[uint64][]byte{}}
	return &testReplica{TB: t, files: files, Config: Config{
		Limits: limits.OrDefaults(), Replica: 7, Placement: batch.Placement{Partitioner: batch.Java, Partitions: 1}, Files: files,
		Lend: func(f func(*batch.Decompressor)) { f(new(batch.Decompressor)) },
	}}
}

func (r *testReplica) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *testReplica) Compacted() Compacted { return r.log.Compacted }

func (r *testReplica) Read(from id.Offset, maxBytes int) (batches [][]byte, _ partitions.Lease, err error) {
	if r.onRead != nil {
		r.onRead()
	}
	i, _ := slices.BinarySearchFunc(r.batches, from+1, func(b []byte, at id.Offset) int {
		_, next, _ := batch.Offsets(b)
		return int(next - at)
	})
	for _, b := range r.batches[i:] {
		if maxBytes -= len(b); maxBytes < 0 && batches != nil {
			break
		}
		batches = append(batches, b)
	}
	return batches, nil, nil
}

func record(key, value string, headers ...batch.RecordHeader) batch.Record {
	return batch.Record{Key: []byte(key), Value: []byte(value), Headers: headers}
}

func withID(name string) batch.RecordHeader {
	return batch.RecordHeader{Key: IDHeader, Value: []byte(name)}
}

func (r *testReplica) build(codec batch.Codec, base id.Offset, records ...batch.Record) []byte {
	builder := batch.NewBuilder(codec)
	for _, one := range records {
		builder.Append(0, one.Key, one.Value, one.Headers)
	}
	b, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	r.check(err)
	b = bytes.Clone(b)
	batch.Stamp(b, base, 1)
	return b
}

func (r *testReplica) append(codec batch.Codec, records ...batch.Record) {
	r.batches = append(r.batches, r.build(codec, r.log.Next, records...))
	for _, one := range records {
		one.Offset = r.log.Next
		r.records, r.log.Next = append(r.records, one), r.log.Next+1
	}
}

// fill appends n records in large batches, with the keys k0 to k(keys-1) in turn.
func (r *testReplica) fill(n, keys int) {
	for ; n > 0; n -= 128 {
		var records []batch.Record
		for i := range min(n, 128) {
			records = append(records, record(fmt.Sprint("k", (int(r.log.Next)+i)%keys), "v"))
		}
		r.append(batch.None, records...)
	}
}

func (r *testReplica) trim(start id.Offset) {
	r.log.First, r.index = start, r.index.From(start)
	r.records = slices.DeleteFunc(r.records, func(one batch.Record) bool { return one.Offset < start })
}

// compact keeps the newest record of each key.
func (r *testReplica) compact() {
	newest := map[string]id.Offset{}
	for _, one := range r.records {
		newest[string(one.Key)] = one.Offset
	}
	r.records = slices.DeleteFunc(r.records, func(one batch.Record) bool { return newest[string(one.Key)] != one.Offset })
	r.batches, r.log.Compacted.Through = nil, r.log.Next
	for _, one := range r.records {
		r.batches = append(r.batches, r.build(batch.None, one.Offset, one))
	}
}

func (r *testReplica) scan(s Scan) bool {
	if s.First >= s.Next {
		return false
	}
	run, _, err := r.Scan(s, r)
	r.check(err)
	r.index = r.index.With(run).From(r.log.First)
	return true
}

// merge runs a job, which may be nil, and removes the files that it has replaced.
func (r *testReplica) merge(m *Merge) bool {
	if m == nil {
		return false
	}
	r.lastFile++
	for {
		run, written, err := m.Step(r.lastFile)
		r.check(err)
		if r.written += written; run != nil {
			r.index = r.index.With(run)
			maps.DeleteFunc(r.files.files, func(n uint64, _ []byte) bool { return !r.index.Uses(n) })
			return true
		}
	}
}

func (r *testReplica) extend() bool {
	s, _ := r.NextScan(r.index, r.log, nil)
	return r.scan(s)
}

// catchUp indexes the whole log, and does nothing else.
func (r *testReplica) catchUp() {
	for r.extend() {
	}
}

// settle does all work that is due.
func (r *testReplica) settle() {
	for r.merge(r.NextSave(r.index, nil, false)) || r.merge(r.NextMerge(r.index, r.log.Compacted, nil)) || r.extend() ||
		r.scan(r.NextRescan(r.index, r.log)) {
	}
}

func (r *testReplica) reopen() {
	index, err := Load(r.files, r.Replica, r.log.Next, r.log.Compacted)
	r.check(err)
	r.index = index.From(r.log.First)
}

func (r *testReplica) try(q Request) (Response, error) {
	reader := r.NewReader(r.index, r.log, r)
	defer reader.Close()
	return reader.Answer(&q)
}

// answer is try with the repair of damaged runs.
func (r *testReplica) answer(q Request) Response {
	r.Helper()
	for {
		r.catchUp()
		a, err := r.try(q)
		damage, ok := errors.AsType[*DamageError](err)
		if !ok {
			r.check(err)
			return a
		}
		r.index, _ = r.index.Without(damage.Run)
	}
}

func history(key string) Request {
	return Request{Op: OpRead, Key: []byte(key), Until: NoEnd, Limit: 1000, MaxBytes: 1 << 20}
}
