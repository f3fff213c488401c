package registry

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"troupe/gateway/schema"
	"troupe/partitions/schemas"
)

// level is a compatibility level.
type level string

const defaultLevel level = "BACKWARD"

var levels = []level{
	"NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE",
}

// parseLevel ignores case.
func parseLevel(name string) (level, error) {
	if l := level(strings.ToUpper(name)); slices.Contains(levels, l) {
		return l, nil
	}
	return "", errorf(codeInvalidLevel, "invalid compatibility level %.40q: must be one of %v", name, levels)
}

func (l level) startsWith(prefix string) bool { return strings.HasPrefix(string(l), prefix) }

func (l level) backward() bool   { return l.startsWith("BACKWARD") || l.startsWith("FULL") }
func (l level) forward() bool    { return l.startsWith("FORWARD") || l.startsWith("FULL") }
func (l level) transitive() bool { return strings.HasSuffix(string(l), "_TRANSITIVE") }

// checkCompatibility checks a schema against the latest of the versions or, at a transitive level,
// against all. It returns the problems with the latest version that has any. Only versions in the
// schema's compatibility group count.
func (c *call) checkCompatibility(next *candidate, cfg config, versions []schemas.Version) ([]string, error) {
	if !cfg.Level.backward() && !cfg.Level.forward() {
		return nil, nil
	}
	group := cfg.groupOf(&next.Schema)
	for _, v := range slices.Backward(versions) {
		previous, err := c.load(v.ID)
		if err != nil {
			return nil, err
		}
		if cfg.groupOf(previous.schema) != group {
			continue
		}
		problems, err := c.compare(next.parsed, previous.schema, cfg.Level)
		for i, p := range problems {
			problems[i] = fmt.Sprintf("version %d: %s", v.Number, p)
		}
		if err != nil || len(problems) > 0 || !cfg.Level.transitive() {
			return problems, err
		}
	}
	return nil, nil
}

// compare checks a schema against one stored schema, in the directions that a level requires.
func (c *call) compare(next *schema.Schema, previous *schemas.Schema, l level) (problems []string, err error) {
	err = c.parse(previous, schema.ParseStored, func(old *schema.Schema) {
		var found []schema.Incompatibility
		if l.backward() {
			found = schema.CheckBackward(next, old)
		}
		if l.forward() {
			found = append(found, schema.CheckForward(next, old)...)
		}
		for _, one := range found {
			if text := one.String(); !slices.Contains(problems, text) {
				problems = append(problems, text)
			}
		}
	})
	if err != nil && codeOf(err) == codeInvalidSchema {
		return []string{fmt.Sprintf("the imported schema cannot be parsed (%v); delete that version, or set the "+
			"compatibility level to NONE", err)}, nil
	}
	return problems, err
}

type compatibilityResponse struct {
	Compatible bool     `json:"is_compatible"`
	Messages   []string `json:"messages,omitzero"`
}

// testCompatibility checks a schema against the version in the path or, without one, as a
// registration would.
func (c *call) testCompatibility() (any, error) {
	subject, err := c.pathSubject(c.requireRead)
	if err != nil {
		return nil, err
	}
	versions, err := c.versionsToTest(subject)
	if err != nil {
		return nil, err
	}
	req, err := c.decodeSchema()
	if err != nil {
		return nil, err
	}
	problems, err := c.problemsOf(req, subject, versions)
	if err != nil && codeOf(err) == codeInvalidSchema && c.flag("verbose") {
		problems = []string{"Invalid schema: " + strings.TrimPrefix(err.Error(), schema.ErrInvalid.Error()+": ")}
	} else if err != nil {
		return nil, err
	}
	resp := compatibilityResponse{Compatible: len(problems) == 0}
	if c.flag("verbose") {
		resp.Messages = append([]string{}, problems...)
	}
	return resp, nil
}

// problemsOf returns the reasons why a request's schema is incompatible with the versions.
func (c *call) problemsOf(req *schemaRequest, subject *subjectState, versions []schemas.Version) ([]string, error) {
	next, err := c.prepare(req, subject, false)
	if err != nil {
		return nil, err
	}
	if _, registered, err := c.match(next, versions, maxComparedVersions); registered || err != nil {
		return nil, err
	}
	if err := cmp.Or(req.RuleSet.validate(), c.validate(next)); err != nil {
		return nil, err
	}
	return c.checkCompatibility(next, subject.config, versions)
}

// versionsToTest returns the versions that the path selects. A new subject has no latest version,
// so that any schema is compatible with it.
func (c *call) versionsToTest(subject *subjectState) ([]schemas.Version, error) {
	live := subject.live(false)
	if c.version == "" {
		return live, nil
	}
	number, err := c.versionNumber()
	if err != nil || number == schemas.LatestVersion && len(live) == 0 {
		return nil, err
	}
	v, err := subject.find(number, false)
	return []schemas.Version{v}, err
}
