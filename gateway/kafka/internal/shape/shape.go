package shape

import (
	"encoding/binary"
	"math"
)

// Field describes one field of a request, in just enough detail to find its length.
type Field struct {
	kind        kind
	size        int     // of a fixed field, in bytes; for a tagged field, its tag
	items       []Field // the fields of a list's element, or of a tagged or optional structure
	bare        bool    // the list's elements are single values, not structures
	first, last int16   // the versions that have it
}

type kind uint8

const (
	fixedField kind = iota
	textField       // a string, possibly null
	blobField       // bytes, possibly null
	listField
	taggedField
	optionalField
)

// Text and Blob are length-prefixed fields.
var (
	Text = Field{kind: textField, last: math.MaxInt16}
	Blob = Field{kind: blobField, last: math.MaxInt16}
)

// Fixed has n bytes.
func Fixed(n int) Field { return Field{size: n, last: math.MaxInt16} }

// List has structures with the given fields.
func List(items ...Field) Field { return Field{kind: listField, items: items, last: math.MaxInt16} }

// Values is a list of single values.
func Values(of Field) Field {
	return Field{kind: listField, items: []Field{of}, bare: true, last: math.MaxInt16}
}

// Optional is a nullable structure, preceded by a byte that says whether it is present.
func Optional(items ...Field) Field {
	return Field{kind: optionalField, items: items, last: math.MaxInt16}
}

// Tagged is a tagged structure, which follows the other fields if the client sends it. Those that
// kmsg decodes must be declared; it skips the others.
func Tagged(number int, items ...Field) Field {
	return Field{kind: taggedField, size: number, items: items, last: math.MaxInt16}
}

// From sets the first version that has a field.
func (f Field) From(version int16) Field { f.first = version; return f }

// Until sets the last version that has a field.
func (f Field) Until(version int16) Field { f.last = version; return f }

// walker scans a request without allocating. It sets bad at the first invalid field, and never
// clears it.
type walker struct {
	rest     []byte
	version  int16
	flexible bool
	elements int // of lists, and tagged fields
	bad      bool
}

// Header scans what follows the fixed fields of a request's header. It returns the client ID and the
// body, and reports whether the header is valid.
func Header(b []byte, flexible bool) (client, body []byte, ok bool) {
	w := walker{rest: b}
	n := w.length(2) // the client ID is never in compact form
	client = w.rest[:n]
	w.skip(n)
	if flexible {
		w.tags(nil)
	}
	return client, w.rest, !w.bad
}

// Walk scans the body of a request and returns its number of elements. It reports false if the body
// is truncated or has an invalid length.
func Walk(body []byte, version int16, flexible bool, shape []Field) (elements int, ok bool) {
	w := walker{rest: body, version: version, flexible: flexible}
	w.structure(shape)
	return w.elements, !w.bad
}

// structure scans one structure. In flexible versions it ends with tagged fields.
func (w *walker) structure(shape []Field) {
	w.fields(shape)
	if w.flexible && !w.bad {
		w.tags(shape)
	}
}

// fields scans the fields that the version has.
func (w *walker) fields(shape []Field) {
	for i := range shape {
		f := &shape[i]
		if w.version < f.first || w.version > f.last {
			continue
		}
		switch f.kind {
		case fixedField:
			w.skip(f.size)
		case textField:
			w.skip(w.length(2))
		case blobField:
			w.skip(w.length(4))
		case listField:
			w.list(f)
		case optionalField:
			present := len(w.rest) > 0 && w.rest[0] != 0xff
			w.skip(1)
			if present {
				w.structure(f.items)
			}
		}
		if w.bad {
			return
		}
	}
}

// list scans the elements of a list: structures, or single values, which have no tagged fields.
func (w *walker) list(f *Field) {
	n := w.length(4)
	w.elements += n
	each := w.structure
	if f.bare {
		each = w.fields
	}
	for ; n > 0 && !w.bad; n-- {
		each(f.items)
	}
}

// length reads the length of a string, bytes or a list, and returns 0 for null. No length may
// exceed the remaining bytes. bytes is the size of the prefix in versions that are not flexible.
func (w *walker) length(bytes int) int {
	var n int64
	switch {
	case w.flexible:
		n = int64(w.uvarint()) - 1
	case len(w.rest) < bytes:
		n = -2
	case bytes == 2:
		n = int64(int16(binary.BigEndian.Uint16(w.rest)))
	default:
		n = int64(int32(binary.BigEndian.Uint32(w.rest)))
	}
	if !w.flexible {
		w.skip(bytes)
	}
	if n < -1 || n > int64(len(w.rest)) {
		w.bad = true
	}
	if w.bad {
		return 0
	}
	return int(max(n, 0))
}

// tags scans the tagged fields of a structure.
func (w *walker) tags(shape []Field) {
	n := w.uvarint()
	if int64(n) > int64(len(w.rest)) {
		w.bad = true
		return
	}
	w.elements += int(n)
	for ; n > 0 && !w.bad; n-- {
		number, size := w.uvarint(), int(w.uvarint())
		inside := w.rest
		w.skip(size)
		for i := range shape {
			if f := &shape[i]; f.kind == taggedField && f.size == int(number) && !w.bad {
				inner := walker{rest: inside[:size], version: w.version, flexible: true}
				inner.structure(f.items)
				w.elements, w.bad = w.elements+inner.elements, inner.bad
			}
		}
	}
}

// skip passes over n bytes.
func (w *walker) skip(n int) {
	if n > len(w.rest) {
		w.bad = true
		return
	}
	w.rest = w.rest[n:]
}

// uvarint reads a number of at most 32 bits.
func (w *walker) uvarint() uint32 {
	v, n := binary.Uvarint(w.rest[:min(len(w.rest), 5)])
	if n <= 0 || v > math.MaxUint32 {
		w.bad = true
		return 0
	}
	w.rest = w.rest[n:]
	return uint32(v)
}
