package answers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// difference is a field in which a broker's response differs from Kafka's.
type difference struct {
	request    string
	versions   []int16
	field      string
	kafka, got string // or nothing
}

// nothing is the value of an absent field.
const nothing = "nothing"

func (d difference) String() string {
	request := d.request
	if d.versions != nil {
		request += ", versions " + spaced(d.versions)
	}
	return fmt.Sprintf("%s: %s is %s, Kafka returns %s", request, d.field, d.got, d.kafka)
}

// differences compares the responses to one request, version by version.
func differences(kafka, got requestLog) (all []difference) {
	for _, one := range got.observations {
		for _, version := range one.versions {
			i := slices.IndexFunc(kafka.observations, func(t observation) bool { return slices.Contains(t.versions, version) })
			if i < 0 {
				all = append(all, difference{got.name, []int16{version}, "recording", nothing, there})
				continue
			}
			for _, d := range diffFacts(kafka.observations[i].facts, one.facts) {
				d.request = got.name
				if i := slices.IndexFunc(all, func(a difference) bool { return a.field == d.field && a.kafka == d.kafka && a.got == d.got }); i >= 0 {
					all[i].versions = append(all[i].versions, version)
				} else {
					d.versions = []int16{version}
					all = append(all, d)
				}
			}
		}
	}
	return all
}

// diffFacts lists the fields that differ, and the structures that only one response has. If one
// side has not responded, that is the only difference.
func diffFacts(kafka, got []fact) (all []difference) {
	if ended(kafka) != ended(got) {
		return []difference{{field: whole + ".Connection", kafka: cmp.Or(ended(kafka), "answered"), got: cmp.Or(ended(got), "answered")}}
	}
	theirs, ours := index(kafka), index(got)
	for _, f := range kafka {
		if lacking := ours.lacks(f.of); lacking != "" {
			all = append(all, difference{field: lacking, kafka: there, got: nothing})
		} else if field := f.of + "." + f.name; f.name != there && ours.fields[field] != f.value {
			all = append(all, difference{field: field, kafka: f.value, got: cmp.Or(ours.fields[field], nothing)})
		}
	}
	for _, f := range got {
		if lacking := theirs.lacks(f.of); lacking != "" {
			all = append(all, difference{field: lacking, kafka: nothing, got: there})
		} else if field := f.of + "." + f.name; f.name != there && theirs.fields[field] == "" {
			all = append(all, difference{field: field, kafka: nothing, got: f.value})
		}
	}
	return slices.CompactFunc(all, func(a, b difference) bool { return a.field == b.field })
}

// ended returns what happened instead of a response, or "" if there was one.
func ended(facts []fact) string {
	if len(facts) == 1 && facts[0].name == connection {
		return facts[0].value
	}
	return ""
}

// contents holds a response's fields by their full names, and the structures that contain them.
type contents struct {
	fields     map[string]string
	structures map[string]bool
}

func index(facts []fact) contents {
	c := contents{map[string]string{}, map[string]bool{whole: true}}
	for _, f := range facts {
		c.fields[f.of+"."+f.name] = f.value
		for _, outer := range ancestors(f.of) {
			c.structures[outer] = true
		}
	}
	return c
}

// lacks returns the outermost missing structure on the path to the given one, or "" if that exists.
func (c contents) lacks(of string) string {
	for _, outer := range ancestors(of) {
		if !c.structures[outer] {
			return outer
		}
	}
	return ""
}

// ancestors lists the structures on the path to a structure, outermost first and including itself.
// Keys of elements may contain dots.
func ancestors(of string) (all []string) {
	for i := range of {
		if strings.HasPrefix(of[i:], "].") {
			all = append(all, of[:i+1])
		}
	}
	return append(all, of)
}
