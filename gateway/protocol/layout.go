package protocol

// A message declares its wire format in a layout method, which lists its fields in the order in
// which they are written. The encoder and the decoder use the same list, so they cannot disagree.
//
// Produce, Fetch, Acquire and Acknowledge are sent for every batch. They have handwritten encoders
// and decoders instead, because building a layout allocates closures.

// field binds a key of a msgpack map to a struct field. fields.go has the constructors.
type field struct {
	key       string
	mandatory bool        // decoding fails if the key is missing
	omit      func() bool // reports whether to leave the key out when encoding; may be nil
	write     func(*writer)
	read      func(*reader)
}

// required returns f marked as mandatory.
func (f field) required() field {
	f.mandatory = true
	return f
}

func (f *field) omitted() bool { return f.omit != nil && f.omit() }

// maxFields is the maximum number of fields in a layout.
const maxFields = 64

// withLayout is a pointer to a struct that has a layout. The layout may depend on the struct's
// address but not on its contents, because listField reuses one layout for all elements.
type withLayout[T any] interface {
	*T
	layout() []field
}

// defaulter is implemented by structs in which a missing key does not mean the zero value.
// setDefaults is called on the zero struct before decoding.
type defaulter interface{ setDefaults() }

// finisher is implemented by structs whose fields depend on each other. finish is called after
// decoding, to check or complete them.
type finisher interface{ finish(*reader) }

// put writes fields as a map.
func (w *writer) put(fields []field) {
	n := len(fields)
	for i := range fields {
		if fields[i].omitted() {
			n--
		}
	}
	w.fields(n)
	for i := range fields {
		if f := &fields[i]; !f.omitted() {
			w.str(f.key)
			f.write(w)
		}
	}
}

// get reads a map into fields. A field whose key is missing keeps its value.
func (r *reader) get(fields []field) {
	var seen [maxFields]bool
	r.fields(func(key string) bool {
		for i := range fields {
			if fields[i].key == key {
				fields[i].read(r)
				seen[i] = true
				return true
			}
		}
		return false
	})
	for i := range fields {
		r.need(seen[i] || !fields[i].mandatory, fields[i].key)
	}
}

// readStruct reads a map into v, replacing its contents.
func readStruct[T any, P withLayout[T]](r *reader, v P) { readFields(r, (*T)(v), v.layout()) }

// readFields is readStruct for a caller that already has the layout of v.
func readFields[T any](r *reader, v *T, fields []field) {
	var zero T
	*v = zero
	if d, ok := any(v).(defaulter); ok {
		d.setDefaults()
	}
	r.get(fields)
	if f, ok := any(v).(finisher); ok {
		f.finish(r)
	}
}

// structField is a nested struct.
func structField[T any, P withLayout[T]](key string, v P) field {
	return field{
		key:   key,
		write: func(w *writer) { w.put(v.layout()) },
		read:  func(r *reader) { readStruct(r, v) },
	}
}

// optionalField is a nested struct whose key is left out if the pointer is nil. Writing nil values
// instead would take the description of the largest topics above MaxElements.
func optionalField[T any, P withLayout[T]](key string, v **T) field {
	return field{
		key:   key,
		omit:  func() bool { return *v == nil },
		write: func(w *writer) { w.put(P(*v).layout()) },
		read: func(r *reader) {
			*v = new(T)
			readStruct(r, P(*v))
		},
	}
}

// listField is a list of up to limit structs. The elements are copied through one scratch struct,
// so a list builds one layout however long it is.
func listField[T any, P withLayout[T]](key string, v *[]T, limit int) field {
	return field{
		key: key,
		write: func(w *writer) {
			w.array(len(*v))
			if len(*v) == 0 {
				return
			}
			var scratch T
			fields := P(&scratch).layout()
			for _, scratch = range *v {
				w.put(fields)
			}
		},
		read: func(r *reader) {
			*v = nil
			var scratch *T
			var fields []field
			r.list(limit, func(i int) {
				if i == 0 {
					scratch = new(T)
					fields = P(scratch).layout()
				}
				readFields(r, scratch, fields)
				*v = append(*v, *scratch)
			})
		},
	}
}
