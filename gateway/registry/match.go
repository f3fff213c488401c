package registry

import (
	"bytes"
	"slices"

	"troupe/gateway/schema"
	"troupe/partitions/schemas"
)

// maxComparedVersions is how many of the latest versions a registration compares by fingerprint, so
// that its cost does not grow with the history. A lookup compares all.
const maxComparedVersions = 100

// match returns the version that has the candidate's schema. Clients and other registries print a
// schema in their own ways, so if no hash is equal, it compares the fingerprints of up to limit
// versions. If there is no match and the schema is invalid, it returns that error.
func (c *call) match(n *candidate, versions []schemas.Version, limit int) (v schemas.Version, found bool, err error) {
	hashed := slices.DeleteFunc(slices.Clone(versions), func(v schemas.Version) bool { return !n.hasHashOf(v) })
	if v, found, err = c.bestMatch(n, hashed); found || err != nil {
		return v, found, err
	}
	if n.invalid != nil {
		return v, false, n.invalid
	}
	return c.bestMatch(n, versions[max(len(versions)-limit, 0):])
}

// hasHashOf ignores metadata and rules.
func (n *candidate) hasHashOf(v schemas.Version) bool {
	return slices.ContainsFunc(n.matching, func(h schemas.Hash) bool {
		return bytes.Equal(h[:definitionHashBytes], v.Hash[:definitionHashBytes])
	})
}

// bestMatch prefers live versions, then those with the closest annotations, then later ones.
func (c *call) bestMatch(n *candidate, versions []schemas.Version) (best schemas.Version, found bool, err error) {
	bestScore := 0
	for _, v := range slices.Backward(versions) {
		e, err := c.load(v.ID)
		if err != nil {
			return best, false, err
		}
		score := n.wanted.score(e.schema, v.Number)
		if score > 0 && !v.Deleted {
			score += n.wanted.maxScore()
		}
		if score <= bestScore {
			continue
		}
		if same, err := c.sameDefinition(n, v, e.schema); err != nil {
			return best, false, err
		} else if same {
			best, bestScore = v, score
		}
	}
	return best, bestScore > 0, nil
}

// sameDefinition reports whether a version has the candidate's schema, whatever its annotations.
func (c *call) sameDefinition(n *candidate, v schemas.Version, s *schemas.Schema) (bool, error) {
	if n.hasHashOf(v) && !n.leadingMaps { // see indexedHashOf
		return true, nil
	}
	// Generated Avro classes have the types of their references inline.
	if s.Type != n.Type || len(n.References) > 0 && !slices.Equal(sortedByName(s.References), sortedByName(n.References)) {
		return false, nil
	}
	e, err := c.render(s)
	if err != nil && codeOf(err) == codeInvalidSchema {
		return false, nil
	}
	if err == nil && n.fingerprint == (schema.Fingerprint{}) {
		err = c.work(func() error {
			n.fingerprint = n.parsed.Fingerprint()
			return nil
		})
	}
	return e.fingerprint == n.fingerprint || n.normalized && e.fingerprint.Unordered == n.fingerprint.Unordered, err
}
