package avro

import (
	"strings"

	"troupe/gateway/schema/internal/jsontree"
)

// definition is where a document defines a named type.
type definition struct {
	source    *jsontree.Value
	namespace string // that encloses it
}

// definitions finds types that are used before they are defined, which Java accepts since Avro 1.12.
// The keys are full names.
type definitions map[string]definition

// collect adds the definitions within a type. It leaves all errors to the parser.
func (d definitions) collect(v *jsontree.Value, namespace string) {
	if v == nil {
		return
	}
	if v.Kind == jsontree.Array {
		for _, branch := range v.Items {
			d.collect(branch, namespace)
		}
	}
	switch kind, _ := v.GetString("type"); kind {
	case "array":
		d.collect(v.Get("items"), namespace)
	case "map":
		d.collect(v.Get("values"), namespace)
	case "record", "error", "enum", "fixed":
		name, own := nameOf(v, namespace)
		if len(own) > maxNameBytes {
			return
		}
		d[qualify(name, own)] = definition{v, namespace}
		if fields := v.Get("fields"); fields != nil && (kind == "record" || kind == "error") {
			for _, f := range fields.Items {
				d.collect(f.Get("type"), own)
			}
		}
	}
}

// nameOf returns the short name and the namespace of a definition.
func nameOf(v *jsontree.Value, enclosing string) (name, namespace string) {
	name, _ = v.GetString("name")
	if i := strings.LastIndexByte(name, '.'); i >= 0 {
		return name[i+1:], name[:i]
	}
	if own, ok := v.GetString("namespace"); ok {
		return name, own
	}
	return name, enclosing
}
