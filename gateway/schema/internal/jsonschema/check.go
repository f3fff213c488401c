package jsonschema

import (
	"slices"

	"troupe/gateway/schema/internal/format"
)

// Check returns the reasons why a value that is valid under writer may be invalid under reader.
func Check(c *format.Check, reader, writer *Schema) format.Findings {
	k := &checker{Check: c, ids: map[*node]int{}}
	k.strict = &checker{Check: c, ids: k.ids}
	return k.subset(k.and(anyValue, writer.root), reader.root)
}

type checker struct {
	*format.Check
	ids     map[*node]int
	subsets memo[goal, format.Findings]
	equals  memo[[2]*node, bool]
	// strict proves that values are valid as they are, without the defaults that a reader fills in. It
	// is nil in that checker itself.
	strict *checker
}

type goal struct {
	writer string // the key of a conjunction
	reader *node
}

// equal reports whether two subschemas have the same constraints, whatever their annotations and
// wherever their definitions are. It covers the keywords that the check cannot reason about.
func (k *checker) equal(a, b *node) bool {
	if k.Step(1); a == nil || b == nil {
		return a == b
	}
	if a, b = a.target(), b.target(); a.signature != b.signature {
		return false
	}
	return len(a.children) == 0 || k.equals.prove([2]*node{a, b}, true, func() (bool, bool) {
		k.Enter()
		defer k.Leave()
		same := slices.EqualFunc(a.children, b.children, k.equal)
		return same, same
	})
}

// subset returns the reasons why a value of w may be invalid under r.
func (k *checker) subset(w conjunction, r *node) format.Findings {
	if r == nil || w.types == 0 {
		return nil
	}
	r = r.target()
	return k.subsets.prove(goal{k.key(w), r}, nil, func() (format.Findings, bool) {
		k.Enter()
		defer k.Leave()
		findings := k.proveSubset(w, r)
		return findings, len(findings) == 0
	})
}

func (k *checker) proveSubset(w conjunction, r *node) (findings format.Findings) {
	if k.has(w, func(n *node) bool { return k.equal(n, r) }) {
		return nil
	}
	if values, finite := k.finiteValues(w); finite {
		return k.eachValue(values, r)
	}
	if findings = k.keywords(w, r); len(findings) == 0 || !w.undecided() {
		return findings
	}
	findings = nil
	for _, c := range k.cases(w) {
		findings = k.Add(findings, "", k.subset(c, r))
	}
	return findings
}

func (k *checker) eachValue(values []any, r *node) (findings format.Findings) {
	for _, value := range values {
		if valid, exact := k.accepts(r, value); valid && exact {
			continue
		}
		if types := k.and(anyValue, r).types; typeOf(value)&types == 0 && r.values == nil {
			findings = k.Add(findings, "", k.typeChanged(typeOf(value), types))
		} else {
			findings = k.Add(findings, "", k.Fail("VALUE_REMOVED",
				"{writer} allows %s, but {reader} does not", valueKey(value)))
		}
	}
	return findings
}

func (k *checker) typeChanged(written, read typeSet) format.Findings {
	return k.Fail("TYPE_CHANGED", "{writer} allows %s, but {reader} allows %s", written, read)
}

// keywords checks each of r's keywords against what w's nodes say themselves, without looking into
// w's undecided choices.
func (k *checker) keywords(w conjunction, r *node) (findings format.Findings) {
	switch {
	case r.values != nil:
		return k.Fail("ENUM_ADDED", "{reader} allows only the values of an enum or const, but {writer} allows others")
	case w.types&^r.types != 0:
		return k.typeChanged(w.types, r.types)
	case r.dynamic != "":
		return k.unsupported("a dynamic reference")
	}
	for _, part := range []struct {
		types typeSet
		check func(conjunction, *node) format.Findings
	}{
		{typeNumber, k.number}, {typeString, k.text}, {typeArray, k.array}, {typeObject, k.object},
		{allTypes, k.combinators},
	} {
		if w.types&part.types != 0 {
			findings = k.Add(findings, "", part.check(w.only(part.types), r))
		}
	}
	return findings
}

func (k *checker) unsupported(keyword string) format.Findings {
	return k.Fail("UNSUPPORTED_KEYWORD_CHANGED",
		"{reader} uses %s here, and the schemas differ in a way that cannot be shown to be safe", keyword)
}

