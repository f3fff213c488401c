package rest

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
)

type documentedParameter struct {
	Ref      string `json:"$ref"`
	Name, In string
	Schema   struct{ Type string }
}

type documentedOperation struct {
	Parameters []documentedParameter
	Security   []any // nil if the document's default applies
}

func TestOpenAPIMatchesRoutes(t *testing.T) {
	var document struct {
		Paths      map[string]map[string]documentedOperation
		Components struct {
			Parameters map[string]documentedParameter
		}
	}
	if err := json.Unmarshal(openAPI, &document); err != nil {
		t.Fatal(err)
	}
	for _, r := range routes {
		name, method := r.method+" "+r.path, strings.ToLower(r.method)
		operation, ok := document.Paths[r.path][method]
		if !ok {
			t.Errorf("the document lacks %s", name)
			continue
		}
		delete(document.Paths[r.path], method)
		if public := operation.Security != nil && len(operation.Security) == 0; public != r.public {
			t.Errorf("%s: documented as public: %t, want %t", name, public, r.public)
		}
		names := map[string][]string{} // by location
		for _, p := range operation.Parameters {
			if p.Ref != "" {
				p = document.Components.Parameters[strings.TrimPrefix(p.Ref, "#/components/parameters/")]
			}
			names[p.In] = append(names[p.In], p.Name)
			if p.In == "query" && (p.Schema.Type == "array") != slices.Contains(repeatable, p.Name) {
				t.Errorf("%s: %s must be an array exactly if it is repeatable", name, p.Name)
			}
		}
		var variables []string
		for _, match := range regexp.MustCompile(`\{(\w+)\}`).FindAllStringSubmatch(r.path, -1) {
			variables = append(variables, match[1])
		}
		for in, want := range map[string][]string{"query": r.parameters, "path": variables} {
			if slices.Sort(names[in]); !slices.Equal(names[in], slices.Sorted(slices.Values(want))) {
				t.Errorf("%s: documented %s parameters are %v, want %v", name, in, names[in], want)
			}
		}
	}
	for path, operations := range document.Paths {
		for method := range operations {
			t.Errorf("the document has %s %s, which is not a route", strings.ToUpper(method), path)
		}
	}
}

func TestOpenAPIReferencesResolve(t *testing.T) {
	var document struct{ Components map[string]map[string]any }
	if err := json.Unmarshal(openAPI, &document); err != nil {
		t.Fatal(err)
	}
	references := regexp.MustCompile(`"\$ref": *"([^"]*)"`).FindAllSubmatch(openAPI, -1)
	if len(references) == 0 {
		t.Fatal("found no references")
	}
	for _, match := range references {
		kind, name, _ := strings.Cut(strings.TrimPrefix(string(match[1]), "#/components/"), "/")
		if document.Components[kind][name] == nil {
			t.Errorf("%s does not exist", match[1])
		}
	}
}
