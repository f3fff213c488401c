package registry

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"troupe/partitions/schemas"
)

// ruleModes has the modes that each list of rules allows. The last one applies in both directions.
var ruleModes = map[string][]string{
	"migrationRules": {"UPGRADE", "DOWNGRADE", "UPDOWN"},
	"domainRules":    {"WRITE", "READ", "WRITEREAD"},
	"encodingRules":  {"WRITE", "READ", "WRITEREAD"},
}

// ruleNamePattern has no bound on the length, for which regexp would keep 256 copies of Unicode's letters.
var ruleNamePattern = regexp.MustCompile(`^[\pL_][\pL\p{Nd}_-]*$`)

func validRuleName(name string) bool {
	return utf8.RuneCountInString(name) <= 256 && ruleNamePattern.MatchString(name)
}

// rule has the fields of a rule, with the types that clients expect.
type rule struct {
	Name, Doc, Kind, Mode, Type, Expr, OnSuccess, OnFailure string

	Tags     []string
	Params   map[string]any
	Disabled bool
}

// validate rejects rules that clients cannot load or would never run.
func (set ruleSet) validate() error {
	seen := map[string]bool{}
	for _, list := range slices.Sorted(maps.Keys(ruleModes)) {
		var rules []rule
		if json.Unmarshal(encode(set[list]), &rules) != nil {
			return errorf(codeInvalidRuleSet, "invalid rule set: %s is not a list of rules, or one has a field of the "+
				"wrong type", list)
		}
		for _, r := range rules {
			err := r.validate(ruleModes[list])
			if seen[r.Name] {
				err = errors.New("another rule has that name")
			}
			if seen[r.Name] = true; err != nil {
				return errorf(codeInvalidRuleSet, "invalid rule %.100q in %s: %v", r.Name, list, err)
			}
		}
	}
	return nil
}

func (r *rule) validate(modes []string) error {
	switch mode, both := cmp.Or(r.Mode, "WRITEREAD"), modes[len(modes)-1]; {
	case !validRuleName(r.Name):
		return errors.New("a name has up to 256 letters, digits, _ and -, and starts with a letter or _")
	case r.Type == "":
		return errors.New(`it needs a "type"`)
	case r.Kind != "" && r.Kind != "TRANSFORM" && r.Kind != "CONDITION":
		return errors.New(`"kind" must be TRANSFORM or CONDITION`)
	case !slices.Contains(modes, mode):
		return fmt.Errorf(`"mode" must be one of %v`, modes)
	case mode != both && strings.Contains(r.OnSuccess+r.OnFailure, ","):
		return fmt.Errorf("two actions need the mode %s", both)
	}
	return nil
}

// withRuleType returns the versions that have a rule of a type.
func (c *call) withRuleType(versions []schemas.Version, ruleType string) ([]schemas.Version, error) {
	has := map[schemas.ID]bool{}
	for _, v := range versions {
		has[v.ID] = false
	}
	err := c.loadEach(slices.Sorted(maps.Keys(has)), func(s *schemas.Schema) bool {
		for _, rules := range decodeStored[map[string][]rule](s.RuleSet) {
			has[s.ID] = has[s.ID] || slices.ContainsFunc(rules, func(r rule) bool { return r.Type == ruleType })
		}
		return true
	})
	return slices.DeleteFunc(versions, func(v schemas.Version) bool { return !has[v.ID] }), err
}