func (k *checker) combinators(w conjunction, r *node) (findings format.Findings) {
	for _, part := range r.allOf {
		findings = k.Add(findings, "", k.subset(w, part))
	}
	findings = k.Add(findings, "", k.union(w, choice{r.anyOf, false}))
	findings = k.Add(findings, "", k.union(w, choice{r.oneOf, true}))
	if r.not != nil && !k.excludes(w, r.not) {
		findings = k.Add(findings, "", k.Fail("NOT_CHANGED",
			`"not" in {reader} may reject values that {writer} allows`))
	}
	if r.condition != nil {
		findings = k.Add(findings, "", k.conditional(w, r))
	}
	return findings
}

// conditional checks if, then and else.
func (k *checker) conditional(w conjunction, r *node) (findings format.Findings) {
	matching, others := k.and(w, r.condition), w
	for _, n := range w.nodes {
		if k.equal(n.condition, r.condition) {
			matching, others = k.and(matching, n.then), k.and(others, n.otherwise)
		}
	}
	if !k.excludes(w, r.condition) {
		findings = k.subset(matching, r.then)
	}
	return k.Add(findings, "", k.subset(others, r.otherwise))
}

// union checks an anyOf or oneOf. Each type of w may go to a different branch.
func (k *checker) union(w conjunction, r choice) (findings format.Findings) {
	same := func(c choice) bool {
		return (c.exclusive || !r.exclusive) && slices.EqualFunc(c.branches, r.branches, k.equal)
	}
	if len(r.branches) == 0 || slices.ContainsFunc(w.choices, same) {
		return nil
	}
	if w.undecided() {
		return format.Findings{{}} // proveSubset discards this, and tries each case.
	}
	var missing typeSet
	for t := typeNull; t <= typeObject; t <<= 1 {
		if w.types&t != 0 {
			result, found := k.branch(w.only(t), r)
			if findings = k.Add(findings, "", result); !found {
				missing |= t
			}
		}
	}
	if missing != 0 {
		findings = k.Add(findings, "", k.Fail("UNION_NARROWED",
			"{writer} allows %s, but no branch of the anyOf or oneOf in {reader} does", missing))
	}
	return findings
}

// branch looks for a branch that accepts all of w, which has one type. If there is none, it returns
// the findings of the closest one. found is false if no branch allows that type.
func (k *checker) branch(w conjunction, r choice) (findings format.Findings, found bool) {
	var sameType, overlapping []int
	for i, b := range r.branches {
		if !r.exclusive && k.has(w, func(n *node) bool { return k.equal(n, b) }) {
			return nil, true
		}
		if k.and(w, b).types != 0 {
			if sameType = append(sameType, i); !k.excludes(w, b) {
				overlapping = append(overlapping, i)
			}
		}
	}
	candidates := overlapping
	if len(candidates) == 0 {
		candidates = sameType
	}
	for _, i := range candidates {
		result := k.subset(w, r.branches[i])
		if len(result) == 0 && r.exclusive {
			return k.overlap(w, r, i, overlapping), true
		}
		if len(result) == 0 {
			return nil, true
		}
		if findings == nil || len(result) < len(findings) {
			findings = result
		}
	}
	return findings, len(candidates) > 0
}

// overlap checks that no value of w, which branch i of a oneOf accepts, matches one of the others too.
func (k *checker) overlap(w conjunction, r choice, i int, others []int) format.Findings {
	for _, j := range others {
		if j != i && !k.wasAmbiguous(k.and(w, r.branches[j])) {
			return k.Fail("ONE_OF_OVERLAP",
				"a value of {writer} can match branches %d and %d of the oneOf in {reader}: "+
					"use anyOf, or give the branches a required property with different const values",
				min(i, j)+1, max(i, j)+1)
		}
	}
	return nil
}

// wasAmbiguous reports whether all values of w match a second branch of one of the writer's oneOfs,
// so that none can have been written.
func (k *checker) wasAmbiguous(w conjunction) bool {
	if k.strict == nil { // The proof would assume itself.
		return false
	}
	for i, chosen := range w.chosen {
		for j, branch := range w.choices[i].branches {
			if w.choices[i].exclusive && j != chosen && len(k.strict.subset(w, branch)) == 0 {
				return true
			}
		}
	}
	return false
}
