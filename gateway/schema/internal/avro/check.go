package avro

import (
	"slices"
	"strings"

	"troupe/gateway/schema/internal/format"
)

// Check returns the reasons why reader cannot read data written with writer, by the rules of schema
// resolution in the Avro specification, or would read it with another meaning.
func Check(c *format.Check, reader, writer *Schema) format.Findings {
	k := checker{Check: c, results: map[[2]*node]format.Findings{}}
	if findings := k.compare(reader.root, writer.root); len(findings) > 0 {
		return findings
	}
	return k.ambiguous
}

type checker struct {
	*format.Check
	// results holds the pairs of named types that were compared. A pair in progress counts as
	// compatible, which ends recursion.
	results map[[2]*node]format.Findings
	// ambiguous is set if a field matched several of the writer's. That fails the check even if
	// another branch of a union matches, as it does in Java.
	ambiguous format.Findings
}

// promotions lists the writer's types that each reader's type accepts besides itself.
var promotions = [kindFixed + 1][]kind{
	kindLong:   {kindInt},
	kindFloat:  {kindInt, kindLong},
	kindDouble: {kindInt, kindLong, kindFloat},
	kindBytes:  {kindString},
	kindString: {kindBytes},
}

func (k *checker) compare(r, w *node) (findings format.Findings) {
	k.Enter()
	defer k.Leave()
	switch {
	case w.kind == kindUnion:
		for _, b := range w.branches {
			findings = k.Add(findings, "", k.compare(r, b))
		}
		return findings
	case r.kind == kindUnion:
		return k.anyBranch(r, w)
	case r.kind != w.kind && !slices.Contains(promotions[r.kind], w.kind):
		return k.Fail("TYPE_MISMATCH", "%s in {reader} cannot read %s in {writer}", r, w)
	case !r.meaning().reads(w.meaning()):
		return k.Fail("LOGICAL_TYPE_CHANGED", "%s in {reader} would misread %s in {writer}; add a new field instead",
			r.meaning(), w.meaning())
	case r.element != nil:
		return k.Add(nil, "[]", k.compare(r.element, w.element))
	case !r.isNamed():
		return nil
	}
	pair := [2]*node{r, w}
	findings, ok := k.results[pair]
	if !ok {
		k.results[pair] = nil
		findings = k.named(r, w)
		k.results[pair] = findings
	}
	return findings
}

// anyBranch looks for a branch of the union r that reads w. If only the contents of a branch are at
// fault, it reports those.
func (k *checker) anyBranch(r, w *node) (findings format.Findings) {
	k.Step(len(r.branches) / 8)
	matched := false
	for _, b := range r.branches {
		if b.kind == w.kind && k.namesMatch(b, w) || slices.Contains(promotions[b.kind], w.kind) {
			result := k.compare(b, w)
			if matched = matched || len(result) == 0; len(findings) == 0 {
				findings = result
			}
		}
	}
	switch {
	case matched:
		return nil
	case len(findings) > 0:
		return findings
	}
	return k.Fail("MISSING_UNION_BRANCH", "%s in {reader} has no branch for %s in {writer}", r, w)
}

func (k *checker) namesMatch(r, w *node) bool {
	k.Step(len(r.aliases))
	return r.name == w.name || slices.Contains(r.aliases, w.fullName)
}

func (k *checker) named(r, w *node) (findings format.Findings) {
	if !k.namesMatch(r, w) {
		findings = k.Fail("NAME_MISMATCH", "%s in {reader} is %s in {writer}, and has no alias for that name", r, w)
	}
	switch {
	case r.kind == kindRecord:
		for _, f := range r.fields {
			findings = k.Add(findings, f.name, k.field(f, w))
		}
	case r.kind == kindFixed && r.size != w.size:
		findings = k.Add(findings, "",
			k.Fail("FIXED_SIZE_MISMATCH", "%s has %d bytes in {reader} and %d in {writer}", r, r.size, w.size))
	case r.kind == kindEnum && !r.hasDefault:
		k.Step(len(w.symbols))
		missing := slices.DeleteFunc(slices.Clone(w.symbols), func(s string) bool { _, ok := r.index[s]; return ok })
		if len(missing) > 0 {
			findings = k.Add(findings, "", k.Fail("MISSING_ENUM_SYMBOLS",
				"%s in {reader} has no default, and lacks these symbols of {writer}: %s", r, strings.Join(missing, ", ")))
		}
	}
	return findings
}

// field compares a reader's field with the one of the same name or alias in the record w.
func (k *checker) field(f *field, w *node) format.Findings {
	k.Step(1 + len(f.aliases))
	i, found := w.index[f.name]
	for _, alias := range f.aliases {
		j, ok := w.index[alias]
		if ok && found && i != j {
			findings := k.Fail("AMBIGUOUS_FIELD_ALIAS", "the field in {reader} matches both %q and %q in {writer}",
				w.fields[i].name, alias)
			k.ambiguous = k.Add(nil, f.name, findings)
			return findings
		}
		if ok {
			i, found = j, true
		}
	}
	switch {
	case found:
		return k.compare(f.typ, w.fields[i].typ)
	case f.defaultValue == nil:
		return k.Fail("READER_FIELD_MISSING_DEFAULT_VALUE",
			"the field has no default in {reader}, and is missing from {writer}")
	}
	return nil
}
