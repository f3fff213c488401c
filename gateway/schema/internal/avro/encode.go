package avro

import (
	"bytes"
	"encoding/binary"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"math"
	"strconv"

	"troupe/gateway/schema/internal/format"
	"troupe/gateway/schema/internal/jsontree"
)

// Encode appends the binary encoding of a JSON value to dst. A missing field gets its default, or
// null if it has none and is nullable.
func (s *Schema) Encode(dst, json []byte) ([]byte, error) {
	v, err := jsontree.ParseUnique(json)
	if err != nil {
		return nil, err
	}
	if bytes.Contains(json, []byte(`\u`)) && !jsontext.Value(json).IsValid(jsontext.AllowDuplicateNames(true)) {
		return nil, errors.New(`a string has half of a surrogate pair, such as \ud83d, which is no character`)
	}
	if s.isRawBytes() {
		b, err := parseBytes(v)
		if err != nil {
			return nil, err
		}
		return append(dst, b...), nil
	}
	e := encoder{out: dst, start: len(dst)}
	if err := e.value(s.root, v, 0); err != nil {
		return nil, err
	}
	return e.out, nil
}

type encoder struct {
	out   []byte
	start int // of the payload in out
	// values counts what is in out. steps also counts attempts that a union discarded.
	values, steps int
	// change weighs the values in out that read back differently: rounded numbers, and text as bytes. It is counted
	// only while a union is choosing among branches of one shape.
	change, choosing int
	// literal is set within a default, which has neither wrapped unions nor spelled-out logical types.
	literal bool
	// validating is set if the output is discarded. Any string is then a valid bytes or fixed value,
	// as it is for the Java implementation.
	validating bool
}

func (e *encoder) value(n *node, v *jsontree.Value, depth int) error {
	e.values++
	switch e.steps += 1 + len(v.Text)/64; {
	case e.steps > format.MaxSteps:
		return format.ErrSteps
	case e.values > format.MaxValues:
		return format.ErrValues
	case depth > format.MaxDepth:
		return format.ErrDepth
	case len(e.out)-e.start > format.MaxPayloadBytes:
		return format.ErrPayloadSize
	}
	switch {
	case n.kind == kindUnion:
		return e.union(n, v, depth)
	case n.kind == kindInt || n.kind == kindLong:
		return e.integer(n, v)
	case n.kind == kindFloat || n.kind == kindDouble:
		return e.float(n, v)
	case n.kind == kindBytes || n.kind == kindFixed:
		return e.binary(n, v)
	case v.Kind != n.shape():
		return mismatch(n, v)
	case n.kind == kindRecord:
		return e.record(n, v, depth)
	case n.element != nil:
		return e.block(n, v, depth)
	case n.kind == kindEnum:
		i, ok := n.index[v.Text]
		if !ok {
			return fmt.Errorf("%s is not a symbol of %s", v.Describe(), n)
		}
		e.long(int64(i))
	case n.kind == kindString:
		e.string(v.Text)
	case v.Text == "true":
		e.out = append(e.out, 1)
	case v.Text == "false":
		e.out = append(e.out, 0)
	}
	return nil
}

func mismatch(n *node, v *jsontree.Value) error {
	return fmt.Errorf("expected %s, got %s", n, v.Describe())
}

func (e *encoder) long(i int64) { e.out = binary.AppendVarint(e.out, i) }

func (e *encoder) string(s string) {
	e.steps += len(s) / 64
	e.long(int64(len(s)))
	e.out = append(e.out, s...)
}

func (e *encoder) integer(n *node, v *jsontree.Value) (err error) {
	var i int64
	switch {
	case v.Kind == jsontree.String && n.logical.layout != "" && !e.literal:
		if i, err = n.logical.parseTime(v); err != nil {
			return err
		}
	case v.Kind != jsontree.Number:
		return mismatch(n, v)
	default:
		if i, err = strconv.ParseInt(v.Text, 10, 64); err != nil {
			whole, ok := scaleNumber(v.Text, 0) // such as 1.0 or 1e3
			if !ok || !whole.IsInt64() {
				return mismatch(n, v)
			}
			i = whole.Int64()
		}
	}
	if n.kind == kindInt && int64(int32(i)) != i {
		return fmt.Errorf("%s is out of range for an int", v.Describe())
	}
	e.long(i)
	return nil
}

