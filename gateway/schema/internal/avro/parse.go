package avro

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"troupe/gateway/schema/internal/format"
	"troupe/gateway/schema/internal/jsontree"
)

// maxNameBytes limits a namespace, which is copied into the full name of every type within it.
const maxNameBytes = 1024

// Parse parses a schema that may use the named types of its references, which are in dependency
// order. If strict is set, the schema's own names and defaults must be valid.
func Parse(text string, references []format.Reference, strict bool) (*Schema, error) {
	p := parser{named: map[string]*node{}, imported: true}
	for _, ref := range references {
		if _, err := p.document(ref.Text); err != nil {
			return nil, fmt.Errorf("reference %q: %w", format.Clip(ref.Name), err)
		}
	}
	p.imported, p.strict = false, strict
	root, err := p.document(text)
	if err != nil {
		return nil, err
	}
	// Defaults are checked last, because one may be a value of a record that encloses it.
	e := encoder{validating: true}
	for _, f := range p.defaults {
		e.out, e.values = e.out[:0], 0
		if err := e.missing(f, 0); err != nil {
			return nil, inField(f.name, err)
		}
	}
	return &Schema{root: root, named: p.named}, nil
}

type parser struct {
	named map[string]*node
	// defined holds the names that the current document defines. It may redefine those of another,
	// since two references often embed the same type.
	defined          map[string]bool
	defaults         []*field // to validate
	imported, strict bool

	root  *jsontree.Value // of the current document
	ahead definitions     // of root; nil until a name is unknown
	// early has the definitions that were parsed at their first use.
	early map[*jsontree.Value]*node
	depth int
}

func (p *parser) document(text string) (*node, error) {
	v, err := jsontree.Parse(jsontree.BlankComments(text))
	if err != nil {
		return nil, err
	}
	p.defined = map[string]bool{}
	p.root, p.ahead, p.early = v, nil, map[*jsontree.Value]*node{}
	return p.parse(v, "")
}

// parse parses a type within the given namespace.
func (p *parser) parse(v *jsontree.Value, namespace string) (*node, error) {
	if p.depth > format.MaxDepth { // Uses of later types nest deeper than the text.
		return nil, format.ErrDepth
	}
	p.depth++
	defer func() { p.depth-- }()
	switch v.Kind {
	case jsontree.String:
		return p.lookUp(v.Text, namespace)
	case jsontree.Array:
		return p.union(v, namespace)
	case jsontree.Object:
		if n := p.early[v]; n != nil {
			return n, nil
		}
		return p.object(&node{source: v}, namespace)
	}
	return nil, fmt.Errorf("a type is a name, an object or an array, not %s", v.Describe())
}

func primitive(name string) (kind, bool) {
	i := slices.Index(kindNames[:kindString+1], name)
	return kind(i), i >= 0
}

func (p *parser) lookUp(name, namespace string) (*node, error) {
	if k, ok := primitive(name); ok {
		return &node{kind: k}, nil
	}
	for _, candidate := range []string{qualify(name, namespace), name} {
		if n := p.named[candidate]; n != nil {
			return n, nil
		}
	}
	if p.ahead == nil {
		p.ahead = definitions{}
		p.ahead.collect(p.root, "")
	}
	if d := cmp.Or(p.ahead[qualify(name, namespace)], p.ahead[name]); d.source != nil {
		p.early[d.source] = &node{source: d.source}
		return p.object(p.early[d.source], d.namespace)
	}
	return nil, fmt.Errorf("unknown type %q: define it, or add a reference", format.Clip(name))
}

