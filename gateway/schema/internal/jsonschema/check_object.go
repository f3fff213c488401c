package jsonschema

import (
	"slices"

	"troupe/gateway/schema/internal/format"
)

// propertySchemas returns the subschemas of n that apply to a property for certain, and those that
// may apply, depending on an opaque pattern.
func (k *checker) propertySchemas(n *node, name string) (certain []*node, possible []patternProperty) {
	if declared := n.properties[name]; declared != nil {
		certain = append(certain, declared)
	}
	for _, p := range n.patternProperties {
		if k.Step(p.pattern.cost(name)); p.pattern.compiled == nil {
			possible = append(possible, p)
		} else if p.pattern.compiled.MatchString(name) {
			certain = append(certain, p.schema)
		}
	}
	switch {
	case len(certain) > 0 || n.additional == nil:
	case len(possible) > 0:
		possible = append(possible, patternProperty{schema: n.additional})
	default:
		certain = append(certain, n.additional)
	}
	return certain, possible
}

// property returns the values that w allows for a property.
func (k *checker) property(w conjunction, name string) conjunction {
	values := anyValue
	for _, n := range w.nodes {
		certain, _ := k.propertySchemas(n, name)
		k.Step(1)
		k.include(&values, certain)
	}
	return values
}

// matching narrows values by w's subschemas for the same pattern, which may be nil.
func (k *checker) matching(values, w conjunction, p *pattern) (_ conjunction, found bool) {
	for _, n := range w.nodes {
		k.Step(1 + len(n.patternProperties)/8)
		for _, q := range n.patternProperties {
			if p != nil && q.pattern.text == p.text {
				values, found = k.and(values, q.schema), true
			}
		}
	}
	return values, found
}

func (k *checker) requires(w conjunction, name string) bool {
	return k.has(w, func(n *node) bool { _, ok := slices.BinarySearch(n.required, name); return ok })
}

// isClosed reports whether the node allows only the properties that it names.
func (n *node) isClosed() bool { return n.additional.isFalse() && len(n.patternProperties) == 0 }

// propertySpan returns the numbers of properties that the node allows an object.
func (n *node) propertySpan() span {
	s := span{len(n.required), anySpan.max}
	if n.isClosed() {
		s.max = len(n.properties)
	}
	return s.intersect(n.propertyCount)
}

func (k *checker) object(w conjunction, r *node) format.Findings {
	findings := k.counts(w.span((*node).propertySpan), r.propertyCount, "PROPERTIES", "Properties")
	names := sortedKeys(r.properties)
	for _, n := range w.nodes {
		names = append(names, sortedKeys(n.properties)...)
	}
	k.Step(len(names))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		findings = k.Add(findings, name, k.namedProperty(w, r, name))
	}
	for _, p := range r.patternProperties {
		findings = k.Add(findings, "/"+p.pattern.text+"/", k.patternProperty(w, p))
	}
	findings = k.Add(findings, "*", k.additionalProperties(w, r))
	for _, name := range r.required {
		p := r.properties[name]
		filled := k.strict != nil && p != nil && (p.hasDefault || p.target().hasDefault)
		if !k.requires(w, name) && !filled {
			findings = k.Add(findings, name, k.Fail("REQUIRED_PROPERTY_ADDED",
				"the property is required and has no default in {reader}, but is not required in {writer}"))
		}
	}
	findings = k.Add(findings, "", k.dependencies(w, r))
	findings = k.Add(findings, "", k.propertyNames(w, r))
	if len(k.subset(anyValue, r.unevaluatedProperties)) > 0 {
		findings = k.Add(findings, "", k.unsupported("unevaluatedProperties"))
	}
	return findings
}

// namedProperty checks a property that at least one of the schemas names.
func (k *checker) namedProperty(w conjunction, r *node, name string) (findings format.Findings) {
	written := k.property(w, name)
	certain, possible := k.propertySchemas(r, name)
	for _, read := range certain {
		findings = k.Add(findings, "", k.subset(written, read))
	}
	for _, p := range possible {
		values, _ := k.matching(written, w, p.pattern)
		findings = k.Add(findings, "", k.subset(values, p.schema))
	}
	switch {
	case len(findings) == 0:
	case r.properties[name] == nil && r.isClosed():
		return k.Fail("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
			`{writer} has the property, but {reader} lacks it and sets "additionalProperties": false`)
	case r.properties[name] != nil && !k.has(w, func(n *node) bool { return n.properties[name] != nil }) &&
		written.isOpen():
		return k.Fail("PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
			`{reader} restricts the property, but {writer} allows it with any value, `+
				`because it does not set "additionalProperties": false`)
	}
	return findings
}

