package protocol

import (
	"iter"

	"troupe/partitions/id"
)

// Record is one record in the unbatched form, which is easy to write by hand or from a script:
//
//	[key: bin | str | nil, value: bin | str | nil, headers: [[name: str, value: bin | str | nil], ...], timestamp: int, offset: int]
//
// A producer may omit the elements after the value. A fetch returns all five.
type Record struct {
	Key, Value []byte // nil: none
	Headers    []Header
	Timestamp  id.Timestamp // in a produce, NoTimestamp means the time when the broker receives it
	Offset     id.Offset    // ignored in a produce
}

// Header is one header of a record.
type Header struct {
	Name  string
	Value []byte
}

// MaxHeaders is how many headers a record in this form may have.
const MaxHeaders = 1024

// Records is a validated list of records that is kept encoded. Iterating over it makes no copies
// and cannot fail, and a request with many tiny records costs no more memory than its frame.
type Records struct {
	n   int
	raw []byte  // n records, one after the other
	one *Record // replaces raw in the result of OneRecord
}

// OneRecord returns a list that refers to a record's memory. It saves the copy of a large record.
func OneRecord(rec Record) Records { return Records{n: 1, one: &rec} }

// Len returns the number of records.
func (s *Records) Len() int { return s.n }

// Bytes returns the encoded size. For the result of OneRecord, that is without the few bytes of framing.
func (s *Records) Bytes() int {
	if s.one == nil {
		return len(s.raw)
	}
	n := len(s.one.Key) + len(s.one.Value)
	for _, h := range s.one.Headers {
		n += len(h.Name) + len(h.Value)
	}
	return n
}

// All returns an iterator over the records. Keys, values and header values share memory with the
// list, and the Headers slice is reused for the next record.
func (s *Records) All() iter.Seq[Record] {
	return func(yield func(Record) bool) {
		if s.one != nil {
			yield(*s.one)
			return
		}
		r := newReader(s.raw)
		defer r.release()
		var rec Record
		for range s.n {
			rec.decode(r)
			if !yield(rec) {
				return
			}
		}
	}
}

// RecordsWriter collects records for a message.
type RecordsWriter struct {
	w *writer
	n int
}

// NewRecordsWriter returns an empty RecordsWriter.
func NewRecordsWriter() *RecordsWriter {
	return &RecordsWriter{w: newBareWriter()}
}

// Append adds a record; its bytes are copied.
func (b *RecordsWriter) Append(rec Record) {
	w := b.w
	const framing = 64 // so that the bytes after a large value do not double the buffer
	w.buf.Grow(len(rec.Key) + len(rec.Value) + framing)
	rec.encode(w, (*writer).copied)
	b.n++
}

// encode writes the record, and its byte strings with bin.
func (rec *Record) encode(w *writer, bin func(*writer, []byte)) {
	w.array(5)
	bin(w, rec.Key)
	bin(w, rec.Value)
	w.array(len(rec.Headers))
	for _, h := range rec.Headers {
		w.array(2)
		w.str(h.Name)
		bin(w, h.Value)
	}
	w.int(int64(rec.Timestamp))
	w.int(int64(rec.Offset))
}

// Len returns the number of records so far.
func (b *RecordsWriter) Len() int { return b.n }

// Records returns the records so far. Nothing may be appended afterwards.
func (b *RecordsWriter) Records() Records { return Records{n: b.n, raw: b.w.buf.Bytes()} }

func (w *writer) putRecords(s Records) {
	w.str("records")
	w.records(s)
}

func (w *writer) records(s Records) {
	w.array(s.n)
	if s.one != nil {
		s.one.encode(w, (*writer).bin)
	}
	w.raw(s.raw)
}

// records checks a list of records and keeps it encoded.
func (r *reader) records() Records {
	before := r.at()
	var rec Record
	n := 0
	r.list(MaxElements, func(int) {
		if n == 0 {
			before = r.at()
		}
		rec.decode(r)
		n++
	})
	if r.err != nil || n == 0 {
		return Records{}
	}
	return Records{n: n, raw: r.data[before:r.at():r.at()]}
}

func (rec *Record) decode(r *reader) {
	*rec = Record{Headers: rec.Headers[:0], Timestamp: NoTimestamp, Offset: NoOffset}
	n := r.arrayLen()
	if r.err == nil && n < 2 {
		r.fail("a record must have at least a key and a value")
	}
	rec.Key = r.text()
	rec.Value = r.text()
	if n > 2 && !r.absent() {
		r.list(MaxHeaders, func(int) {
			if n := r.arrayLen(); r.err == nil && n != 2 {
				r.fail("header has %d elements: must have a name and a value", n)
			}
			name := r.str()
			rec.Headers = append(rec.Headers, Header{Name: name, Value: r.text()})
		})
	}
	if n > 3 && !r.absent() {
		rec.Timestamp = r.timestamp()
	}
	if n > 4 && !r.absent() {
		rec.Offset = r.offset()
	}
	for i := 5; i < n; i++ {
		r.skip()
	}
}
