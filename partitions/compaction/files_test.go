package compaction

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// memFiles implements Files in memory.
type memFiles struct {
	segments map[string][]byte
	open     int                // files that were not closed
	created  int                // temporary files
	alter    func([]byte) error // called with everything that is appended
}

func newMemFiles() *memFiles { return &memFiles{segments: map[string][]byte{}} }

type memFile struct {
	files *memFiles
	data  []byte
	done  bool
}

func (m *memFiles) Open(s Segment) (File, error) {
	data, ok := m.segments[s.Name()]
	if !ok {
		return nil, ErrReplaced
	}
	m.open++
	return &memFile{files: m, data: data}, nil
}

func (m *memFiles) Create() (TempFile, error) {
	m.open++
	m.created++
	return &memFile{files: m}, nil
}

func (f *memFile) ReadAt(b []byte, at int64) (int, error) {
	if f.done {
		return 0, io.ErrClosedPipe
	}
	return bytes.NewReader(f.data).ReadAt(b, at)
}

func (f *memFile) Append(b []byte) error {
	f.data = append(f.data, b...)
	if f.files.alter != nil {
		return f.files.alter(f.data[len(f.data)-len(b):])
	}
	return nil
}

func (f *memFile) Commit(s Segment) error {
	if int64(len(f.data)) != s.Size {
		return errors.New("wrong size")
	}
	f.files.segments[s.Name()] = f.data
	return f.Close()
}

func (f *memFile) Discard() { _ = f.Close() }

func (f *memFile) Close() error {
	if !f.done {
		f.done = true
		f.files.open--
	}
	return nil
}

// memLog implements Log, and is the true history of a partition.
type memLog struct {
	entries []Entry
	first   int // entries before it are trimmed
	next    int
	end     id.Offset
	records []batch.Record
}

func (l *memLog) Rewind() { l.next = l.first }

func (l *memLog) Next(maxBytes int) (all []Entry, _ error) {
	for ; l.next < len(l.entries) && maxBytes > 0; l.next++ {
		all = append(all, l.entries[l.next])
		maxBytes -= len(l.entries[l.next].Batch) + 1
	}
	return all, nil
}

// style is how a batch was written.
type style struct {
	codec      batch.Codec
	term       id.Term
	appendTime id.Timestamp // 0: the records keep their own
}

var builders = map[batch.Codec]*batch.Builder{}

func (l *memLog) append(t testing.TB, s style, records ...batch.Record) {
	t.Helper()
	if builders[s.codec] == nil {
		builders[s.codec] = batch.NewBuilder(s.codec)
	}
	builder := builders[s.codec]
	builder.Reset()
	for _, r := range records {
		builder.Append(r.Timestamp, r.Key, r.Value, r.Headers)
	}
	b, err := builder.Build(7, 1, int32(len(l.records)))
	if err != nil {
		t.Fatal(err)
	}
	b = bytes.Clone(b)
	batch.Stamp(b, l.end, s.term)
	if s.appendTime != 0 {
		batch.StampAppendTime(b, s.appendTime)
	}
	if l.records, err = batch.Decode(l.records, b, 1<<30); err != nil {
		t.Fatal(err)
	}
	next := l.end + id.Offset(len(records))
	l.entries, l.end = append(l.entries, Entry{First: l.end, Next: next, Batch: b, Appended: 5000}), next
}

// put appends one batch of alternating keys and values. The value "-" is a tombstone.
func (l *memLog) put(t testing.TB, pairs ...string) {
	t.Helper()
	var records []batch.Record
	for i := 0; i < len(pairs); i += 2 {
		r := batch.Record{Timestamp: 1000 + id.Timestamp(l.end) + id.Timestamp(i/2), Key: []byte(pairs[i])}
		if pairs[i+1] != "-" {
			r.Value = []byte(pairs[i+1])
		}
		records = append(records, r)
	}
	l.append(t, style{term: 1}, records...)
}

func (l *memLog) gap(offsets id.Offset) {
	l.entries, l.end = append(l.entries, Entry{First: l.end, Next: l.end + offsets}), l.end+offsets
}

// hole appends an empty batch, as a restore does.
func (l *memLog) hole(offsets id.Offset) {
	e := Entry{First: l.end, Next: l.end + offsets, Batch: batch.Hole(l.end, l.end+offsets)}
	l.entries, l.end = append(l.entries, e), e.Next
}

// survivors applies the definition in doc.go to the history.
func (l *memLog) survivors(m *Manifest) (all []batch.Record) {
	newest, last := map[string]id.Offset{}, id.Offset(-1)
	for _, r := range l.records {
		if r.Offset < m.Through {
			last = r.Offset
			if r.Key != nil {
				newest[string(r.Key)] = r.Offset
			}
		}
	}
	for _, r := range l.records {
		live := newest[string(r.Key)] == r.Offset && (r.Value != nil || r.Offset >= m.Purged)
		if r.Offset >= m.Start && r.Offset < m.Through && (r.Key == nil || live || r.Offset == last) {
			all = append(all, r)
		}
	}
	return all
}

var testPartition = id.Partition{Topic: 9, Number: 2}

func tryPass(o Options) (*Manifest, error) {
	o.Partition = testPartition
	if o.From == nil {
		o.From = new(Manifest)
	}
	p := NewPass(o)
	defer p.Close()
	for percent := 0; ; {
		done, err := p.Step()
		switch {
		case err != nil:
			return nil, err
		case done:
			return p.Result(), nil
		case p.Percent() < percent || p.Percent() > 99:
			return nil, errors.New("the progress is out of order")
		}
		percent = p.Percent()
	}
}

func runPass(t testing.TB, o Options) *Manifest {
	t.Helper()
	m, err := tryPass(o)
	if err != nil {
		t.Fatal(err)
	}
	if files := o.Files.(*memFiles); files.open != 0 {
		t.Fatalf("%d files are still open", files.open)
	}
	return m
}

// readAll returns the batches of all segments, as a consumer would fetch them.
func readAll(t testing.TB, files *memFiles, m *Manifest, maxBytes int) (all [][]byte) {
	t.Helper()
	for _, s := range m.Segments {
		file := bytes.NewReader(files.segments[s.Name()])
		x, err := ReadIndex(file, s)
		if err != nil {
			t.Fatal(err)
		}
		for from := s.First; from < s.Next; {
			batches, err := x.ReadBatches(file, from, maxBytes)
			if err != nil || len(batches) == 0 {
				t.Fatalf("offset %d: %d batches, %v", from, len(batches), err)
			}
			h, _ := batch.ParseHeader(batches[len(batches)-1])
			all, from = append(all, batches...), h.NextOffset()
		}
	}
	return all
}

func decodeAll(t testing.TB, batches [][]byte) (all []batch.Record) {
	t.Helper()
	var d batch.Decompressor
	for _, b := range batches {
		var err error
		if all, err = d.Decode(all, b, 1<<30); err != nil {
			t.Fatal(err)
		}
	}
	return all
}
