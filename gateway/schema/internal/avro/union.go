package avro

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"troupe/gateway/schema/internal/format"
	"troupe/gateway/schema/internal/jsontree"
)

// shape returns the usual kind of the JSON form of a type other than a union.
func (n *node) shape() jsontree.Kind {
	switch {
	case n.logical.name == "decimal":
		return jsontree.Number
	case n.logical.layout != "":
		return jsontree.String
	case n.logical.name == "duration", n.kind == kindRecord, n.kind == kindMap:
		return jsontree.Object
	case n.kind == kindArray:
		return jsontree.Array
	case n.kind == kindNull:
		return jsontree.Null
	case n.kind == kindBoolean:
		return jsontree.Bool
	case n.kind <= kindDouble:
		return jsontree.Number
	}
	return jsontree.String
}

// union decodes a union's value. It wraps the value in the branch's tag unless the encoder would
// choose the same branch for the bare value.
func (d *decoder) union(n *node, depth int) error {
	i, err := d.position(n, len(n.branches))
	if err != nil {
		return err
	}
	b := n.branches[i]
	wrap := n.shapes[b.shape()] > 1
	if wrap {
		d.out = jsontree.AppendKey(append(d.out, '{'), b.tag())
	}
	start := len(d.out)
	if err := d.value(b, depth+1); err != nil {
		return err
	}
	if bare := d.out[start:]; !wrap && (jsontree.KindOf(bare[0]) != b.shape() || n.startsWithTag(bare)) {
		wrap = true
		d.out = slices.Insert(d.out, start, jsontree.AppendKey([]byte("{"), b.tag())...)
	}
	if wrap {
		d.out = append(d.out, '}')
	}
	return nil
}

// startsWithTag reports whether json is an object whose first key may be a tag of the union n.
func (n *node) startsWithTag(json []byte) bool {
	rest, ok := bytes.CutPrefix(json, []byte(`{"`))
	if !ok {
		return false
	}
	key, _, _ := bytes.Cut(rest, []byte(`"`))
	_, isTag := n.index[string(key)]
	return isTag || bytes.IndexByte(key, '\\') >= 0
}

// union encodes a value with the first branch that accepts it. It tries the branch that a wrapper
// names, then those of the value's shape, then the others. Among those of its shape, a value prefers the one that
// changes it least.
func (e *encoder) union(n *node, v *jsontree.Value, depth int) error {
	start, values, change := len(e.out), e.values, e.change
	var firstErr error
	// done tries a branch, and reports whether the search is over.
	done := func(i int, v *jsontree.Value, likely bool) bool {
		e.out, e.values, e.change = binary.AppendVarint(e.out[:start], int64(i)), values, change
		err := e.value(n.branches[i], v, depth)
		final := err == nil || errors.Is(err, format.ErrLimit)
		if final || firstErr == nil && likely {
			firstErr = err
		}
		e.steps += failureSteps(err)
		return final
	}
	if len(v.Keys) == 1 && !e.literal {
		if i, ok := n.index[v.Keys[0]]; ok && done(i, v.Items[0], true) {
			return firstErr
		}
	}
	e.steps += len(n.branches) / 8
	if n.shapes[v.Kind] > 1 && !e.literal {
		e.choosing++
		best, minChange := -1, math.MaxInt
		for i, b := range n.branches {
			if b.shape() != v.Kind || !done(i, v, false) {
				continue
			}
			if firstErr != nil || e.change == change {
				e.choosing--
				return firstErr
			}
			if e.change < minChange {
				best, minChange = i, e.change
			}
		}
		if e.choosing--; best >= 0 && done(best, v, false) {
			return firstErr
		}
	}
	for _, sameShape := range []bool{true, false} {
		for i, b := range n.branches {
			if (b.shape() == v.Kind) == sameShape && done(i, v, sameShape && n.shapes[v.Kind] == 1) {
				return firstErr
			}
		}
	}
	if firstErr == nil {
		return fmt.Errorf("%s fits no branch of %s", v.Describe(), n)
	}
	return firstErr
}

// rounds reports whether a float or double would turn a number into one that reads back differently. The other types
// refuse what they cannot hold.
func (n *node) rounds(number string) bool {
	bits := 8 * int(widths[n.kind])
	f, _ := strconv.ParseFloat(number, bits) // an infinity differs too
	if exact, err := strconv.ParseInt(number, 10, 64); err == nil {
		return strconv.FormatFloat(f, 'f', 0, 64) != strconv.FormatInt(exact, 10)
	}
	return jsontree.CanonicalNumber(strconv.FormatFloat(f, 'e', -1, bits)) != jsontree.CanonicalNumber(number)
}

// failureSteps returns the cost of building an error that may then be discarded.
func failureSteps(err error) int {
	if err == nil {
		return 0
	}
	return 10
}