// isOpen reports whether w has no constraints.
func (w conjunction) isOpen() bool {
	return w.types == allTypes &&
		!slices.ContainsFunc(w.nodes, func(n *node) bool { return !n.simple || n.values != nil })
}

// patternProperty checks the unnamed properties that match one of the reader's patterns.
func (k *checker) patternProperty(w conjunction, p patternProperty) format.Findings {
	if values, found := k.matching(anyValue, w, p.pattern); found {
		return k.subset(values, p.schema)
	}
	return k.unnamedProperties(w, p.schema, p.pattern.excludes)
}

// additionalProperties checks the unnamed properties that match none of the reader's patterns.
func (k *checker) additionalProperties(w conjunction, r *node) format.Findings {
	findings := k.unnamedProperties(w, r.additional, func(q *pattern) bool {
		k.Step(len(r.patternProperties) / 8)
		return slices.ContainsFunc(r.patternProperties, func(p patternProperty) bool { return p.pattern.text == q.text })
	})
	if len(findings) > 0 && r.additional.isFalse() {
		return k.Fail("ADDITIONAL_PROPERTIES_REMOVED",
			`{reader} sets "additionalProperties": false, but {writer} allows properties that {reader} does not`)
	}
	return findings
}

// unnamedProperties checks that r accepts the value of every property that w does not name, except
// those of the patterns to skip. It is enough that one of w's nodes guarantees that.
func (k *checker) unnamedProperties(w conjunction, r *node, skip func(*pattern) bool) format.Findings {
	if len(k.subset(anyValue, r)) == 0 {
		return nil
	}
	var findings format.Findings
	for _, n := range w.nodes {
		if n.additional == nil {
			continue
		}
		findings = k.subset(k.and(anyValue, n.additional), r)
		for _, q := range n.patternProperties {
			if k.Step(1); !skip(q.pattern) {
				findings = k.Add(findings, "", k.subset(k.and(anyValue, q.schema), r))
			}
		}
		if len(findings) == 0 {
			return nil
		}
	}
	if findings == nil {
		return k.Fail("ADDITIONAL_PROPERTIES_NARROWED",
			`{reader} restricts properties that {writer} allows with any value, `+
				`because it does not set "additionalProperties"`)
	}
	return findings
}

func (k *checker) dependencies(w conjunction, r *node) (findings format.Findings) {
	for _, name := range sortedKeys(r.requires) {
		for _, other := range r.requires[name] {
			implied := func(n *node) bool {
				k.Step(len(n.requires[name]) / 8)
				return slices.Contains(n.requires[name], other)
			}
			if k.property(w, name).types != 0 && !k.requires(w, other) && !k.has(w, implied) {
				findings = k.Add(findings, name, k.Fail("DEPENDENCY_ADDED",
					"the property requires %q in {reader}, but not in {writer}", other))
			}
		}
	}
	for _, name := range sortedKeys(r.dependentSchemas) {
		present := w
		for _, n := range w.nodes {
			present = k.and(present, n.dependentSchemas[name])
		}
		if k.property(w, name).types != 0 {
			findings = k.Add(findings, "", k.subset(present, r.dependentSchemas[name]))
		}
	}
	return findings
}

func (k *checker) propertyNames(w conjunction, r *node) format.Findings {
	if r.propertyNames == nil {
		return nil
	}
	names := anyValue.only(typeString)
	for _, n := range w.nodes {
		names = k.and(names, n.propertyNames)
	}
	rejected := func(name string) bool { valid, exact := k.accepts(r.propertyNames, name); return !valid || !exact }
	allNamed := func(n *node) bool { return n.isClosed() && !slices.ContainsFunc(sortedKeys(n.properties), rejected) }
	if len(k.subset(names, r.propertyNames)) == 0 || k.has(w, allNamed) {
		return nil
	}
	return k.Fail("PROPERTY_NAMES_NARROWED", "propertyNames in {reader} may reject names that {writer} allows")
}
