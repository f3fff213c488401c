package registry

import (
	"strconv"

	"troupe/partitions/schemas"
)

// versionProperty is the metadata property that holds a version's number, if its registration named
// one. It lets a subject have the same definition twice.
const versionProperty = "confluent:version"

// annotations are a schema's metadata and rules, in their stored form.
type annotations struct {
	metadata, rules string
	version         string // the value of versionProperty, which metadata lacks
}

func annotationsOf(storedMetadata, rules string) annotations {
	if storedMetadata == "" {
		return annotations{rules: rules}
	}
	m := decodeStored[metadata](storedMetadata)
	version := m.Properties[versionProperty]
	delete(m.Properties, versionProperty)
	return annotations{mergeMetadata(&m), rules, version}
}

// withVersion returns stored metadata with versionProperty set.
func withVersion(storedMetadata string, number int32) string {
	return mergeMetadata(decodeStored[*metadata](storedMetadata),
		&metadata{Properties: map[string]string{versionProperty: strconv.Itoa(int(number))}})
}

// wantedAnnotations are those with which a version matches a request.
type wantedAnnotations struct {
	preferred []annotations // the best first
	// any is set if all others match too, because a serializer knows no metadata and rules.
	any bool
}

func (w wantedAnnotations) maxScore() int { return 2*len(w.preferred) + 1 }

// score returns 0 if a version does not match, and otherwise more for a closer match.
func (w wantedAnnotations) score(s *schemas.Schema, number int32) int {
	have := annotationsOf(s.Metadata, s.RuleSet)
	for i, want := range w.preferred {
		switch {
		case want == have:
			return w.maxScore() - 2*i
		case want.metadata != have.metadata || want.rules != have.rules:
		case want.version == "", have.version == "" && want.version == strconv.Itoa(int(number)):
			return w.maxScore() - 2*i - 1
		}
	}
	if w.any {
		return 1
	}
	return 0
}
