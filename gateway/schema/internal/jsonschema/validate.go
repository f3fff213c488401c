package jsonschema

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"

	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"troupe/gateway/schema/internal/format"
	"troupe/gateway/schema/internal/jsontree"
)

// Decode returns a payload without white space. It does not validate it against the schema, since
// serializers need not, and such a record is still worth reading.
func (s *Schema) Decode(payload []byte) ([]byte, error) {
	if err := jsontree.Check(payload); err != nil {
		return nil, err
	}
	var compact bytes.Buffer
	err := json.Compact(&compact, payload)
	return compact.Bytes(), err
}

// Encode validates a value and appends it to dst without white space. Formats are not enforced.
func (s *Schema) Encode(dst, text []byte) ([]byte, error) {
	tree, err := jsontree.ParseUnique(text)
	if err != nil {
		return nil, err
	}
	value, err := toAny(tree)
	if err != nil {
		return nil, err
	}
	if _, _, err := s.root.validate(value); err != nil {
		return nil, validationError(err)
	}
	return tree.Append(dst, false), nil
}

// validator bounds the library's validation, which can take exponential time. The library calls it
// back for every subschema, without any context, so one schema validates one value at a time.
type validator struct {
	mu    sync.Mutex
	steps int
	// inexact is set if the result may differ between implementations, because it depends on an
	// opaque pattern or on a format.
	inexact bool
}

// subschemaSteps is the cost of validating a value against one subschema.
const subschemaSteps = 4

func (v *validator) step(n int) {
	if v.steps += n; v.steps > format.MaxSteps {
		panic(format.ErrSteps)
	}
}

// instrument replaces a subschema's format with the callback. The library skips the callback for a
// value of the wrong type, so each subschema also pays for its direct children.
func (v *validator) instrument(n *node) {
	original := n.source.Format
	cost := subschemaSteps + len(n.values)/32 + len(n.required)/8 + len(n.allOf) + len(n.anyOf) + len(n.oneOf)
	n.source.Format = &lib.Format{Validate: func(value any) error {
		switch value := value.(type) {
		case string:
			v.step(len(value) / 256)
		case []any:
			v.step(len(value))
		case map[string]any:
			v.step(len(value))
		}
		v.step(cost)
		if original != nil && original.Validate(value) != nil {
			v.inexact = true
		}
		return nil
	}}
}

// validate validates a value against the subschema. It also returns the work done, and whether
// all implementations would agree.
func (n *node) validate(value any) (steps int, exact bool, err error) {
	v := n.validator
	v.mu.Lock()
	defer v.mu.Unlock()
	v.steps, v.inexact = 0, false
	defer func() {
		if p := recover(); p == any(format.ErrSteps) {
			steps, exact, err = v.steps, false, format.ErrSteps
		} else if p != nil {
			panic(p)
		}
	}()
	err = n.source.Validate(value)
	return v.steps + subschemaSteps, !v.inexact, err
}

// validationError lists the first few causes of a validation error on one line.
func validationError(err error) error {
	root, ok := errors.AsType[*lib.ValidationError](err)
	if !ok {
		return err
	}
	const maxCauses, maxCollected = 3, 100
	var causes []string
	var collect func(e *lib.ValidationError)
	collect = func(e *lib.ValidationError) {
		if len(e.Causes) == 0 && len(causes) < maxCollected {
			causes = append(causes, format.ClipTo(plain(e.Error()), 300))
		}
		for _, cause := range e.Causes {
			collect(cause)
		}
	}
	collect(root)
	slices.Sort(causes)
	if causes = slices.Compact(causes); len(causes) > maxCauses {
		causes = append(causes[:maxCauses], "...")
	}
	return errors.New(strings.Join(causes, "; "))
}