func (e *encoder) float(n *node, v *jsontree.Value) error {
	special := v.Text == "NaN" || v.Text == "Infinity" || v.Text == "-Infinity"
	if v.Kind != jsontree.Number && !special && !(e.literal && v.Kind == jsontree.String) {
		return mismatch(n, v)
	}
	f, err := strconv.ParseFloat(v.Text, 8*int(widths[n.kind]))
	if e.choosing > 0 && err == nil && !special && n.rounds(v.Text) {
		e.change += 8 / int(widths[n.kind]) // a double rounds less
	}
	switch {
	case err != nil:
		return mismatch(n, v)
	case n.kind == kindFloat:
		e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(float32(f)))
	case math.IsNaN(f):
		e.out = binary.LittleEndian.AppendUint64(e.out, 0x7ff8<<48) // the NaN that Avro specifies
	default:
		e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(f))
	}
	return nil
}

func (e *encoder) binary(n *node, v *jsontree.Value) (err error) {
	var b []byte
	switch {
	case e.validating && v.Kind == jsontree.String:
		return nil
	case e.literal || n.logical.name == "":
		if b, err = parseBytes(v); e.choosing > 0 {
			e.change++
		}
	default:
		b, err = n.parseBinary(v)
	}
	switch {
	case err != nil:
		return err
	case n.kind == kindBytes:
		e.long(int64(len(b)))
	case len(b) != n.size:
		return fmt.Errorf("%s has %d bytes, not %d", n, n.size, len(b))
	}
	e.steps += len(b) / 64
	e.out = append(e.out, b...)
	return nil
}

// parseBytes is the inverse of appendBytes.
func parseBytes(v *jsontree.Value) ([]byte, error) {
	if v.Kind != jsontree.String {
		return nil, fmt.Errorf("expected bytes as a string, got %s", v.Describe())
	}
	b := make([]byte, 0, len(v.Text))
	for _, r := range v.Text {
		if r > 0xff {
			return nil, fmt.Errorf(`%q is not a byte: write each byte as a character from \u0000 to \u00ff`, r)
		}
		b = append(b, byte(r))
	}
	return b, nil
}

func (e *encoder) record(n *node, v *jsontree.Value, depth int) error {
	for _, key := range v.Keys {
		e.steps++
		if _, ok := n.index[key]; !ok && !e.literal {
			return inField(key, fmt.Errorf("%s has no such field", n))
		}
	}
	for _, f := range n.fields {
		var err error
		if item := v.Get(f.name); item != nil {
			err = e.value(f.typ, item, depth+1)
		} else {
			err = e.missing(f, depth+1)
		}
		if err != nil {
			return inField(f.name, err)
		}
	}
	return nil
}

// missing encodes a field for which the input has no value.
func (e *encoder) missing(f *field, depth int) error {
	if f.defaultValue != nil {
		outer := e.literal
		e.literal = true
		err := e.value(f.typ, f.defaultValue, depth)
		e.literal = outer
		if err != nil && !outer {
			return fmt.Errorf("invalid default: %w", err)
		}
		return err
	}
	if i, ok := f.typ.index["null"]; ok && f.typ.kind == kindUnion && !e.literal {
		e.steps++
		e.long(int64(i))
		return nil
	}
	return errors.New("the field is missing and has no default")
}

func (e *encoder) block(n *node, v *jsontree.Value, depth int) error {
	if len(v.Items) > 0 {
		e.long(int64(len(v.Items)))
	}
	for i, item := range v.Items {
		if n.kind == kindMap {
			e.string(v.Keys[i])
		}
		if err := e.value(n.element, item, depth+1); err != nil {
			if n.kind == kindMap {
				return inField(v.Keys[i], err)
			}
			return inField("["+strconv.Itoa(i)+"]", err)
		}
	}
	e.long(0)
	return nil
}
