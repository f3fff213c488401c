package registry

import (
	"encoding/json"
	"maps"
	"slices"
)

// metadata annotates a schema. The registry stores it for clients.
type metadata struct {
	Tags       map[string][]string `json:"tags,omitempty"`
	Properties map[string]string   `json:"properties,omitempty"`
	Sensitive  []string            `json:"sensitive,omitempty"`
}

// ruleSet holds lists of rules, such as domainRules, and options. Clients execute the rules, so the
// registry only validates and merges them.
type ruleSet map[string]any

// mergeMetadata returns the stored form of the union of layers, of which later ones take
// precedence and any may be nil. It returns "" for empty metadata.
func mergeMetadata(layers ...*metadata) string {
	merged := metadata{Tags: map[string][]string{}, Properties: map[string]string{}}
	for _, m := range layers {
		if m == nil {
			continue
		}
		for path, tags := range m.Tags {
			merged.Tags[path] = union(merged.Tags[path], tags)
		}
		maps.Copy(merged.Properties, m.Properties)
		merged.Sensitive = union(merged.Sensitive, m.Sensitive)
	}
	return encodeStored(merged)
}

func union(a, b []string) []string {
	all := append(append([]string{}, a...), b...)
	slices.Sort(all)
	return slices.Compact(all)
}

// mergeRuleSets is mergeMetadata for rule sets. A rule replaces an earlier one with the same name.
func mergeRuleSets(layers ...ruleSet) string {
	merged := ruleSet{}
	for _, set := range layers {
		for key, value := range set {
			rules, isList := value.([]any)
			switch {
			case isList && len(rules) > 0:
				replaced := map[string]bool{}
				for _, rule := range rules {
					replaced[ruleName(rule)] = true
				}
				earlier, _ := merged[key].([]any)
				earlier = slices.DeleteFunc(earlier, func(rule any) bool { return replaced[ruleName(rule)] })
				merged[key] = append(earlier, rules...)
			case !isList && value != nil:
				merged[key] = value
			}
		}
	}
	return encodeStored(merged)
}

// ruleName returns the name of a rule, or "".
func ruleName(rule any) string {
	fields, _ := rule.(map[string]any)
	name, _ := fields["name"].(string)
	return name
}

// encodeStored returns the JSON that the coordinator stores for a value, or "" if it is empty. The
// keys of maps are sorted, so equal values have equal texts.
func encodeStored(v any) string {
	if text := string(encode(v)); text != "{}" {
		return text
	}
	return ""
}

// decodeStored is the inverse of encodeStored.
func decodeStored[T any](text string) (v T) {
	_ = json.Unmarshal([]byte(text), &v) // "" leaves the zero value
	return v
}
