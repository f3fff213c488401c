package avro

import (
	"slices"
	"strconv"
	"strings"

	"troupe/gateway/schema/internal/jsontree"
)

// Render returns the schema as compact JSON. Standard attributes have a fixed order, primitives
// without attributes are bare names, and a namespace appears only where it changes. Unlike Avro's
// Parsing Canonical Form, the result keeps defaults, aliases, documentation and custom attributes.
// Normalizing also sorts aliases, custom attributes, and the keys within their values and defaults.
func (s *Schema) Render(normalize bool) string {
	r := renderer{schema: s, normalize: normalize, written: map[string]bool{}}
	r.node(s.root, "")
	return string(r.out)
}

// Canonical is like the normalized rendering, but includes the types of references, and has one
// spelling for each number.
func (s *Schema) Canonical() []byte {
	r := renderer{schema: s, normalize: true, canonical: true, written: map[string]bool{}}
	r.node(s.root, "")
	return r.out
}

// canonicalNumber rounds a fraction to a double first, as Avro's libraries do when they parse it.
func canonicalNumber(literal string) string {
	if f, err := strconv.ParseFloat(literal, 64); err == nil && strings.ContainsAny(literal, ".eE") {
		literal = strconv.FormatFloat(f, 'e', -1, 64)
	}
	return jsontree.CanonicalNumber(literal)
}

type renderer struct {
	schema    *Schema
	normalize bool
	canonical bool
	written   map[string]bool // by full name
	out       []byte
}

func (r *renderer) key(key string)  { r.out = jsontree.AppendKey(r.out, key) }
func (r *renderer) text(s string)   { r.out = jsontree.AppendString(r.out, s) }
func (r *renderer) raw(text string) { r.out = append(r.out, text...) }

func (r *renderer) pair(key, value string) {
	r.key(key)
	r.text(value)
}

// copyKey copies an attribute if it is present.
func (r *renderer) copyKey(source *jsontree.Value, key string) {
	if v := source.Get(key); v != nil {
		r.key(key)
		if r.canonical {
			v = v.MapNumbers(canonicalNumber)
		}
		r.out = v.Append(r.out, r.normalize)
	}
}

// custom copies the attributes other than the given standard ones.
func (r *renderer) custom(source *jsontree.Value, standard ...string) {
	keys := source.Keys
	if r.normalize {
		keys = slices.Sorted(slices.Values(keys))
	}
	for _, key := range keys {
		if !slices.Contains(standard, key) {
			r.copyKey(source, key)
		}
	}
}

func (r *renderer) doc(source *jsontree.Value) {
	if doc, ok := source.GetString("doc"); ok {
		r.pair("doc", doc)
	}
}

func (r *renderer) aliases(names []string) {
	if len(names) == 0 {
		return
	}
	if r.normalize {
		names = slices.Compact(slices.Sorted(slices.Values(names)))
	}
	r.key("aliases")
	r.raw("[")
	for _, name := range names {
		r.out = jsontree.AppendString(jsontree.AppendComma(r.out), name)
	}
	r.raw("]")
}

func (r *renderer) node(n *node, namespace string) {
	switch {
	case n.isNamed() && (n.imported && !r.canonical || r.written[n.fullName]):
		r.text(r.useOf(n, namespace))
	case n.isNamed():
		r.written[n.fullName] = true
		r.definition(n, namespace)
	case n.kind == kindUnion:
		r.raw("[")
		for _, b := range n.branches {
			r.out = jsontree.AppendComma(r.out)
			r.node(b, namespace)
		}
		r.raw("]")
	case n.source == nil || len(n.source.Keys) == 1:
		r.text(kindNames[n.kind])
	default:
		r.raw("{")
		r.pair("type", kindNames[n.kind])
		key := "type"
		if n.element != nil {
			if key = "items"; n.kind == kindMap {
				key = "values"
			}
			r.key(key)
			r.node(n.element, namespace)
		}
		r.custom(n.source, "type", key)
		r.raw("}")
	}
}

// useOf returns the shortest name that resolves to a named type within a namespace.
func (r *renderer) useOf(n *node, namespace string) string {
	_, isPrimitive := primitive(n.name)
	switch {
	case r.canonical:
		return "." + n.fullName
	case n.namespace == namespace && !isPrimitive:
		return n.name
	case n.namespace == "" && r.schema.named[qualify(n.name, namespace)] != nil:
		return "." + n.name
	}
	return n.fullName
}

func (r *renderer) definition(n *node, namespace string) {
	r.raw("{")
	r.copyKey(n.source, "type")
	r.pair("name", n.name)
	if n.namespace != namespace {
		r.pair("namespace", n.namespace)
	}
	r.doc(n.source)
	standard := []string{"type", "name", "namespace", "doc", "aliases"}
	switch n.kind {
	case kindRecord:
		r.key("fields")
		r.raw("[")
		for _, f := range n.fields {
			r.field(f, n.namespace)
		}
		r.raw("]")
		standard = append(standard, "fields")
	case kindEnum:
		r.copyKey(n.source, "symbols")
		r.copyKey(n.source, "default")
		standard = append(standard, "symbols", "default")
	case kindFixed:
		r.key("size")
		r.raw(strconv.Itoa(n.size))
		standard = append(standard, "size")
	}
	r.custom(n.source, standard...)
	var aliases []string
	for _, alias := range n.aliases {
		aliases = append(aliases, relativeName(alias, n.namespace))
	}
	r.aliases(aliases)
	r.raw("}")
}

// relativeName is the inverse of qualify.
func relativeName(fullName, namespace string) string {
	i := strings.LastIndexByte(fullName, '.')
	switch {
	case i < 0 && namespace != "", strings.HasPrefix(fullName, "."):
		return "." + fullName
	case i >= 0 && fullName[:i] == namespace:
		return fullName[i+1:]
	}
	return fullName
}

func (r *renderer) field(f *field, namespace string) {
	r.out = append(jsontree.AppendComma(r.out), '{')
	r.pair("name", f.name)
	r.key("type")
	r.node(f.typ, namespace)
	r.doc(f.source)
	r.copyKey(f.source, "default")
	if order, ok := f.source.GetString("order"); ok && !strings.EqualFold(order, "ascending") {
		r.pair("order", strings.ToLower(order))
	}
	r.aliases(f.aliases)
	r.custom(f.source, "name", "type", "doc", "default", "order", "aliases")
	r.raw("}")
}