// qualify returns the full name for a name that appears within a namespace.
func qualify(name, namespace string) string {
	if strings.Contains(name, ".") || namespace == "" {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}

func (p *parser) union(v *jsontree.Value, namespace string) (*node, error) {
	n := &node{kind: kindUnion, index: map[string]int{}}
	for i, item := range v.Items {
		b, err := p.parse(item, namespace)
		if err != nil {
			return nil, err
		}
		if b.kind == kindUnion {
			return nil, errors.New("a union cannot contain a union")
		}
		if _, ok := n.index[b.tag()]; ok {
			return nil, fmt.Errorf("a union contains %s twice", b)
		}
		n.index[b.tag()] = i
		n.branches = append(n.branches, b)
		n.shapes[b.shape()]++
	}
	return n, nil
}

func (p *parser) object(n *node, namespace string) (*node, error) {
	v := n.source
	name, ok := v.GetString("type")
	if !ok {
		return nil, errors.New(`an object that defines a type needs a "type" that is a string`)
	}
	var err error
	switch name {
	case "record", "error":
		n.kind = kindRecord
		err = p.record(n, namespace)
	case "enum":
		n.kind = kindEnum
		err = p.enum(n, namespace)
	case "fixed":
		n.kind = kindFixed
		err = p.fixed(n, namespace)
	case "array":
		n.kind = kindArray
		n.element, err = p.member(v, "items", namespace)
	case "map":
		n.kind = kindMap
		n.element, err = p.member(v, "values", namespace)
	default:
		if n.kind, ok = primitive(name); !ok {
			return p.lookUp(name, namespace)
		}
	}
	n.logical = logicalTypeOf(n)
	return n, err
}

// member parses the type under a key of an object.
func (p *parser) member(v *jsontree.Value, key, namespace string) (*node, error) {
	if v.Get(key) == nil {
		return nil, fmt.Errorf("%q is missing", key)
	}
	return p.parse(v.Get(key), namespace)
}

// define reads the name and aliases of a named type, and makes it available to later types.
func (p *parser) define(n *node, namespace string) error {
	name, ok := n.source.GetString("name")
	if !ok || name == "" {
		return fmt.Errorf(`a type %q needs a "name"`, kindNames[n.kind])
	}
	n.name, n.namespace = nameOf(n.source, namespace)
	if len(n.namespace)+len(n.name) > maxNameBytes {
		return format.Limitf("the full name of %q has more than %d bytes", format.Clip(name), maxNameBytes)
	}
	n.fullName, n.imported = qualify(n.name, n.namespace), p.imported
	for part := range strings.SplitSeq(n.fullName, ".") {
		if err := p.checkName(part); err != nil {
			return fmt.Errorf("%s: %w", n, err)
		}
	}
	if _, ok := primitive(n.fullName); ok {
		return fmt.Errorf("%s has the name of a primitive type", n)
	}
	if p.defined[n.fullName] {
		return fmt.Errorf("%s is defined twice", n)
	}
	p.defined[n.fullName], p.named[n.fullName] = true, n
	aliases, err := stringList(n.source, "aliases")
	for _, alias := range aliases {
		n.aliases = append(n.aliases, qualify(alias, n.namespace))
	}
	return err
}

// checkName accepts letters of any script, as the Java implementation does.
func (p *parser) checkName(name string) error {
	valid := name != ""
	for i, r := range name {
		valid = valid && (r == '_' || unicode.IsLetter(r) || i > 0 && unicode.IsDigit(r))
	}
	if p.strict && !valid {
		return fmt.Errorf("invalid name %q: use letters, digits and _, and no digit first", format.Clip(name))
	}
	return nil
}

// stringList returns the array of strings under a key, or nil if the key is absent.
func stringList(v *jsontree.Value, key string) ([]string, error) {
	list := v.Get(key)
	if list == nil {
		return nil, nil
	}
	texts := []string{}
	for _, item := range list.Items {
		if item.Kind == jsontree.String {
			texts = append(texts, item.Text)
		}
	}
	if list.Kind != jsontree.Array || len(texts) < len(list.Items) {
		return nil, fmt.Errorf("%q must be an array of strings", key)
	}
	return texts, nil
}

func (p *parser) record(n *node, namespace string) error {
	if err := p.define(n, namespace); err != nil {
		return err
	}
	fields := n.source.Get("fields")
	if fields == nil || fields.Kind != jsontree.Array {
		return fmt.Errorf(`%s needs an array of "fields"`, n)
	}
	n.index = make(map[string]int, len(fields.Items))
	for i, v := range fields.Items {
		name, ok := v.GetString("name")
		if !ok {
			return fmt.Errorf(`field %d of %s needs a "name"`, i+1, n)
		}
		if _, ok := n.index[name]; ok {
			return fmt.Errorf("%s has two fields named %q", n, format.Clip(name))
		}
		f := &field{name: name, source: v, defaultValue: v.Get("default")}
		if err := p.field(f, n.namespace); err != nil {
			return inField(name, err)
		}
		n.index[name] = i
		n.fields = append(n.fields, f)
	}
	return nil
}

func (p *parser) field(f *field, namespace string) (err error) {
	if err = p.checkName(f.name); err != nil {
		return err
	}
	if f.typ, err = p.member(f.source, "type", namespace); err != nil {
		return err
	}
	if order := f.source.Get("order"); order != nil && p.strict &&
		!slices.Contains([]string{"ascending", "descending", "ignore"}, strings.ToLower(order.Text)) {
		return fmt.Errorf(`"order" must be ascending, descending or ignore, not %s`, order.Describe())
	}
	if f.defaultValue != nil && p.strict {
		p.defaults = append(p.defaults, f)
	}
	f.aliases, err = stringList(f.source, "aliases")
	return err
}

func (p *parser) enum(n *node, namespace string) (err error) {
	if err = p.define(n, namespace); err != nil {
		return err
	}
	if n.symbols, err = stringList(n.source, "symbols"); n.symbols == nil || err != nil {
		return fmt.Errorf(`%s needs "symbols", an array of strings`, n)
	}
	n.index = make(map[string]int, len(n.symbols))
	for i, symbol := range n.symbols {
		if err := p.checkName(symbol); err != nil {
			return fmt.Errorf("%s: %w", n, err)
		}
		if _, ok := n.index[symbol]; ok {
			return fmt.Errorf("%s has the symbol %q twice", n, format.Clip(symbol))
		}
		n.index[symbol] = i
	}
	if symbol, ok := n.source.GetString("default"); ok {
		if _, n.hasDefault = n.index[symbol]; !n.hasDefault && p.strict {
			return fmt.Errorf("the default %q of %s is not one of its symbols", format.Clip(symbol), n)
		}
	}
	return nil
}

func (p *parser) fixed(n *node, namespace string) error {
	if err := p.define(n, namespace); err != nil {
		return err
	}
	var ok bool
	if n.size, ok = naturalNumber(n.source, "size"); !ok {
		return fmt.Errorf(`%s needs a "size" that is a whole number`, n)
	}
	return nil
}

// naturalNumber returns the value of a key, and whether it is a non-negative 32-bit integer.
func naturalNumber(v *jsontree.Value, key string) (int, bool) {
	item := v.Get(key)
	if item == nil || item.Kind != jsontree.Number {
		return 0, false
	}
	i, err := strconv.ParseUint(item.Text, 10, 31)
	return int(i), err == nil
}
