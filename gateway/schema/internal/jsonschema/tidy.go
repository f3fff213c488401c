package jsonschema

import "slices"

// tidy removes from a subschema what the metaschemas forbid although it has no effect on validation:
// annotations of the wrong type, repeated items of sets, and empty lists of required names.
//
// certain is false below an unknown keyword. A $ref can point there, so an object may be a subschema
// or a collection of them under any names.
func tidy(schema any, certain bool) {
	if list, ok := schema.([]any); ok {
		for _, item := range list {
			tidy(item, certain)
		}
	}
	object, _ := schema.(map[string]any)
	for key, value := range object {
		members, isObject := value.(map[string]any)
		switch key {
		case "const", "default":
		case "examples", "$comment":
			if certain || !isObject {
				delete(object, key)
			}
		case "enum", "type":
			if list, ok := value.([]any); ok {
				object[key] = distinct(list)
			}
		case "required":
			tidyNames(object, key)
		case "dependencies", "dependentRequired":
			for name, member := range members {
				tidy(member, certain)
				tidyNames(members, name)
			}
		case "properties", "patternProperties", "dependentSchemas", "definitions", "$defs":
			for _, member := range members {
				tidy(member, certain)
			}
		default:
			tidy(value, certain && slices.Contains(applicators, key))
		}
	}
}

// applicators are the keywords whose value is a subschema or a list of them.
var applicators = []string{
	"allOf", "anyOf", "oneOf", "not", "if", "then", "else", "items", "prefixItems", "additionalItems", "contains",
	"additionalProperties", "propertyNames", "unevaluatedItems", "unevaluatedProperties",
}

func tidyNames(object map[string]any, key string) {
	if names, ok := object[key].([]any); ok {
		if object[key] = distinct(names); len(names) == 0 {
			delete(object, key)
		}
	}
}

func distinct(list []any) []any {
	seen := map[string]bool{}
	return slices.DeleteFunc(list, func(item any) bool {
		key := valueKey(item)
		repeated := seen[key]
		seen[key] = true
		return repeated
	})
}
